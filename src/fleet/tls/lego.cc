#include "src/fleet/tls/lego.h"

#include <sys/stat.h>

#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/system/files.h"
#include "src/system/program.h"

namespace stele::fleet::tls {

std::string LegoProblem(const std::string& log) {
  constexpr size_t kTimeWidth = sizeof("2026/01/01 00:00:00");
  Words kept;
  for (absl::string_view line : absl::StrSplit(log, '\n', absl::SkipWhitespace())) {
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
  std::error_code ignored;
  const absl::Cleanup removal = [&] { std::filesystem::remove_all(directory, ignored); };
  std::filesystem::remove_all(directory, ignored);
  std::filesystem::create_directories(directory / "challenges", ignored);
  chmod(directory.c_str(), 0700);
  // lego registers the key that it finds here, and a CA returns the account that a key has.
  std::string server = settings.acme.substr(sizeof("https://") - 1);
  server.resize(std::min(server.size(), server.find('/')));
  std::ranges::replace(server, ':', '_');
  absl::Status status = WriteAtomically(
      directory / "accounts" / server / settings.email / "keys" / (settings.email + ".key"),
      account_key);
  Words command = {"env"};
  if (!settings.acme_ca.empty()) {
    status.Update(WriteAtomically(directory / "ca.pem", settings.acme_ca));
    command.push_back("LEGO_CA_CERTIFICATES=" + (directory / "ca.pem").string());
  }
  if (!status.ok()) return status;
  command.insert(command.end(),
                 {"lego", "--accept-tos", "--server=" + settings.acme, "--email=" + settings.email,
                  "--path=" + directory.string(), "--domains=" + domain, "--http",
                  "--http.webroot=" + (directory / "challenges").string(), "run"});
  status = RunProgram(command, timeout).status();
  if (absl::IsDeadlineExceeded(status)) {
    return absl::DeadlineExceededError(
        "the CA has not issued it within " +
        absl::FormatDuration(absl::Trunc(timeout, absl::Seconds(1))));
  }
  if (!status.ok()) return absl::UnknownError(LegoProblem(std::string(status.message())));
  return Issued{ContentOf(directory / "certificates" / (domain + ".crt")),
                ContentOf(directory / "certificates" / (domain + ".key"))};
}

}  // namespace stele::fleet::tls
