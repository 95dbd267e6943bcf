// The stored form of marks and transfers.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "src/fleet/model/host.h"

namespace stele::fleet {

std::string Encode(const Mark& mark);
std::string Encode(const SavedMark& mark);
std::string Encode(const Transfer& transfer);

absl::StatusOr<Mark> DecodeMark(std::string_view text);
absl::StatusOr<SavedMark> DecodeSavedMark(std::string_view text);
absl::StatusOr<Transfer> DecodeTransfer(std::string_view text);

// Volume::content for the data that a transfer brings for a volume.
std::string ContentId(const std::string& transfer_key, const std::string& volume);

}  // namespace stele::fleet
