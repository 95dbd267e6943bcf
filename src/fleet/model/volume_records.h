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

}  // namespace stele::fleet
