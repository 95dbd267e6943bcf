// The files of `stele apply` and `stele export`.
#include <string>

#include "src/base/text/printable.h"
#include "src/raft/check.h"
#include "src/stele/config/key_file.h"
#include "src/stele/config/key_source.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::history {
namespace {

void CheckExportIsRead(const KeyFile& keys) {
  STELE_CHECK(ParseKeys(KeyFileYaml(keys), {"keys.yaml"}).value() == keys);
  STELE_CHECK(ParseKeys(KeyFileJson(keys), {"keys.json"}).value() == keys);
}

// The input is a file, and also a prefix, a name and a value of any bytes.
void Run(std::string_view input) {
  if (text::IsUtf8(input)) {
    for (const char* path : {"keys.yaml", "keys.json"}) {
      const absl::StatusOr<KeyFile> keys = ParseKeys(std::string(input), {path});
      if (keys.ok()) CheckExportIsRead(*keys);
    }
    for (const char* format : {"yaml", "json", "consul", "toml", "env", "properties", "ini",
                               "mysql", "php", "samba", "systemd", "git", "python", "dotnet"}) {
      const absl::StatusOr<KeyFile> keys = ParseKeys(std::string(input), {"keys", "/", format});
      if (keys.ok()) CheckExportIsRead(*keys);
    }
  }
  fuzz::Input parts(input);
  KeyFile keys;
  keys.prefix = parts.Take(parts.TakeByte() % 4);
  const std::string key = keys.prefix + std::string(parts.Take(parts.TakeByte() % 16));
  if (key.empty()) return;
  keys.values[key] = parts.rest();
  CheckExportIsRead(keys);
}

const fuzz::Registration kTarget("key_file", Run);

}  // namespace
}  // namespace stele::history
