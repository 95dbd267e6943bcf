#include "src/fleet/update/rauc.h"

#include <fstream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/command/system/program.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet::update {
namespace {

constexpr absl::Duration kRaucCallLimit = absl::Minutes(2);
constexpr absl::Duration kBundleLimit = absl::Hours(2);

// RAUC's error on one line, without its log messages and OpenSSL's error stack.
std::string RaucError(const absl::Status& status) {
  Strings lines = absl::StrSplit(status.message(), '\n', absl::SkipWhitespace());
  std::erase_if(lines, [](const std::string& line) {
    return line.starts_with("rauc-Message") || line.starts_with("(rauc:") ||
           absl::StrContains(line, ":../crypto/");
  });
  return absl::StrJoin(lines, "; ");
}

std::string TextField(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

// By default RAUC makes a slot the next to boot as soon as it is written.
absl::Status CheckNoActivation(const std::string& config) {
  std::ifstream file(config);
  std::string section;
  std::string value;
  for (std::string line; std::getline(file, line);) {
    absl::StrReplaceAll({{" ", ""}, {"\t", ""}, {"\r", ""}}, &line);
    if (line.starts_with('[')) section = line;
    if (section == "[system]" && line.starts_with("activate-installed=")) {
      value = line.substr(line.find('=') + 1);
    }
  }
  if (value == "false" || value == "0") return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("RAUC would activate the slot before the host is drained; add "
                   "activate-installed=false to [system] in ",
                   config));
}

}  // namespace

absl::StatusOr<RaucStatus> Rauc::Status() const {
  const auto output =
      RunProgram({"rauc", "--conf", config_, "status", "--output-format=json"}, kRaucCallLimit);
  if (!output.ok()) return absl::UnavailableError("rauc status: " + RaucError(output.status()));
  Json json = Json::parse(*output, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return absl::UnavailableError("rauc status printed no JSON object");
  RaucStatus status = {TextField(json, "compatible")};
  int bootable = 0;
  for (const Json& item : json["slots"]) {
    for (const auto& [name, slot] : item.items()) {
      if (TextField(slot, "bootname").empty()) continue;
      ++bootable;
      const bool is_good = TextField(slot, "boot_status") == "good";
      if (TextField(slot, "state") == "booted") {
        status.boot_name = TextField(slot, "bootname");
        status.slots.booted = name;
        status.slots.booted_is_good = is_good;
      } else {
        status.slots.other = name;
        status.slots.other_is_bootable = is_good;
      }
    }
  }
  if (bootable != 2 || status.slots.booted.empty() || status.slots.other.empty()) {
    return absl::UnavailableError(
        "RAUC must have two slots with a bootname, and one of them booted; see `rauc status`");
  }
  return status;
}

absl::StatusOr<Manifest> Rauc::Verify(const std::string& bundle) const {
  const auto output =
      RunProgram({"rauc", "--conf", config_, "info", "--output-format=json", bundle}, kBundleLimit);
  if (absl::IsUnknown(output.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat("the bundle is damaged, or not signed by a key in the host's keyring (",
                     RaucError(output.status()), ")"));
  }
  if (!output.ok()) return output.status();
  const Json json = Json::parse(*output, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return absl::UnavailableError("rauc info printed no JSON object");
  return Manifest{TextField(json, "compatible"), TextField(json, "version")};
}

absl::Status Rauc::Install(const std::string& bundle,
                           const std::function<void(const std::string&)>& on_progress) const {
  STELE_TRY(CheckNoActivation(config_));
  std::string last_error;
  const auto on_output = [&](const std::string& text) {
    absl::string_view last;
    for (absl::string_view line : absl::StrSplit(text, '\n', absl::SkipWhitespace())) {
      if (absl::ConsumePrefix(&line, "LastError: ")) last_error = std::string(line);
      last = line;
    }
    on_progress(std::string(absl::StripAsciiWhitespace(last)));
  };
  const auto output =
      RunProgram({"rauc", "--conf", config_, "install", bundle}, kBundleLimit, on_output);
  if (!absl::IsUnknown(output.status())) return output.status();
  const std::string error = last_error.empty() ? RaucError(output.status()) : last_error;
  // The service is away, or still busy for an agent that has ended.
  if (absl::StrContains(error, "D-Bus error") || absl::StrContains(error, "Already processing")) {
    return absl::UnavailableError("rauc install: " + error);
  }
  return absl::FailedPreconditionError("RAUC could not install the bundle: " + error);
}

absl::Status Rauc::Mark(const std::string& state, const std::string& slot) const {
  const auto output =
      RunProgram({"rauc", "--conf", config_, "status", "mark-" + state, slot}, kRaucCallLimit);
  if (output.ok()) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat("rauc status mark-", state, ": ", RaucError(output.status())));
}

}  // namespace stele::fleet::update
