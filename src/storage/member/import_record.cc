#include "src/storage/member/import_record.h"

#include <cstdint>
#include <sstream>
#include <string_view>

#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/replace_file.h"
#include "src/storage/wal/crc32c.h"

namespace stele::server {
namespace {

// The file: this line, the CRC-32C of the line and the record in hex, then the record.
constexpr std::string_view kImportFormatLine = "stele etcd import 1\n";
constexpr std::string_view kImportSaltPrefix = " etcd import 1 ";

std::string FrameImportRecord(std::string_view line, std::string_view record) {
  return fmt::format("{}{:08x}{}", line,
                     storage::wal::ExtendCrc32c(storage::wal::Crc32c(line), record), record);
}

}  // namespace

absl::StatusOr<stelepb::EtcdFingerprint> ReadImportRecord(storage::FileSystem* fs,
                                                          const std::string& dir) {
  constexpr std::size_t kCrcDigits = 8;
  const std::string path = dir + "/" + kImportRecordName;
  STELE_TRY_ASSIGN(const std::string bytes, fs->ReadAll(path));
  const std::string line = bytes.substr(0, bytes.find('\n') + 1);
  const std::string record = bytes.substr(std::min(bytes.size(), line.size() + kCrcDigits));
  const bool is_intact = !line.empty() && FrameImportRecord(line, record) == bytes;
  if (is_intact && line != kImportFormatLine) {
    return absl::UnimplementedError(path + " has the format of a later release");
  }
  stelepb::EtcdFingerprint fingerprint;
  if (!is_intact || !fingerprint.ParseFromString(record)) {
    return absl::DataLossError(path + " is corrupt");
  }
  return fingerprint;
}

absl::Status WriteImportRecord(storage::FileSystem* fs, const std::string& dir,
                               const stelepb::EtcdFingerprint& fingerprint) {
  return storage::ReplaceFile(
      fs, dir, kImportRecordName,
      FrameImportRecord(kImportFormatLine, fingerprint.SerializeAsString()));
}

std::string SaltOfImport(const stelepb::ImportOrigin& origin) {
  return fmt::format("{}{} {} {} {}", kImportSaltPrefix, origin.history_id(), origin.last_term(),
                     origin.last_index(), origin.term());
}

std::optional<stelepb::ImportOrigin> ImportOfSalt(const std::string& salt) {
  if (!salt.starts_with(kImportSaltPrefix)) return std::nullopt;
  std::istringstream numbers(salt.substr(kImportSaltPrefix.size()));
  const auto next = [&numbers] {
    std::uint64_t number = 0;
    numbers >> number;
    return number;
  };
  stelepb::ImportOrigin origin;
  origin.set_history_id(next());
  origin.set_last_term(next());
  origin.set_last_index(next());
  origin.set_term(next());
  if (SaltOfImport(origin) != salt) return std::nullopt;
  return origin;
}

}  // namespace stele::server
