// Shows the keys under a prefix as a folder.
#pragma once

#include "absl/status/status.h"
#include "proto/stele.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// One page of Stele.ListFolder, without the header. Its cost depends on the entries of the page,
// not on the keys below them.
absl::Status ListFolder(const storage::ReadView& view, const stelepb::ListFolderRequest& request,
                        stelepb::ListFolderResponse* response);

}  // namespace stele::server
