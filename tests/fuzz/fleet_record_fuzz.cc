// The fleet's records, which any user with write permission can put into the store.
#include <string>

#include "src/command/discovery/service_record.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/volume_records.h"
#include "src/fleet/reboot/lock_state.h"
#include "src/fleet/update/records.h"
#include "src/raft/check.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::fleet {
namespace {

// What is accepted is written in a form that is accepted, and that no longer changes.
template <typename Decode, typename Write>
void CheckRecord(std::string_view input, Decode decode, Write write) {
  const auto record = decode(input);
  if (!record.ok()) return;
  const std::string written = write(*record);
  const auto again = decode(written);
  STELE_CHECK(again.ok() && write(*again) == written);
}

void Run(std::string_view input) {
  const auto encode = [](const auto& record) { return Encode(record); };
  CheckRecord(
      input, [](std::string_view text) { return DecodeJob("web", text); }, encode);
  CheckRecord(
      input, [](std::string_view text) { return DecodeHost("h1", text); }, encode);
  CheckRecord(
      input, [](std::string_view text) { return DecodeAssignment("h1", "web-1-a", text); }, encode);
  CheckRecord(
      input, [](std::string_view text) { return DecodeVolume("h1", "stele.db.data", text); },
      encode);
  CheckRecord(input, DecodeMark, encode);
  CheckRecord(input, DecodeSavedMark, encode);
  CheckRecord(input, DecodeTransfer, encode);
  CheckRecord(input, DecodeDrain, encode);
  CheckRecord(input, DecodeStatus, encode);
  CheckRecord(input, DecodeSchedulerName, EncodeSchedulerName);
  CheckRecord(input, update::DecodeRollout, encode);
  CheckRecord(input, update::DecodeHostReport, encode);
  CheckRecord(input, update::DecodeProgress, encode);
  CheckRecord(input, reboot::DecodeLockState, reboot::EncodeLockState);
  const auto service = DecodeServiceRecord("fleet.internal", {"web", "a"}, std::string(input));
  if (const auto record = service.value_or(std::nullopt)) {
    STELE_CHECK(!record->host.empty() && record->port >= 0 && record->port <= 65535);
  }
}

const fuzz::Registration kTarget("fleet_record", Run);

}  // namespace
}  // namespace stele::fleet
