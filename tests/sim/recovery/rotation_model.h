// CA rotation on simulated members. The decisions and the replicated records are the server's; the
// members' files are kept here, and a certificate is only a name.
#pragma once

#include <cstdint>
#include <map>

#include "src/base/pki/authorities.h"
#include "tests/sim/recovery/site.h"

namespace stele::sim {

class RotationModel {
 public:
  // Gives every machine the first CA, and its next process the task of following the cluster's.
  explicit RotationModel(Site* site);

  // Publishes the first CA, or asks for a rotation unless one is running.
  absl::Status Request(Machine* at);
  bool IsStable() const;
  std::uint64_t finished() const { return finished_; }

 private:
  void Sync(Machine* machine, Daemon* daemon);
  bool FetchKeys(const stelepb::Authority& authority, stelepb::Enrolment* files);
  stelepb::Authority NewAuthority(stelepb::Enrolment* files);
  // Every member, running or not, trusts what every other one signs.
  void CheckTrust() const;

  Site& site_;
  std::map<int, stelepb::Enrolment> files_;  // by machine
  int authorities_ = 0;
  std::uint64_t finished_ = 0;
};

}  // namespace stele::sim
