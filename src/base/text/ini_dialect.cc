#include "src/base/text/ini_dialect.h"

#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/text/strings.h"

namespace stele::text {
namespace {

// Sections such as [client], [global] and [core] prove nothing, because many programs have them.
constexpr std::array kIniDialects = {
    IniDialect{.program = "MySQL",
               .paths = "*.cnf|*/my.ini",
               .lines = "mysqld/*|mysqld_safe/*|mysqldump/*|mariadbd/*|client-server/*",
               .bare_value = "",
               .syntax = "#\\"},
    IniDialect{.program = "PHP",
               .paths = "*/php.ini*|*/php/*/conf.d/*|*/.user.ini",
               .lines = "PHP/*|/extension[ =]*|/zend_extension[ =]*",
               .syntax = ";\"'$|&^~!()"},
    IniDialect{.program = "Samba",
               .paths = "*/smb.conf*",
               .lines = "global/workgroup[ =]*|global/server role[ =]*|global/idmap config *",
               .joint = "",
               .collapses_blanks = true,
               .has_colons_in_names = true},
    IniDialect{.program = "systemd",
               .paths = "*.service|*.socket|*.timer|*.mount|*.automount|*.path|*.slice|*.swap|"
                        "*.target|*.network|*.netdev|*.link|*.service.d/*|*/systemd/*.conf",
               .lines = "Service/ExecStart*|Unit/After=*|Install/WantedBy=*",
               .joint = " ",
               .skips_comments_when_joining = true},
    IniDialect{.program = "git",
               .paths = "*gitconfig|*/.gitmodules|*git/config",
               .lines = "core/repositoryformatversion *|remote \"*\"/url *",
               .joint = "",
               .bare_value = "true",
               .syntax = "#;\"\\"},
    IniDialect{
        .program = ".NET", .paths = "*/appsettings*.ini", .lines = "", .has_colons_in_names = true},
    IniDialect{.program = "npm",
               .paths = "*npmrc",
               .lines = "",
               .syntax = "#;$",
               .has_colons_in_names = true},
};

const IniDialect* MatchingDialect(absl::string_view IniDialect::*patterns,
                                  const std::string& subject) {
  for (const IniDialect& dialect : kIniDialects) {
    const Strings each = absl::StrSplit(dialect.*patterns, '|', absl::SkipEmpty());
    const auto matches = [&subject](const std::string& pattern) {
      return fnmatch(pattern.c_str(), subject.c_str(), 0) == 0;
    };
    if (std::ranges::any_of(each, matches)) return &dialect;
  }
  return nullptr;
}

}  // namespace

const IniDialect* IniDialectOf(absl::string_view text, absl::string_view path) {
  // These bound the time that a large file takes.
  constexpr int kSettingsExamined = 1000;
  constexpr std::size_t kBytesExamined = 256;
  const IniDialect* dialect = MatchingDialect(&IniDialect::paths, absl::StrCat("/", path));
  absl::string_view section;
  int settings = 0;
  for (const absl::string_view whole : absl::StrSplit(text, '\n')) {
    if (dialect != nullptr || settings == kSettingsExamined) break;
    const absl::string_view line = absl::StripAsciiWhitespace(whole).substr(0, kBytesExamined);
    if (line.empty() || line[0] == ';' || line[0] == '#') continue;
    if (line[0] == '[') {
      section = line.substr(1, line.find(']') - 1);
    } else {
      dialect = MatchingDialect(&IniDialect::lines, absl::StrCat(section, "/", line));
      ++settings;
    }
  }
  return dialect;
}

}  // namespace stele::text
