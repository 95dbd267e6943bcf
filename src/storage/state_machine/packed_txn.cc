#include "src/storage/state_machine/packed_txn.h"

#include <lz4.h>

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "src/storage/deep_message.h"
#include "src/storage/mvcc/varint.h"
#include "src/storage/state_machine/command_head.h"

namespace stele::storage {
namespace {

using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedOutputStream;
using stelepb::Command;

// LZ4 cannot shrink anything by more.
constexpr std::size_t kLz4RatioMax = 255;

constexpr std::uint64_t kTxnTag =
    WireFormatLite::MakeTag(Command::kTxnFieldNumber, WireFormatLite::WIRETYPE_LENGTH_DELIMITED);
constexpr std::uint64_t kPackedTxnTag = WireFormatLite::MakeTag(
    Command::kPackedTxnFieldNumber, WireFormatLite::WIRETYPE_LENGTH_DELIMITED);

// A serialized command, cut around its field `txn`. That field's tag and length are in no part.
struct AroundTxn {
  std::string_view before;
  std::string_view txn;  // empty for other operations
  std::string_view after;
};

AroundTxn SplitAroundTxn(std::string_view command) {
  VarintReader input(ReadCommandHead(command).rest);
  const std::string_view before = command.substr(0, command.size() - input.rest().size());
  if (input.Next() != kTxnTag) return {};
  const std::uint64_t size = input.Next();
  return {before, input.rest().substr(0, size), input.rest().substr(size)};
}

}  // namespace

std::string PackTxn(std::string command) {
  if (command.size() < kPackedTxnBytesMin) return command;
  const auto [before, txn, after] = SplitAroundTxn(command);
  if (txn.size() < kPackedTxnBytesMin) return command;
  const std::size_t room = txn.size() - txn.size() / 8;
  const auto block = std::make_unique_for_overwrite<char[]>(room);
  const auto block_size = static_cast<std::size_t>(LZ4_compress_default(
      txn.data(), block.get(), static_cast<int>(txn.size()), static_cast<int>(room)));
  if (block_size == 0) return command;

  constexpr std::size_t kFramingBytesMax = 12;
  std::string packed;
  packed.reserve(before.size() + kFramingBytesMax + block_size + after.size());
  packed.append(before);
  AppendVarint(kPackedTxnTag, &packed);
  AppendVarint(CodedOutputStream::VarintSize64(txn.size()) + block_size, &packed);
  AppendVarint(txn.size(), &packed);
  packed.append(block.get(), block_size).append(after);
  return packed;
}

std::optional<std::size_t> UnpackTxn(Command* command) {
  if (!command->has_packed_txn()) return 0;
  VarintReader input(command->packed_txn());
  const std::uint64_t size = input.Next();
  const std::string_view block = input.rest();
  if (!input.ok() || size > kLz4RatioMax * block.size()) return std::nullopt;
  const auto txn = std::make_unique_for_overwrite<char[]>(size);
  const int written = LZ4_decompress_safe(block.data(), txn.get(), static_cast<int>(block.size()),
                                          static_cast<int>(size));
  if (std::cmp_not_equal(written, size) ||
      !ParseDeepMessage({txn.get(), size}, kCommandDepthMax, command->mutable_txn())) {
    return std::nullopt;
  }
  return size;
}

}  // namespace stele::storage
