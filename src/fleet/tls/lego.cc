#include "src/fleet/tls/lego.h"

#include <sys/stat.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/command/system/program.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet::tls {
namespace {

// One run of lego, in a directory that lasts as long as this object.
class LegoRun {
 public:
  LegoRun(const TlsSettings& settings, std::filesystem::path directory)
      : settings_(settings), directory_(std::move(directory)) {
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
    std::filesystem::create_directories(directory_ / "challenges", ignored);
    chmod(directory_.c_str(), 0700);
  }
  ~LegoRun() {
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
  }
  LegoRun(const LegoRun&) = delete;
  LegoRun& operator=(const LegoRun&) = delete;

  std::filesystem::path KeyFile() const {
    std::string server = settings_.acme.substr(sizeof("https://") - 1);
    server.resize(std::min(server.size(), server.find('/')));
    std::ranges::replace(server, ':', '_');
    const std::filesystem::path account = directory_ / "accounts" / server / settings_.email;
    return (is_version_5_ ? account : account / "keys") / (settings_.email + ".key");
  }

  // lego 4 registers the key, and a CA returns the account that a key has. lego 5 only looks it up,
  // and replaces a key that has no account file.
  absl::Status SetAccount(const std::string& key) const {
    absl::Status written = WriteAtomically(KeyFile(), key);
    if (!written.ok() || !is_version_5_) return written;
    const Json account = {{"id", settings_.email},
                          {"email", settings_.email},
                          {"server", settings_.acme},
                          {"keyType", "EC256"}};
    return WriteAtomically(KeyFile().replace_filename("account.json"), JsonText(account));
  }

  absl::Status Run(const Strings& command, Strings flags, absl::Duration timeout) const {
    Strings words = {"env"};
    if (!settings_.acme_ca.empty()) {
      STELE_TRY(WriteAtomically(directory_ / "ca.pem", settings_.acme_ca));
      words.push_back("LEGO_CA_CERTIFICATES=" + (directory_ / "ca.pem").string());
    }
    flags.insert(flags.end(), {"--accept-tos", "--server=" + settings_.acme,
                               "--email=" + settings_.email, "--path=" + directory_.string()});
    flags.insert(is_version_5_ ? flags.begin() : flags.end(), command.begin(), command.end());
    words.emplace_back("lego");
    if (is_version_5_) words.emplace_back("--log.format=json");
    words.insert(words.end(), flags.begin(), flags.end());
    std::string output;
    absl::Status status =
        RunProgram(words, timeout, [&output](const std::string& all) { output = all; }).status();
    if (status.ok()) return status;
    if (absl::IsDeadlineExceeded(status)) {
      return absl::DeadlineExceededError(
          "the CA has not issued it within " +
          absl::FormatDuration(absl::Trunc(timeout, absl::Seconds(1))));
    }
    if (!is_version_5_ || output.empty()) {
      return absl::UnknownError(LegoProblem(std::string(status.message())));
    }
    const bool lacks_account = output.find("accountDoesNotExist") != std::string::npos;
    return {lacks_account ? absl::StatusCode::kNotFound : absl::StatusCode::kUnknown,
            LegoProblem(output)};
  }

 private:
  const TlsSettings& settings_;
  const std::filesystem::path directory_;
  // By a command that came with it, because some packages print no version.
  const bool is_version_5_ =
      RunProgram({"lego", "--help"}, absl::Seconds(30)).value_or("").find("migrate") !=
      std::string::npos;
};

}  // namespace

std::string LegoProblem(const std::string& log) {
  constexpr size_t kTimeWidth = sizeof("2026/01/01 00:00:00");
  Strings kept;
  for (absl::string_view line : absl::StrSplit(log, '\n', absl::SkipWhitespace())) {
    if (Json entry = Json::parse(line.begin(), line.end(), nullptr, false); entry.is_object()) {
      std::string error;
      FromJson(entry[entry.contains("error") ? "error" : "msg"], error);
      kept = absl::StrSplit(error, '\n', absl::SkipWhitespace());
      continue;
    }
    // Each message begins with the time. The last one is the error.
    if (line.size() > kTimeWidth && line[4] == '/' && line[13] == ':') {
      kept.clear();
      line.remove_prefix(kTimeWidth);
    }
    kept.emplace_back(absl::StripAsciiWhitespace(line));
  }
  std::string text = absl::StrJoin(kept, " ");
  constexpr std::string_view kProblemType = "urn:ietf:params:acme:error:";
  const size_t type = text.find(kProblemType);
  if (type != std::string::npos) text = "the CA says " + text.substr(type + kProblemType.size());
  return text.substr(0, 500);
}

absl::StatusOr<Issued> RunLego(const TlsSettings& settings, const std::string& account_key,
                               const std::string& domain, const std::filesystem::path& directory,
                               absl::Duration timeout) {
  const LegoRun lego(settings, directory);
  STELE_TRY(lego.SetAccount(account_key));
  STELE_TRY(lego.Run(
      {"run"},
      {"--domains=" + domain, "--http", "--http.webroot=" + (directory / "challenges").string()},
      timeout));
  return Issued{ContentOf(directory / "certificates" / (domain + ".crt")),
                ContentOf(directory / "certificates" / (domain + ".key"))};
}

absl::StatusOr<std::string> RegisterWithLego(const TlsSettings& settings,
                                             const std::filesystem::path& directory,
                                             absl::Duration timeout) {
  const LegoRun lego(settings, directory);
  STELE_TRY(lego.Run({"accounts", "register"}, {}, timeout));
  return ContentOf(lego.KeyFile());
}

}  // namespace stele::fleet::tls
