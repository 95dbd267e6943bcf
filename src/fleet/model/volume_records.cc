#include "src/fleet/model/volume_records.h"

#include "src/fleet/model/data.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet {

Strings NamesOf(Transfer::Action /*unused*/) {
  return {"send",         "receive", "export", "import", "back-up",
          "list-backups", "restore", "dump",   "copy"};
}

template <typename Visitor>
void Fields(Visitor& field, Mark& mark) {
  field("id", mark.id);
  field("count", mark.count);
  field("accepted", mark.accepted);
}

template <typename Visitor>
void Fields(Visitor& field, SavedMark& mark) {
  field("id", mark.id);
  field("low", mark.low);
  field("high", mark.high);
  field("held", mark.held);
}

template <typename Visitor>
void Fields(Visitor& field, Transfer& transfer) {
  field("action", transfer.action);
  field("volumes", transfer.volumes);
  field("from", transfer.from);
  field("jobs", transfer.jobs);
  field("snapshots", transfer.snapshots);
  field("live", transfer.live);
  field("holds", transfer.holds);
}

std::string Encode(const Mark& mark) { return EncodeRecord(mark); }
absl::StatusOr<Mark> DecodeMark(std::string_view text) { return DecodeRecord<Mark>(text); }

std::string Encode(const SavedMark& mark) { return EncodeRecord(mark); }
absl::StatusOr<SavedMark> DecodeSavedMark(std::string_view text) {
  return DecodeRecord<SavedMark>(text);
}

std::string Encode(const Transfer& transfer) { return EncodeRecord(transfer); }
absl::StatusOr<Transfer> DecodeTransfer(std::string_view text) {
  return DecodeRecord<Transfer>(text);
}

std::string ContentId(const std::string& transfer_key, const std::string& volume) {
  return Sha256Hex(transfer_key + volume).substr(0, 16);
}

}  // namespace stele::fleet
