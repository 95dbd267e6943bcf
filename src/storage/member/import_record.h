// What a member stores about the import of etcd's data (docs/internals/etcd_import.md).
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd_import.pb.h"
#include "src/storage/file_system.h"

namespace stele::server {

// The file kImportRecordName in `dir`. kDataLoss if it is corrupt, kUnimplemented if a later
// release wrote it in another format.
absl::StatusOr<stelepb::EtcdFingerprint> ReadImportRecord(storage::FileSystem* fs,
                                                          const std::string& dir);
// Durable when this returns.
absl::Status WriteImportRecord(storage::FileSystem* fs, const std::string& dir,
                               const stelepb::EtcdFingerprint& fingerprint);

// The origin as the `id_salt` of the boot record. Every release passes that on to members that
// join or are repaired, and returns it from Peer/ListMembers.
std::string SaltOfImport(const stelepb::ImportOrigin& origin);
// None if the cluster did not begin with an import.
std::optional<stelepb::ImportOrigin> ImportOfSalt(const std::string& salt);

}  // namespace stele::server
