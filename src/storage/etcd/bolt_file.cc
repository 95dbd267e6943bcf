#include "src/storage/etcd/bolt_file.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/storage/etcd/bolt_format.h"
#include "src/storage/wal/fixed_codec.h"

namespace stele::storage {
namespace {

using bolt::Fnv1a64;
using bolt::kBranchPage;
using bolt::kBucketBytes;
using bolt::kBucketElement;
using bolt::kElementBytes;
using bolt::kLeafPage;
using bolt::kMagic;
using bolt::kPageHeadBytes;
using bolt::kVersion;
using wal::FixedReader;

constexpr std::size_t kHeadBytes = 64;  // behind a page's own
constexpr std::uint64_t kPageBytesMin = 1024;
constexpr std::uint64_t kPageBytesMax = 64 * 1024;
// A page has two elements at least.
constexpr int kDepthMax = 64;
constexpr std::size_t kPagesPerReadMax = 32;

struct Head {
  std::uint64_t page_size = 0;
  std::uint64_t root_page = 0;
  std::uint64_t page_count = 0;
  std::uint64_t transaction = 0;
};

std::optional<Head> ParseHead(std::string_view bytes) {
  if (bytes.size() < kHeadBytes) return std::nullopt;
  FixedReader reader(bytes);
  const bool is_known =
      reader.Take<std::uint32_t>() == kMagic && reader.Take<std::uint32_t>() == kVersion;
  Head head;
  head.page_size = reader.Take<std::uint32_t>();
  reader.Take<std::uint32_t>();  // flags
  head.root_page = reader.Take<std::uint64_t>();
  reader.Take<std::uint64_t>();  // the root bucket's sequence
  reader.Take<std::uint64_t>();  // where free pages are listed
  head.page_count = reader.Take<std::uint64_t>();
  head.transaction = reader.Take<std::uint64_t>();
  const std::uint64_t checksum = Fnv1a64(bytes.substr(0, kHeadBytes - sizeof(checksum)));
  if (!is_known || reader.Take<std::uint64_t>() != checksum) return std::nullopt;
  return head;
}

}  // namespace

// Through one tree, depth first.
class BoltFile::Walk {
 public:
  using VisitElement =
      absl::FunctionRef<absl::Status(std::uint32_t flags, std::string_view, std::string_view)>;

  Walk(const BoltFile& file, VisitElement visit)
      : file_(file), visit_(visit), pages_left_(file.page_count_) {}

  // The trees below `count` adjacent pages, which are read at once.
  absl::Status Pages(std::uint64_t first, std::uint64_t count, int depth) {
    const absl::StatusOr<std::string> pages = file_.ReadPages(first, count);
    if (!pages.ok()) return pages.status();
    const std::uint64_t size = file_.page_size_;
    absl::Status status;
    for (std::uint64_t i = 0; i < count && status.ok(); ++i) {
      status = Page(first + i, std::string_view(*pages).substr(i * size, size), depth);
    }
    return status;
  }

  // `page` with its head.
  absl::Status Elements(std::string_view page, int depth) {
    if (page.size() < kPageHeadBytes) return file_.Damaged("a page is truncated");
    FixedReader head(page.substr(sizeof(std::uint64_t)));
    const auto kind = head.Take<std::uint16_t>();
    const auto count = head.Take<std::uint16_t>();
    if (kind != kLeafPage && kind != kBranchPage)
      return file_.Damaged("a page has an unexpected type");
    if (kPageHeadBytes + count * kElementBytes > page.size())
      return file_.Damaged("a page is truncated");
    const std::string_view elements = page.substr(kPageHeadBytes);
    if (kind == kBranchPage) return Children(elements, count, depth + 1);
    absl::Status status;
    for (std::size_t i = 0; i < count && status.ok(); ++i) {
      status = Leaf(elements.substr(i * kElementBytes));
    }
    return status;
  }

 private:
  // `start` lacks the pages that continue it.
  absl::Status Page(std::uint64_t number, std::string_view start, int depth) {
    // A damaged page may lead back to where the walk came from.
    if (depth > kDepthMax || pages_left_-- == 0) return file_.Damaged("its pages form a cycle");
    FixedReader head(start);
    const bool is_it = head.Take<std::uint64_t>() == number;
    head.Take<std::uint32_t>();  // kind and count
    const std::uint64_t more = head.Take<std::uint32_t>();
    if (!is_it || more >= file_.page_count_ - number) {
      return file_.Damaged("a page has the wrong ID");
    }
    if (more == 0) return Elements(start, depth);
    const absl::StatusOr<std::string> page = file_.ReadPages(number, 1 + more);
    return page.ok() ? Elements(*page, depth) : page.status();
  }

  absl::Status Children(std::string_view elements, std::size_t count, int depth) {
    const auto child = [elements](std::size_t i) {
      return wal::LoadAt<std::uint64_t>(&elements[i * kElementBytes + 8]);
    };
    absl::Status status;
    for (std::size_t i = 0; i < count && status.ok();) {
      const std::size_t most = std::min(count - i, kPagesPerReadMax);
      std::size_t adjacent = 1;
      while (adjacent < most && child(i + adjacent) == child(i) + adjacent) ++adjacent;
      status = Pages(child(i), adjacent, depth);
      i += adjacent;
    }
    return status;
  }

  // Where its record is, counts from the element itself.
  absl::Status Leaf(std::string_view element) {
    FixedReader reader(element);
    const auto flags = reader.Take<std::uint32_t>();
    const std::uint64_t at = reader.Take<std::uint32_t>();
    const std::uint64_t key_size = reader.Take<std::uint32_t>();
    const std::uint64_t value_size = reader.Take<std::uint32_t>();
    if (at + key_size + value_size > element.size()) return file_.Damaged("a record is truncated");
    return visit_(flags, element.substr(at, key_size), element.substr(at + key_size, value_size));
  }

  const BoltFile& file_;
  const VisitElement visit_;
  std::uint64_t pages_left_;
};

bool BoltFile::IsAt(FileSystem* fs, const std::string& path) {
  const absl::StatusOr<std::string> bytes = fs->ReadAt(path, kPageHeadBytes, sizeof(kMagic));
  return bytes.ok() && bytes->size() == sizeof(kMagic) &&
         wal::LoadAt<std::uint32_t>(bytes->data()) == kMagic;
}

absl::StatusOr<BoltFile> BoltFile::Open(FileSystem* fs, const std::string& path) {
  BoltFile file(fs, path);
  absl::Status status = file.ReadHeads();
  if (status.ok()) status = file.ReadBuckets();
  if (!status.ok()) return status;
  return file;
}

// There are two, written in turn: the newer one that is whole counts. The second one is a page
// away.
absl::Status BoltFile::ReadHeads() {
  std::optional<Head> newest;
  std::uint64_t offset = 0;
  while (offset <= kPageBytesMax) {
    const absl::StatusOr<std::string> bytes =
        fs_->ReadAt(path_, offset + kPageHeadBytes, kHeadBytes);
    if (!bytes.ok()) return bytes.status();
    const std::optional<Head> head = ParseHead(*bytes);
    const bool is_here = head && (offset == 0 || offset == head->page_size);
    if (is_here && (!newest || head->transaction > newest->transaction)) newest = head;
    offset = std::max(kPageBytesMin, 2 * offset);
  }
  if (!newest) return Damaged("neither meta page is intact");
  const absl::StatusOr<std::uint64_t> size = fs_->FileSize(path_);
  if (!size.ok()) return size.status();
  page_size_ = newest->page_size;
  page_count_ = newest->page_count;
  root_page_ = newest->root_page;
  transaction_ = newest->transaction;
  if (page_size_ < kPageBytesMin || page_size_ > kPageBytesMax ||
      page_count_ > *size / page_size_) {
    return Damaged("it is truncated");
  }
  return absl::OkStatus();
}

absl::Status BoltFile::ReadBuckets() {
  const auto add = [this](std::uint32_t flags, std::string_view name, std::string_view record) {
    if ((flags & kBucketElement) == 0 || record.size() < kBucketBytes) {
      return Damaged("a top-level entry is not a bucket");
    }
    buckets_.emplace(name, record);
    return absl::OkStatus();
  };
  return Walk(*this, add).Pages(root_page_, 1, 0);
}

absl::Status BoltFile::ForEach(std::string_view bucket, Visit visit) const {
  const auto found = buckets_.find(bucket);
  if (found == buckets_.end()) return absl::OkStatus();
  const auto pass_on = [visit](std::uint32_t /*flags*/, std::string_view key,
                               std::string_view value) { return visit(key, value); };
  Walk walk(*this, pass_on);
  const std::string_view record = found->second;
  const auto root_page = wal::LoadAt<std::uint64_t>(record.data());
  // A small bucket is a page within its record.
  return root_page == 0 ? walk.Elements(record.substr(kBucketBytes), 0)
                        : walk.Pages(root_page, 1, 0);
}

absl::StatusOr<std::string> BoltFile::ReadPages(std::uint64_t first, std::uint64_t count) const {
  if (first >= page_count_ || count > page_count_ - first) {
    return Damaged("a page is outside the file");
  }
  absl::StatusOr<std::string> pages = fs_->ReadAt(path_, first * page_size_, count * page_size_);
  if (pages.ok() && pages->size() < count * page_size_) return Damaged("a page is truncated");
  return pages;
}

absl::Status BoltFile::Damaged(const char* what) const {
  return absl::DataLossError(absl::StrCat(path_, ": the database is corrupt: ", what));
}

}  // namespace stele::storage
