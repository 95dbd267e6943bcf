// The data directory of a host that has yet to get its CAs. It may hold the single-member cluster
// that a package's first start made, or an --init on a wiped disk.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/boot.pb.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {

// Where a member with managed TLS has its CAs and certificates.
inline std::string PkiDirectory(const std::string& data_dir) { return data_dir + "/pki"; }

// Empty if there is none, or if it is damaged.
stelepb::BootRecord BootRecordIn(const std::string& data_dir);

// Whether a start would have to bootstrap or join a cluster.
bool LacksMemberData(const std::string& data_dir);

// A directory with a member's data whose name extends that of `data_dir`, such as default.old: the
// operator has moved it away, or has restored to the wrong place. Empty if there is none.
std::string DataBeside(const std::string& data_dir);

class UsedDirectory {
 public:
  explicit UsedDirectory(std::string path) : path_(std::move(path)) {}

  // Until this object is destroyed. Call it first.
  absl::Status Lock();

  // False only if there is no store, or that of a single member which certainly never had a key.
  absl::StatusOr<bool> HasData();

  // Moves the store and the CAs to unused/. Fails for a member/ that cannot be renamed.
  absl::Status SetAsideAsUnused();

 private:
  const std::string path_;
  storage::PosixFileSystem fs_;
  std::unique_ptr<DataDir> locked_;
  std::optional<bool> has_data_;
};

}  // namespace stele::server
