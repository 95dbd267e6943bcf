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

  absl::Status Page(std::uint64_t number, int depth) {
    // A damaged page may lead back to where the walk came from.
    if (depth > kDepthMax || pages_left_-- == 0) return file_.Damaged("its pages form a cycle");
    const absl::StatusOr<std::string> page = file_.ReadPage(number);
    return page.ok() ? Elements(*page, depth) : page.status();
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
    for (std::size_t i = 0; i < count; ++i) {
      const std::string_view element = page.substr(kPageHeadBytes + i * kElementBytes);
      absl::Status status = kind == kLeafPage
                                ? Leaf(element)
                                : Page(wal::LoadAt<std::uint64_t>(&element[8]), depth + 1);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

 private:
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
  return Walk(*this, add).Page(root_page_, 0);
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
  return root_page == 0 ? walk.Elements(record.substr(kBucketBytes), 0) : walk.Page(root_page, 0);
}

absl::StatusOr<std::string> BoltFile::ReadPage(std::uint64_t number) const {
  if (number >= page_count_) return Damaged("a page is outside the file");
  absl::StatusOr<std::string> page = fs_->ReadAt(path_, number * page_size_, page_size_);
  if (!page.ok()) return page;
  if (page->size() < page_size_) return Damaged("a page is truncated");
  FixedReader head(*page);
  const bool is_it = head.Take<std::uint64_t>() == number;
  head.Take<std::uint32_t>();  // kind and count
  const std::uint64_t more = head.Take<std::uint32_t>();
  if (!is_it || more >= page_count_ - number) return Damaged("a page has the wrong ID");
  if (more == 0) return page;
  absl::StatusOr<std::string> rest =
      fs_->ReadAt(path_, (number + 1) * page_size_, more * page_size_);
  if (!rest.ok()) return rest;
  return absl::StrCat(*page, *rest);
}

absl::Status BoltFile::Damaged(const char* what) const {
  return absl::DataLossError(absl::StrCat(path_, ": the database is corrupt: ", what));
}

}  // namespace stele::storage
