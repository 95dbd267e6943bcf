// Reads the start of a serialized command without parsing the rest. Protobuf encodes fields in the
// order of their numbers, so only the request ID can precede the operation (proto/command.proto).
#pragma once

#include <cstdint>
#include <string_view>

#include "proto/command.pb.h"
#include "src/storage/mvcc/varint.h"

namespace stele::storage {

struct CommandHead {
  std::uint64_t request_id = 0;  // 0 if the command has none
  std::string_view rest;         // the command from the tag of its operation on

  // The field number of the operation, or 0 if nothing follows the request ID.
  std::uint64_t operation() const { return VarintReader(rest).Next() >> 3U; }
};

inline CommandHead ReadCommandHead(std::string_view command) {
  constexpr std::uint64_t kRequestIdTag = stelepb::Command::kRequestIdFieldNumber << 3U;
  VarintReader input(command);
  if (input.Next() != kRequestIdTag) return {0, command};
  const std::uint64_t request_id = input.Next();
  return {request_id, input.rest()};
}

}  // namespace stele::storage
