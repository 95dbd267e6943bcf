// Reads text as etcd's YAML 1.1 parser does, where yaml-cpp differs or leaves it to the caller.
#pragma once

#include <optional>
#include <string>

namespace stele::server {

// Replaces every YAML 1.1 line break (CR, CR LF, NEL, LS, PS) with LF. yaml-cpp does not end a
// comment at a lone CR. UTF-16 is recognized by its byte order mark.
std::string WithUnixLineBreaks(const std::string& text);

// "true" or "false" for yes, no, on, off, y and n in any letter case; other text is unchanged.
std::string YamlBool(const std::string& text);

// The decimal form of an integer in any YAML spelling: 1_000, +5, 0x10, 010, 100.0, 8.5e+09.
// nullopt for other text, including numbers with a fraction.
std::optional<std::string> YamlInteger(const std::string& text);

}  // namespace stele::server
