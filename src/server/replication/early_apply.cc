#include "src/server/replication/early_apply.h"

#include <cstdint>

#include "google/protobuf/io/coded_stream.h"
#include "proto/command.pb.h"
#include "src/archive/location.h"

namespace stele::server {

bool AppliesUnsynced(const raft::Entry& entry) {
  using stelepb::Command;
  if (entry.type != raft::EntryType::kNormal) return false;
  const auto* const bytes = reinterpret_cast<const std::uint8_t*>(entry.data.view().data());
  const int size = static_cast<int>(entry.data.size());
  if (size == 0) return true;
  // Fields are encoded in the order of their numbers, so the operation follows the request ID.
  google::protobuf::io::CodedInputStream input(bytes, size);
  std::uint32_t field = input.ReadTag() >> 3U;
  if (std::uint64_t id = 0; field == Command::kRequestIdFieldNumber && input.ReadVarint64(&id)) {
    field = input.ReadTag() >> 3U;
  }
  switch (field) {
    case Command::kPut:
    case Command::kDeleteRange:
    case Command::kTxn:
    case Command::kCompact:
    case Command::kLeaseGrant:
    case Command::kLeaseRevoke:
    case Command::kAlarm:
    case Command::kAuth:
    case Command::kStateCheck:
      return true;
    case Command::kSetting: {
      // Continuous backup writes this one every few seconds.
      Command command;
      return command.ParseFromArray(bytes, size) &&
             command.setting().name() == archive::kProgressSetting;
    }
    default:
      return false;
  }
}

}  // namespace stele::server
