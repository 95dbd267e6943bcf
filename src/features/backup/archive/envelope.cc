#include "src/features/backup/archive/envelope.h"

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <zstd.h>

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <span>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/sha256.h"
#include "src/base/status_macros.h"
#include "src/base/text/text_file.h"
#include "src/features/backup/archive/object_storage.h"
#include "src/raft/check.h"
#include "src/storage/wal/crc32c.h"
#include "src/storage/wal/fixed_codec.h"

namespace stele::archive {
namespace {

namespace wal = storage::wal;

constexpr std::string_view kMagic = "stele archive ";
constexpr char kFormatVersion = '1';
constexpr char kStretchedVersion = '2';
constexpr unsigned kCompressed = 1;
constexpr unsigned kEncrypted = 2;
constexpr std::size_t kPlainHeadBytes = kMagic.size() + 3;  // the version, a newline, the flags
constexpr std::size_t kKeyIdBytes = 8;
constexpr std::size_t kNonceBytes = 12;
constexpr std::size_t kEncryptedHeadBytes = kPlainHeadBytes + kKeyIdBytes + kNonceBytes;
constexpr std::size_t kGcmTagBytes = 16;
constexpr std::size_t kCrcBytes = 4;
constexpr std::size_t kKeyTextMin = 32;
constexpr int kZstdLevel = 1;

unsigned char* Unsigned(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }
const unsigned char* Unsigned(const char* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}

std::uint32_t ChecksumOf(const std::string& name, std::string_view bytes) {
  return wal::ExtendCrc32c(wal::Crc32c(name), bytes);
}

// Encrypts or decrypts in place what lies between the head and the tag of `object`.
bool RunGcm(bool encrypts, const ArchiveKey& key, const std::string& name, std::span<char> object) {
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> state(EVP_CIPHER_CTX_new(),
                                                                              EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const gcm = state.get();
  const std::string context = std::string(object.data(), kEncryptedHeadBytes) + name;
  unsigned char* const body = Unsigned(object.data()) + kEncryptedHeadBytes;
  const std::size_t body_bytes = object.size() - kEncryptedHeadBytes - kGcmTagBytes;
  unsigned char* const tag = body + body_bytes;
  int size = 0;
  return gcm != nullptr &&
         EVP_CipherInit_ex(gcm, EVP_aes_256_gcm(), nullptr, Unsigned(key.bytes().data()),
                           body - kNonceBytes, encrypts ? 1 : 0) == 1 &&
         (encrypts || EVP_CIPHER_CTX_ctrl(gcm, EVP_CTRL_AEAD_SET_TAG, kGcmTagBytes, tag) == 1) &&
         EVP_CipherUpdate(gcm, nullptr, &size, Unsigned(context.data()),
                          static_cast<int>(context.size())) == 1 &&
         EVP_CipherUpdate(gcm, body, &size, body, static_cast<int>(body_bytes)) == 1 &&
         EVP_CipherFinal_ex(gcm, tag, &size) == 1 &&
         (!encrypts || EVP_CIPHER_CTX_ctrl(gcm, EVP_CTRL_AEAD_GET_TAG, kGcmTagBytes, tag) == 1);
}

// In steps, so that the output takes only the memory that it needs.
bool AppendCompressed(const Pieces& content, std::size_t size, std::string* out) {
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> zstd(ZSTD_createCCtx(), ZSTD_freeCCtx);
  if (zstd == nullptr) return false;
  ZSTD_CCtx_setParameter(zstd.get(), ZSTD_c_compressionLevel, kZstdLevel);
  ZSTD_CCtx_setPledgedSrcSize(zstd.get(), size);
  std::string block(ZSTD_CStreamOutSize(), '\0');
  const auto add = [&](std::string_view piece, ZSTD_EndDirective directive) {
    ZSTD_inBuffer input = {piece.data(), piece.size(), 0};
    for (std::size_t left = 1; directive == ZSTD_e_end ? left != 0 : input.pos < input.size;) {
      ZSTD_outBuffer output = {block.data(), block.size(), 0};
      left = ZSTD_compressStream2(zstd.get(), &output, &input, directive);
      if (ZSTD_isError(left) != 0) return false;
      out->append(block, 0, output.pos);
    }
    return true;
  };
  for (const std::string_view piece : content) {
    if (!add(piece, ZSTD_e_continue)) return false;
  }
  return add("", ZSTD_e_end);
}

std::optional<std::string> Decompressed(std::string_view frame) {
  const std::uint64_t size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > kObjectBytesMax) return std::nullopt;
  std::string content(size, '\0');
  if (ZSTD_decompress(content.data(), size, frame.data(), frame.size()) != size) {
    return std::nullopt;
  }
  return content;
}

absl::Status CheckKey(std::string_view sealed, bool is_encrypted,
                      const std::optional<ArchiveKey>& key) {
  if (!is_encrypted) {
    if (!key) return absl::OkStatus();
    return absl::PermissionDeniedError("the archive is not encrypted; leave out --key-file");
  }
  if (!key) return absl::PermissionDeniedError("the archive is encrypted; give its --key-file");
  if (sealed.substr(kPlainHeadBytes, kKeyIdBytes) == key->id()) return absl::OkStatus();
  return absl::PermissionDeniedError("the archive was encrypted with another key than --key-file");
}

}  // namespace

absl::StatusOr<ArchiveKey> ArchiveKey::Read(const std::string& path) {
  absl::StatusOr<std::string> content = text::ReadTextFile(path);
  if (content.ok()) absl::StripAsciiWhitespace(&*content);
  if (content.ok() && content->size() >= kKeyTextMin) return FromText(*content);
  return absl::FailedPreconditionError(absl::StrCat(
      "--key-file: ", path, " ", content.ok() ? "is too short" : content.status().message(),
      "; it must hold at least 32 characters, as from `openssl rand -hex 32`"));
}

ArchiveKey ArchiveKey::FromText(const std::string& text) {
  return ArchiveKey(Sha256Of("stele archive key\n" + text));
}

ArchiveKey ArchiveKey::StretchedFor(const std::string& archive_id) const {
  constexpr int kRounds = 600'000;
  static std::mutex mutex;
  static auto* const known = new std::map<std::string, std::string>();
  const std::lock_guard lock(mutex);
  std::string& stretched = (*known)[bytes_ + archive_id];
  if (stretched.empty()) {
    stretched.resize(SHA256_DIGEST_LENGTH);
    STELE_CHECK(PKCS5_PBKDF2_HMAC(bytes_.data(), static_cast<int>(bytes_.size()),
                                  Unsigned(archive_id.data()), static_cast<int>(archive_id.size()),
                                  kRounds, EVP_sha256(), SHA256_DIGEST_LENGTH,
                                  Unsigned(stretched.data())) == 1);
  }
  return ArchiveKey(stretched);
}

std::string ArchiveKey::id() const { return Sha256Of("id\n" + bytes_).substr(0, kKeyIdBytes); }

absl::StatusOr<std::string> Seal(const std::string& name, const Pieces& content, bool compresses,
                                 std::optional<ArchiveKey> key, bool stretches_key) {
  if (key && stretches_key) key = key->StretchedFor(name.substr(0, name.find('/')));
  std::size_t size = 0;
  for (const std::string_view piece : content) size += piece.size();
  std::string object(kMagic);
  object.reserve(kEncryptedHeadBytes + size / (compresses ? 4 : 1) + 64);
  object += {stretches_key ? kStretchedVersion : kFormatVersion, '\n',
             static_cast<char>((compresses ? kCompressed : 0) | (key ? kEncrypted : 0))};
  bool is_done = true;
  if (key) {
    object += key->id();
    object.resize(kEncryptedHeadBytes);
    is_done = RAND_bytes(Unsigned(&object[kEncryptedHeadBytes - kNonceBytes]), kNonceBytes) == 1;
  }
  if (compresses) {
    is_done &= AppendCompressed(content, size, &object);
  } else {
    for (const std::string_view piece : content) object += piece;
  }
  if (key) {
    object.append(kGcmTagBytes, '\0');
    is_done &= RunGcm(true, *key, name, object);
  }
  if (!is_done) return absl::InternalError("cannot compress or encrypt " + name);
  wal::AppendFixed(&object, ChecksumOf(name, object));
  return object;
}

absl::StatusOr<std::string> Unseal(const std::string& name, std::string sealed,
                                   std::optional<ArchiveKey> key) {
  const absl::Status damaged = absl::DataLossError(name + " is damaged");
  if (sealed.size() < kPlainHeadBytes + kCrcBytes || !sealed.starts_with(kMagic)) return damaged;
  const auto checksum = wal::LoadAt<std::uint32_t>(&sealed[sealed.size() - kCrcBytes]);
  sealed.resize(sealed.size() - kCrcBytes);
  if (checksum != ChecksumOf(name, sealed)) return damaged;
  const char version = sealed[kMagic.size()];
  if ((version != kFormatVersion && version != kStretchedVersion) ||
      sealed[kMagic.size() + 1] != '\n') {
    return absl::UnimplementedError(name + " has a newer format than version 2; upgrade Stele");
  }
  if (key && version == kStretchedVersion) key = key->StretchedFor(name.substr(0, name.find('/')));
  const unsigned flags = static_cast<unsigned char>(sealed[kPlainHeadBytes - 1]);
  STELE_TRY(CheckKey(sealed, (flags & kEncrypted) != 0, key));
  if (key) {
    if (sealed.size() < kEncryptedHeadBytes + kGcmTagBytes || !RunGcm(false, *key, name, sealed)) {
      return damaged;
    }
    sealed.resize(sealed.size() - kGcmTagBytes);
  }
  sealed.erase(0, key ? kEncryptedHeadBytes : kPlainHeadBytes);
  if ((flags & kCompressed) == 0) return sealed;
  std::optional<std::string> content = Decompressed(sealed);
  if (!content) return damaged;
  return *std::move(content);
}

}  // namespace stele::archive
