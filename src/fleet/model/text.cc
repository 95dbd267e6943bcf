#include "src/fleet/model/text.h"

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace stele::fleet {
namespace {

absl::Status NotA(const std::string& text, const char* what) {
  return absl::InvalidArgumentError(absl::StrCat(Quoted(text), " is not ", what));
}

std::string Trimmed(const std::string& text) {
  return std::string(absl::StripAsciiWhitespace(text));
}

// A decimal number times `scale`, rounded up.
std::optional<int64_t> Scaled(absl::string_view number, double scale) {
  double value = 0;
  if (!absl::SimpleAtod(number, &value) || !(value >= 0 && value * scale < 1e18)) return {};
  return static_cast<int64_t>(std::ceil(value * scale - 1e-6));
}

struct PortRange {
  int64_t first = 0;
  int64_t count = 0;
};

std::optional<PortRange> RangeOfPorts(const std::string& text) {
  const Strings ends = absl::StrSplit(text, absl::MaxSplits('-', 1));
  int64_t first = 0;
  int64_t last = 0;
  if (!absl::SimpleAtoi(ends.front(), &first) || !absl::SimpleAtoi(ends.back(), &last) ||
      first < 0 || last < first || last > 65535) {
    return {};
  }
  return PortRange{first, last - first + 1};
}

}  // namespace

std::string WithoutTrailingSlash(const std::string& path) {
  std::string normal = std::filesystem::path(path).lexically_normal().string();
  if (normal.size() > 1 && normal.back() == '/') normal.pop_back();
  return normal;
}

bool IsAmong(const std::string& word, const Strings& words) {
  return std::ranges::contains(words, word);
}

absl::StatusOr<int64_t> ParseMemory(const std::string& text) {
  const std::string lower = absl::AsciiStrToLower(Trimmed(text));
  absl::string_view number = absl::StripSuffix(absl::StripSuffix(lower, "b"), "i");
  const size_t unit = number.empty() ? std::string::npos : std::string("kmgt").find(number.back());
  double scale = 1;
  if (unit != std::string::npos) {
    number.remove_suffix(1);
    scale = std::pow(1024.0, static_cast<double>(unit + 1));
  }
  if (const std::optional<int64_t> bytes = Scaled(number, scale)) return *bytes;
  return NotA(text, "an amount of memory such as 64m or 1.5g");
}

std::string MemoryText(int64_t bytes) {
  const double mebibytes = static_cast<double>(bytes) / (1 << 20);
  if (mebibytes < 1024) return absl::StrFormat("%.0fMiB", mebibytes);
  return absl::StrFormat("%.1fGiB", mebibytes / 1024);
}

absl::StatusOr<int64_t> ParseCpus(const std::string& text) {
  if (const std::optional<int64_t> millis = Scaled(text, 1000)) return *millis;
  return NotA(text, "a number of CPUs such as 0.5 or 2");
}

std::string CpusText(int64_t millis) { return absl::StrCat(static_cast<double>(millis) / 1000); }

absl::StatusOr<std::vector<Port>> ParsePorts(const std::string& text) {
  constexpr int64_t kMaxRange = 1000;
  const Strings halves = absl::StrSplit(Trimmed(text), absl::MaxSplits('/', 1));
  std::string rest = halves[0];
  const auto take_last = [&rest] {
    const size_t colon = rest.rfind(':');
    std::string last = rest.substr(colon + 1);  // all of it if there is no colon
    rest.resize(colon == std::string::npos ? 0 : colon);
    return last;
  };
  const std::optional<PortRange> inside = RangeOfPorts(take_last());
  const std::string published = take_last();
  const std::optional<PortRange> outside = RangeOfPorts(published.empty() ? "0" : published);
  if (!inside || !outside) return NotA(text, "a port such as 8000, 8080:8000 or 53:53/udp");
  if (outside->first != 0 && outside->count != inside->count) {
    return NotA(text, "usable: give as many host ports as container ports, or none");
  }
  if (inside->count > kMaxRange) return NotA(text, "usable: a range has at most 1000 ports");
  const std::string address(absl::StripSuffix(absl::StripPrefix(rest, "["), "]"));
  std::vector<Port> ports;
  for (int64_t i = 0; i < inside->count; ++i) {
    ports.push_back({inside->first + i, outside->first == 0 ? 0 : outside->first + i,
                     halves.size() == 1 ? "tcp" : absl::AsciiStrToLower(halves[1]),
                     address == "0.0.0.0" ? "" : address});
  }
  return ports;
}

absl::StatusOr<Mount> ParseMount(const std::string& text) {
  const Strings parts = absl::StrSplit(Trimmed(text), ':');
  const std::string mode = parts.size() == 3 ? parts[2] : "rw";
  if (parts.size() < 2 || parts.size() > 3 || (mode != "ro" && mode != "rw")) {
    return NotA(text, "a mount such as /host/path:/target, volume:/target or volume:/target:ro");
  }
  if (parts[0].starts_with('.') || parts[0].starts_with('~')) {
    return NotA(text, "usable: the job runs on other hosts, so give an absolute path");
  }
  return Mount{parts[0].starts_with('/') ? Mount::Type::kBind : Mount::Type::kVolume,
               WithoutTrailingSlash(parts[0]), WithoutTrailingSlash(parts[1]), mode == "ro"};
}

std::string AttributeNamed(const std::string& name) {
  if (name == "node.hostname" || name == "node.id" || name == "host") return "host";
  if (name == "node.platform.os" || name == "os") return "os";
  if (name == "node.platform.arch" || name == "arch") return "arch";
  absl::string_view label = name;
  for (const char* prefix : {"node.labels.", "engine.labels.", "label.", "node."}) {
    if (absl::ConsumePrefix(&label, prefix)) break;
  }
  return absl::StrCat("label.", label);
}

absl::StatusOr<Constraint> ParseConstraint(const std::string& text) {
  const size_t equals = text.find('=');
  const bool found = equals != std::string::npos && equals > 0;
  const bool negated = found && text[equals - 1] == '!';
  const std::string name = found ? Trimmed(text.substr(0, negated ? equals - 1 : equals)) : "";
  if (name.empty()) return NotA(text, "a constraint such as zone==a or node.hostname!=h1");
  const std::string value(absl::StripPrefix(absl::string_view(text).substr(equals + 1), "="));
  return Constraint{AttributeNamed(name), Trimmed(value), negated};
}

}  // namespace stele::fleet
