#include "src/server/runtime/log_rotation.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <system_error>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"
#include "src/base/descriptor.h"
#include "src/base/file_replacement.h"

namespace stele::server {
namespace {

constexpr char kRotationTimeFormat[] = "%Y-%m-%dT%H-%M-%E3S";
constexpr char kGzipSuffix[] = ".gz";

void ReplaceWithGzip(const std::string& path) {
  const Descriptor plain(open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (!plain) return;
  const std::string target = path + kGzipSuffix;
  const Descriptor packed(open(
      target.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (struct stat former = {}; fstat(plain.get(), &former) == 0 &&
                               EnsureOwner(packed.get(), {former.st_uid, former.st_gid})) {
    fchmod(packed.get(), former.st_mode & ACCESSPERMS);
  }
  // The fastest level, because new lines wait meanwhile.
  gzFile stream = gzdopen(fcntl(packed.get(), F_DUPFD_CLOEXEC, 0), "wb1");
  if (stream == nullptr) return;
  std::array<char, 1U << 16U> piece = {};
  ssize_t size = 0;
  while ((size = read(plain.get(), piece.data(), piece.size())) > 0) {
    if (gzwrite(stream, piece.data(), static_cast<unsigned>(size)) != size) break;
  }
  const bool is_complete = gzclose(stream) == Z_OK && size == 0 && fsync(packed.get()) == 0;
  unlink((is_complete ? path : target).c_str());
}

}  // namespace

absl::StatusOr<LogRotation> ParseLogRotation(const std::string& json) {
  constexpr std::uint64_t kNumberMax = 1'000'000'000;
  const nlohmann::json fields = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  if (!fields.is_object()) return absl::InvalidArgumentError("is not a JSON object");
  LogRotation rotation;
  std::int64_t mebibytes = 0;
  bool is_local = false;
  const std::map<std::string, std::int64_t*> numbers = {{"maxsize", &mebibytes},
                                                        {"maxage", &rotation.days_max},
                                                        {"maxbackups", &rotation.backups_max}};
  const std::map<std::string, bool*> switches = {{"localtime", &is_local},
                                                 {"compress", &rotation.compresses}};
  // Like Go, this takes names in any case, and ignores unknown ones.
  for (auto field = fields.begin(); field != fields.end(); ++field) {
    const std::string name = absl::AsciiStrToLower(field.key());
    if (numbers.contains(name)) {
      if (!field->is_number_unsigned()) {
        return absl::InvalidArgumentError(name + " must be a whole number");
      }
      *numbers.at(name) =
          static_cast<std::int64_t>(std::min(field->get<std::uint64_t>(), kNumberMax));
    } else if (switches.contains(name)) {
      if (!field->is_boolean()) return absl::InvalidArgumentError(name + " must be true or false");
      *switches.at(name) = field->get<bool>();
    }
  }
  if (mebibytes > 0) rotation.file_bytes_max = mebibytes * 1024 * 1024;
  if (is_local) rotation.zone = absl::LocalTimeZone();
  return rotation;
}

std::filesystem::path RotatedLogPath(const std::filesystem::path& log, const LogRotation& rotation,
                                     absl::Time now) {
  const std::string time = absl::FormatTime(kRotationTimeFormat, now, rotation.zone);
  return log.parent_path() / (log.stem().string() + "-" + time + log.extension().string());
}

void TidyRotatedLogs(const std::filesystem::path& log, const LogRotation& rotation,
                     absl::Time now) {
  // An interrupted compression leaves two files with one time.
  std::map<absl::Time, std::vector<std::string>, std::greater<>> newest_first;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(log.parent_path() / ".", error), end;
       !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename();
    absl::string_view rest = absl::StripSuffix(name, kGzipSuffix);
    if (absl::Time time;
        absl::ConsumePrefix(&rest, log.stem().string() + "-") &&
        absl::ConsumeSuffix(&rest, log.extension().string()) &&
        absl::ParseTime(kRotationTimeFormat, rest, rotation.zone, &time, nullptr)) {
      newest_first[time].push_back(entry->path());
    }
  }
  std::int64_t count = 0;
  for (const auto& [time, paths] : newest_first) {
    const bool is_surplus = ++count > rotation.backups_max && rotation.backups_max > 0;
    const bool is_old = rotation.days_max > 0 && now - time > rotation.days_max * absl::Hours(24);
    for (const std::string& path : paths) {
      if (is_surplus || is_old) {
        unlink(path.c_str());
      } else if (rotation.compresses && !path.ends_with(kGzipSuffix)) {
        ReplaceWithGzip(path);
      }
    }
  }
}

}  // namespace stele::server
