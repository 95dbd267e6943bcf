// The directory in which an import builds the member's data. One rename decides the switch to it
// (import_switch.h), so a crash leaves either a complete import or none.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd_import.pb.h"
#include "src/storage/member/disk.h"
#include "src/storage/member/identity.h"

namespace stele::server {

struct ImportedMember {
  PeerIdentity identity;
  stelepb::ImportedState state;
  // If false, the member starts empty, and the leader sends it the state.
  bool has_state = false;
  stelepb::EtcdFingerprint fingerprint;
  std::string wal_dir;  // from SeparateWalDir
};

class ImportStaging {
 public:
  static std::string PathIn(const std::string& etcd_data_dir);

  // Removes what an interrupted import left. Fails with the message of an earlier Refuse. The
  // caller has locked the data directory. `disk` outlives the object.
  static absl::StatusOr<std::unique_ptr<ImportStaging>> Begin(Disk* disk,
                                                              const std::string& etcd_data_dir);
  ImportStaging(const ImportStaging&) = delete;
  ImportStaging& operator=(const ImportStaging&) = delete;
  // Frees the space of an import that was not completed.
  ~ImportStaging();

  const std::string& path() const { return path_; }
  // The store to fill, which is empty at first. Null after Complete.
  storage::Engine* store() const { return store_.get(); }

  // Replaces store() with an empty one.
  absl::Status EmptyStore();

  // Makes every later Begin fail with `message`, until the operator removes path().
  absl::Status Refuse(const std::string& message);
  // Durable when this returns. etcd's files can still be read until DataDir::Open finishes the
  // switch. REQUIRES: store() has its keys and leases, or is empty without `has_state`.
  absl::Status Complete(const ImportedMember& member);

 private:
  ImportStaging(Disk* disk, const std::string& etcd_data_dir);
  std::string member_dir() const { return path_ + "/member"; }

  Disk* const disk_;
  storage::FileSystem* const fs_;
  const std::string etcd_data_dir_;
  const std::string path_;
  std::unique_ptr<storage::Engine> store_;
};

}  // namespace stele::server
