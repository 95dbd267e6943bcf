#include "src/base/pki/client_files.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "src/base/pki/private_file.h"
#include "src/base/status_macros.h"

namespace stele::pki {

std::vector<std::string> ClientFiles::ReadEndpoints() const {
  const std::string text = ReadPrivateFile(directory + "/endpoints").value_or("");
  return absl::StrSplit(text, absl::ByAnyChar(", \r\n"), absl::SkipEmpty());
}

absl::Status ClientFiles::WriteEndpoints(const std::vector<std::string>& urls) const {
  // A member that has not adopted TLS yet would not know who the client is.
  std::vector<std::string> with_tls = urls;
  std::erase_if(with_tls, [](const std::string& url) { return url.starts_with("http://"); });
  const std::string endpoints = absl::StrJoin(with_tls.empty() ? urls : with_tls, ",");
  const auto absolute = [](const std::string& path) {
    std::error_code ignored;
    return std::filesystem::absolute(path, ignored).lexically_normal().string();
  };
  const std::vector<std::pair<const char*, std::string>> variables = {
      {"ENDPOINTS", endpoints},
      {"CACERT", absolute(ca())},
      {"CERT", absolute(certificate())},
      {"KEY", absolute(key())}};
  std::string script;
  for (const char* prefix : {"STELE_", "ETCDCTL_"}) {
    for (const auto& [name, value] : variables) {
      absl::StrAppend(&script, "export ", prefix, name, "=", ShellWord(value), "\n");
    }
  }
  STELE_TRY(WritePrivateFile(directory + "/endpoints", endpoints + "\n"));
  return WritePrivateFile(environment(), script);
}

std::string ShellWord(const std::string& text) {
  const bool is_plain = !text.empty() && std::ranges::all_of(text, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view("/._-:,").find(c) != std::string_view::npos;
  });
  return is_plain ? text : absl::StrCat("'", absl::StrReplaceAll(text, {{"'", "'\\''"}}), "'");
}

}  // namespace stele::pki
