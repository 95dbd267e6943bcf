#include "src/stele/delivery/environment.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"

namespace stele::delivery {
namespace {

// Linux's limit on one variable, and half of its default limit on all of them with the arguments.
constexpr std::size_t kVariableBytesMax = (std::size_t{128} << 10U) - 1;
constexpr std::size_t kEnvironmentBytesMax = std::size_t{1} << 20U;

// The loader, shells and language runtimes load code by these. A key named `path` is also an easy
// mistake.
bool IsReserved(const std::string& name) {
  constexpr auto kNames = std::to_array<std::string_view>({"BASH_ENV",
                                                           "BASHOPTS",
                                                           "CLASSPATH",
                                                           "DOTNET_STARTUP_HOOKS",
                                                           "GCONV_PATH",
                                                           "GEM_HOME",
                                                           "GEM_PATH",
                                                           "GIT_SSH_COMMAND",
                                                           "IFS",
                                                           "JAVA_OPTS",
                                                           "JAVA_TOOL_OPTIONS",
                                                           "JDK_JAVA_OPTIONS",
                                                           "LD_AUDIT",
                                                           "LD_LIBRARY_PATH",
                                                           "LD_PRELOAD",
                                                           "LUA_CPATH",
                                                           "LUA_INIT",
                                                           "LUA_PATH",
                                                           "NODE_OPTIONS",
                                                           "NODE_PATH",
                                                           "OPENSSL_CONF",
                                                           "OPENSSL_MODULES",
                                                           "PATH",
                                                           "PERL5LIB",
                                                           "PERL5OPT",
                                                           "PHPRC",
                                                           "PHP_INI_SCAN_DIR",
                                                           "PS4",
                                                           "PYTHONHOME",
                                                           "PYTHONPATH",
                                                           "RUBYLIB",
                                                           "RUBYOPT",
                                                           "SHELLOPTS",
                                                           "_JAVA_OPTIONS"});
  return std::ranges::contains(kNames, name);
}

}  // namespace

absl::StatusOr<text::Strings> EnvironmentOf(const text::StringMap& keys, bool keeps_case,
                                            const Layers& layers, const text::Strings& allowed) {
  const text::StringMap overridden = Respellings(keys, layers, keeps_case);
  text::StringMap key_of;
  for (const auto& [key, value] : keys) {
    if (key.empty()) continue;  // the prefix itself, which some tools write for a folder
    if (overridden.contains(key)) continue;
    const auto [other, is_new] = key_of.emplace(VariableName(key, keeps_case), key);
    if (!is_new) {
      return absl::InvalidArgumentError(
          absl::StrCat("the keys ", text::Quoted(other->second), " and ", text::Quoted(key),
                       " both give the variable ", text::Printable(other->first), "; delete one"));
    }
  }
  text::Strings environment;
  std::size_t bytes = 0;
  for (const auto& [name, key] : key_of) {
    if (IsReserved(name) && !std::ranges::contains(allowed, name)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "the key ", text::Quoted(key), " gives the variable ", name,
          ", which decides which code runs; rename the key, or add --allow-variable ", name));
    }
    const std::string& variable = environment.emplace_back(absl::StrCat(name, "=", keys.at(key)));
    if (variable.size() > kVariableBytesMax || variable.find('\0') != std::string::npos) {
      return absl::InvalidArgumentError(absl::StrCat(
          "the value of ", text::Quoted(key),
          " has a zero byte or more than 128 KiB, so it cannot be a variable; use `stele render`"));
    }
    bytes += variable.size() + 1 + sizeof(char*);
  }
  if (bytes <= kEnvironmentBytesMax) return environment;
  return absl::InvalidArgumentError(
      "the variables have more than 1 MiB; use a longer prefix, or `stele render`");
}

}  // namespace stele::delivery
