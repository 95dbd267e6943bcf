#include "src/storage/etcd/bolt_writer.h"

#include <span>
#include <utility>

#include "src/base/status_macros.h"
#include "src/storage/etcd/bolt_format.h"
#include "src/storage/wal/fixed_codec.h"

namespace stele::storage {
namespace {

using wal::AppendFixed;

constexpr std::size_t kWrittenPageBytes = 4096;
constexpr std::size_t kNodeBytes = kWrittenPageBytes - bolt::kPageHeadBytes;
constexpr std::size_t kBoltKeyBytesMax = 32768;
constexpr std::size_t kDrainBytes = std::size_t{1} << 20U;
// Pages 0 and 1 are the meta pages.
constexpr std::uint64_t kFreelistPageId = 2;
// bbolt panics when it rebalances under a branch that has a single child.
constexpr std::size_t kChildrenMin = 2;

void AppendPageHead(std::string* out, std::uint64_t id, std::uint16_t kind, std::size_t count,
                    std::size_t overflow_pages) {
  AppendFixed(out, id);
  AppendFixed(out, kind);
  AppendFixed(out, static_cast<std::uint16_t>(count));
  AppendFixed(out, static_cast<std::uint32_t>(overflow_pages));
}

std::string MetaPage(std::uint64_t id, std::uint64_t root, std::uint64_t page_count) {
  std::string page;
  AppendPageHead(&page, id, bolt::kMetaPage, 0, 0);
  AppendFixed(&page, bolt::kMagic);
  AppendFixed(&page, bolt::kVersion);
  AppendFixed(&page, static_cast<std::uint32_t>(kWrittenPageBytes));
  AppendFixed(&page, std::uint32_t{0});  // flags
  AppendFixed(&page, root);
  AppendFixed(&page, std::uint64_t{0});  // the root bucket's sequence
  AppendFixed(&page, kFreelistPageId);
  AppendFixed(&page, page_count);
  AppendFixed(&page, id);  // the transaction: bbolt keeps number N in page N % 2
  AppendFixed(&page, bolt::Fnv1a64(std::string_view(page).substr(bolt::kPageHeadBytes)));
  page.resize(kWrittenPageBytes);
  return page;
}

}  // namespace

BoltWriter::BoltWriter(WritableFile* file)
    : file_(file), levels_(1), other_levels_(1), next_page_(kFreelistPageId + 1) {}

absl::Status BoltWriter::Add(std::string_view key, std::string_view value) {
  if (key.empty() || key.size() > kBoltKeyBytesMax) {
    return absl::InvalidArgumentError("a key of etcd's database must have 1 to 32768 bytes");
  }
  if (key <= last_key_) return absl::InvalidArgumentError("the records are not in key order");
  last_key_ = key;
  Push(0, {std::string(key), std::string(value)});
  return unwritten_.size() < kDrainBytes ? absl::OkStatus() : Drain();
}

// A full node is written only when the elements after it are enough for another node.
void BoltWriter::Push(std::size_t level, Element element) {
  const auto size_of = [](const Element& each) {
    return bolt::kElementBytes + each.key.size() + each.value.size();
  };
  if (level == levels_.size()) levels_.emplace_back();
  Level& open = levels_[level];
  open.bytes += size_of(element);
  open.elements.push_back(std::move(element));
  const std::size_t fewest = level == 0 ? 1 : kChildrenMin;
  if (open.elements.size() < 2 * fewest || open.bytes <= kNodeBytes) return;
  const std::size_t count = open.elements.size() - fewest;
  for (std::size_t i = 0; i < count; ++i) open.bytes -= size_of(open.elements[i]);
  CloseNode(level, count);
}

void BoltWriter::CloseNode(std::size_t level, std::size_t count) {
  std::string first_key = levels_[level].elements.front().key;
  const std::uint64_t page = WriteNode(level, count);
  Push(level + 1, {std::move(first_key), "", page});
}

// Takes the first `count` elements of the level and returns the ID of their page.
std::uint64_t BoltWriter::WriteNode(std::size_t level, std::size_t count) {
  std::vector<Element>& open = levels_[level].elements;
  const std::span<const Element> elements(open.data(), count);
  std::size_t bytes = bolt::kPageHeadBytes + count * bolt::kElementBytes;
  for (const Element& each : elements) bytes += each.key.size() + each.value.size();
  const std::size_t pages = (bytes + kWrittenPageBytes - 1) / kWrittenPageBytes;
  const std::size_t end = unwritten_.size() + pages * kWrittenPageBytes;
  AppendPageHead(&unwritten_, next_page_, level == 0 ? bolt::kLeafPage : bolt::kBranchPage, count,
                 pages - 1);
  std::size_t distance = count * bolt::kElementBytes;  // from an element to its key
  for (const Element& each : elements) {
    if (level == 0) AppendFixed(&unwritten_, leaf_flags_);
    AppendFixed(&unwritten_, static_cast<std::uint32_t>(distance));
    AppendFixed(&unwritten_, static_cast<std::uint32_t>(each.key.size()));
    if (level == 0) {
      AppendFixed(&unwritten_, static_cast<std::uint32_t>(each.value.size()));
    } else {
      AppendFixed(&unwritten_, each.child);
    }
    distance = distance + each.key.size() + each.value.size() - bolt::kElementBytes;
  }
  for (const Element& each : elements) unwritten_.append(each.key).append(each.value);
  unwritten_.resize(end);
  open.erase(open.begin(), open.begin() + static_cast<std::ptrdiff_t>(count));
  return std::exchange(next_page_, next_page_ + pages);
}

// Returns the ID of the root page.
std::uint64_t BoltWriter::CloseTree() {
  std::size_t level = 0;
  for (; level + 1 < levels_.size(); ++level) CloseNode(level, levels_[level].elements.size());
  const std::uint64_t root = WriteNode(level, levels_[level].elements.size());
  levels_.assign(1, Level());
  last_key_.clear();
  return root;
}

absl::Status BoltWriter::EndBucket(const std::string& name) {
  roots_[name] = CloseTree();
  return Drain();
}

absl::Status BoltWriter::Drain() {
  const std::uint64_t offset = next_page_ * kWrittenPageBytes - unwritten_.size();
  absl::Status status = file_->WriteAt(offset, std::as_bytes(std::span(unwritten_)));
  unwritten_.clear();
  return status;
}

absl::StatusOr<std::uint64_t> BoltWriter::Finish() {
  leaf_flags_ = bolt::kBucketElement;
  for (const auto& [name, root] : roots_) {
    std::string bucket;
    AppendFixed(&bucket, root);
    AppendFixed(&bucket, std::uint64_t{0});  // its sequence
    STELE_TRY(Add(name, bucket));
  }
  const std::uint64_t root = CloseTree();
  absl::Status status = Drain();
  std::string front = MetaPage(0, root, next_page_) + MetaPage(1, root, next_page_);
  AppendPageHead(&front, kFreelistPageId, bolt::kFreelistPage, 0, 0);
  front.resize((kFreelistPageId + 1) * kWrittenPageBytes);
  if (status.ok()) status = file_->WriteAt(0, std::as_bytes(std::span(front)));
  if (!status.ok()) return status;
  return next_page_ * kWrittenPageBytes;
}

}  // namespace stele::storage
