#include "src/features/backup/archive/archive.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "src/base/sha256.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/hmac.h"

namespace stele::archive {
namespace {

using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedOutputStream;

// An ArchivedSegment, written without a message for each entry. The result refers to the entries'
// data, and to `framing` for the bytes between them.
Pieces Encoded(const SegmentContent& content, std::string* framing) {
  stelepb::ArchivedSegment head;
  head.set_closed_ms(content.closed_ms);
  if (content.digest) *head.mutable_digest() = ToProto(*content.digest);
  constexpr std::size_t kEntryFramingBytesMax = 32;
  *framing = head.SerializeAsString();
  const std::size_t head_size = framing->size();
  framing->resize(head_size + content.entries.size() * kEntryFramingBytesMax);
  Pieces pieces = {std::string_view(*framing).substr(0, head_size)};
  std::uint8_t* out = reinterpret_cast<std::uint8_t*>(framing->data()) + head_size;
  const auto write_length = [&out](int field, std::size_t length) {
    out = WireFormatLite::WriteTagToArray(field, WireFormatLite::WIRETYPE_LENGTH_DELIMITED, out);
    out = CodedOutputStream::WriteVarint64ToArray(length, out);
  };
  using Entry = stelepb::ArchivedEntry;
  for (const raft::Entry& entry : content.entries) {
    const std::string_view data = entry.data.view();
    const auto* const begin = reinterpret_cast<const char*>(out);
    write_length(stelepb::ArchivedSegment::kEntriesFieldNumber,
                 1 + CodedOutputStream::VarintSize64(entry.id.term.value) + 2 + 1 +
                     CodedOutputStream::VarintSize64(data.size()) + data.size());
    out = WireFormatLite::WriteUInt64ToArray(Entry::kTermFieldNumber, entry.id.term.value, out);
    out = WireFormatLite::WriteBoolToArray(Entry::kIsConfChangeFieldNumber,
                                           entry.type == raft::EntryType::kConfChange, out);
    write_length(Entry::kDataFieldNumber, data.size());
    pieces.emplace_back(begin, reinterpret_cast<const char*>(out));
    pieces.push_back(data);
  }
  return pieces;
}

bool IsPlainFileName(const std::string& name) {
  return !name.empty() && name[0] != '.' &&
         name.find_first_of(std::string("/\0", 2)) == std::string::npos;
}

}  // namespace

stelepb::ArchivedDigest ToProto(const storage::StateDigest& digest) {
  stelepb::ArchivedDigest proto;
  proto.set_low(digest.low);
  proto.set_high(digest.high);
  return proto;
}

storage::StateDigest FromProto(const stelepb::ArchivedDigest& digest) {
  return {digest.low(), digest.high()};
}

bool IsArchiveId(const std::string& text) {
  return text.size() == 16 && std::ranges::all_of(text, absl::ascii_isxdigit);
}

absl::StatusOr<std::vector<std::string>> ListArchives(const Location& location) {
  absl::StatusOr<std::vector<std::string>> ids = location.storage->ListFolders();
  if (!ids.ok()) return ids;
  std::erase_if(*ids, std::not_fn(IsArchiveId));
  return ids;
}

Archive::Archive(Location location, std::string id, bool stretches_key)
    : location_(std::move(location)),
      id_(std::move(id)),
      stretches_key_(stretches_key && location_.key) {}

std::string Archive::HashOf(std::string_view bytes) const {
  if (!stretches_key_) return Sha256Of(bytes);
  return HmacOf(HmacOf(location_.key->StretchedFor(id_).bytes(), "chunk names"), bytes);
}

absl::StatusOr<Catalog> Archive::List(const std::string& prefix) const {
  STELE_TRY_ASSIGN(const std::vector<std::string> names,
                   location_.storage->List(absl::StrCat(id_, "/", prefix)));
  Catalog catalog;
  for (const std::string& name : names) catalog.Add(name.substr(name.find('/') + 1));
  return catalog;
}

absl::StatusOr<Catalog> Archive::List() const {
  STELE_TRY_ASSIGN(Catalog before, List(kPromiseFolder));
  STELE_TRY_ASSIGN(Catalog catalog, List(""));
  catalog.promises = std::move(before.promises);
  return catalog;
}

absl::Status Archive::Put(const Segment& segment, const SegmentContent& content) const {
  std::string framing;
  return Write(NameOf(segment), Encoded(content, &framing), /*compresses=*/true);
}

absl::Status Archive::Put(const Checkpoint& checkpoint,
                          const stelepb::ArchivedCheckpoint& manifest) const {
  return Write(NameOf(checkpoint), {manifest.SerializeAsString()}, /*compresses=*/false);
}

// Table files are compressed already.
absl::Status Archive::PutChunk(const std::string& sha256, std::string_view bytes) const {
  return Write(ChunkName(sha256), {bytes}, /*compresses=*/false);
}

absl::StatusOr<SegmentContent> Archive::Get(const Segment& segment) const {
  STELE_TRY_ASSIGN(const std::string bytes, Read(NameOf(segment)));
  stelepb::ArchivedSegment parsed;
  if (!parsed.ParseFromString(bytes) ||
      std::cmp_not_equal(parsed.entries_size(), segment.last.index + 1 - segment.first_index)) {
    return Damaged(NameOf(segment));
  }
  SegmentContent content;
  content.closed_ms = parsed.closed_ms();
  if (parsed.has_digest()) content.digest = FromProto(parsed.digest());
  content.entries.reserve(static_cast<std::size_t>(parsed.entries_size()));
  for (stelepb::ArchivedEntry& entry : *parsed.mutable_entries()) {
    content.entries.push_back(
        {{raft::Index{segment.first_index + content.entries.size()}, raft::Term{entry.term()}},
         entry.is_conf_change() ? raft::EntryType::kConfChange : raft::EntryType::kNormal,
         std::move(*entry.mutable_data())});
  }
  return content;
}

absl::StatusOr<stelepb::ArchivedCheckpoint> Archive::Get(const Checkpoint& checkpoint) const {
  STELE_TRY_ASSIGN(const std::string bytes, Read(NameOf(checkpoint)));
  stelepb::ArchivedCheckpoint manifest;
  if (!manifest.ParseFromString(bytes) ||
      !std::ranges::all_of(manifest.files(), IsPlainFileName, &stelepb::ArchivedFile::name)) {
    return Damaged(NameOf(checkpoint));
  }
  return manifest;
}

absl::StatusOr<std::string> Archive::GetChunk(const std::string& sha256) const {
  absl::StatusOr<std::string> bytes = Read(ChunkName(sha256));
  // With a key, the name may be an HMAC, and the tag has tied the content to it.
  if (bytes.ok() && !location_.key && Sha256Of(*bytes) != sha256) {
    return Damaged(ChunkName(sha256));
  }
  return bytes;
}

absl::Status Archive::Remove(const std::string& name) const {
  return location_.storage->Remove(absl::StrCat(id_, "/", name));
}

absl::Status Archive::Write(const std::string& name, const Pieces& content, bool compresses) const {
  const std::string path = absl::StrCat(id_, "/", name);
  const absl::StatusOr<std::string> sealed =
      Seal(path, content, compresses, location_.key, stretches_key_);
  return sealed.ok() ? location_.storage->Put(path, *sealed) : sealed.status();
}

absl::StatusOr<std::string> Archive::Read(const std::string& name) const {
  const std::string path = absl::StrCat(id_, "/", name);
  absl::StatusOr<std::string> sealed = location_.storage->Get(path);
  if (absl::IsNotFound(sealed.status())) sealed = absl::DataLossError(path + " is missing");
  return sealed.ok() ? Unseal(path, *std::move(sealed), location_.key) : sealed;
}

absl::Status Archive::Damaged(const std::string& name) const {
  return absl::DataLossError(absl::StrCat(id_, "/", name, " is damaged"));
}

}  // namespace stele::archive
