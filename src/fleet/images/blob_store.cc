#include "src/fleet/images/blob_store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/base/descriptor.h"
#include "src/base/openssl_types.h"
#include "src/command/go_text.h"
#include "src/command/system/files.h"
#include "src/fleet/images/gzip_file.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

constexpr int64_t kDiskReserve = 256 << 20;

absl::StatusOr<int64_t> CheckDigest(const fs::path& path, const std::string& digest) {
  const std::unique_ptr<EVP_MD_CTX, server::OpensslFree<EVP_MD_CTX_free>> hash(EVP_MD_CTX_new());
  EVP_DigestInit(hash.get(), EVP_sha256());
  int64_t size = 0;
  const absl::Status read = ReadUnpacked(path, [&](std::string_view bytes) {
    EVP_DigestUpdate(hash.get(), bytes.data(), bytes.size());
    size += std::ssize(bytes);
    return absl::OkStatus();
  });
  if (!read.ok() && !absl::IsDataLoss(read)) return read;
  std::string found(SHA256_DIGEST_LENGTH, '\0');
  EVP_DigestFinal(hash.get(), reinterpret_cast<unsigned char*>(found.data()), nullptr);
  if (read.ok() && absl::BytesToHexString(found) == digest) return size;
  return absl::DataLossError("the content of " + ShortId(digest) + " does not match its digest");
}

absl::Status SyncPath(const fs::path& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  return file && fsync(file.get()) == 0 ? absl::OkStatus()
                                        : SystemError("cannot sync " + path.string());
}

}  // namespace

BlobStore::BlobStore(fs::path directory) : directory_(std::move(directory)) {}

bool BlobStore::Has(const std::string& digest) const {
  return utimensat(AT_FDCWD, PathOf(digest).c_str(), nullptr, 0) == 0;
}

fs::path BlobStore::ScratchOf(const std::string& owner, const std::string& name) const {
  return directory_ / absl::StrCat("scratch.", owner, ".", name);
}

absl::Status BlobStore::CheckRoom(int64_t bytes) const {
  std::error_code error;
  if (fs::create_directories(directory_, error)) chmod(directory_.c_str(), 0700);
  const uint64_t free = fs::space(directory_, error).available;
  if (error) return absl::UnknownError(absl::StrCat(directory_.string(), ": ", error.message()));
  const auto wanted = static_cast<uint64_t>(bytes + kDiskReserve);
  if (free >= wanted) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the disk of ", directory_.string(), " is too full: it has ",
                   cli::FormatByteSize(free), " free, and needs ", cli::FormatByteSize(wanted)));
}

absl::Status BlobStore::Append(const fs::path& scratch, int64_t offset,
                               std::string_view bytes) const {
  absl::Status status = CheckRoom(std::ssize(bytes));
  const Descriptor file(open(scratch.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (status.ok() && file && (offset < 0 || offset > lseek(file.get(), 0, SEEK_END))) {
    status = absl::InvalidArgumentError("an earlier piece is missing; send it again");
  }
  if (status.ok() &&
      (!file || pwrite(file.get(), bytes.data(), bytes.size(), offset) != std::ssize(bytes) ||
       ftruncate(file.get(), offset + std::ssize(bytes)) != 0)) {
    status = SystemError("cannot write " + scratch.string());
  }
  if (!status.ok()) unlink(scratch.c_str());
  return status;
}

absl::Status BlobStore::Commit(const fs::path& scratch, const std::string& digest) const {
  absl::Status status = CheckDigest(scratch, digest).status();
  if (status.ok()) status = SyncPath(scratch);
  if (status.ok() && rename(scratch.c_str(), PathOf(digest).c_str()) != 0) {
    status = SystemError("cannot rename " + scratch.string());
  }
  if (!status.ok()) unlink(scratch.c_str());
  return status.ok() ? SyncPath(directory_) : status;
}

absl::StatusOr<int64_t> BlobStore::Verify(const std::string& digest) const {
  absl::StatusOr<int64_t> size = CheckDigest(PathOf(digest), digest);
  if (absl::IsDataLoss(size.status())) unlink(PathOf(digest).c_str());
  return size;
}

absl::StatusOr<ImageConfig> BlobStore::ConfigOf(const std::string& id) const {
  std::string text;
  absl::Status status = ReadUnpacked(PathOf(id), [&text](std::string_view bytes) {
    return text.append(bytes).size() <= kMaxImageConfigBytes
               ? absl::OkStatus()
               : absl::InvalidArgumentError("its configuration exceeds 4 MiB");
  });
  if (status.ok() || absl::IsDataLoss(status)) status = Verify(id).status();
  return status.ok() ? ParseImageConfig(text) : status;
}

void BlobStore::RemoveOthers(const std::set<std::string>& kept) const {
  const auto limit = fs::file_time_type::clock::now() - std::chrono::hours(1);
  std::error_code error;
  for (const fs::directory_entry& file : fs::directory_iterator(directory_, error)) {
    if (!kept.contains(file.path().filename()) && file.last_write_time(error) < limit) {
      fs::remove_all(file, error);
    }
  }
}

}  // namespace stele::fleet
