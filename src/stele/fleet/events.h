// What a change of one of the fleet's records means to an operator. Pure.
#pragma once

#include <optional>
#include <string>

namespace stele::fleet {

struct Event {
  std::string kind;  // `project`, `job`, `instance`, `host` or `volume`
  std::string name;
  std::string text;
  std::string job = {};  // if it concerns one
};

// None if the change is of no interest. `before` is none if the key was created or its former value
// is unknown, and `after` if it was deleted.
std::optional<Event> EventOf(const std::string& key, const std::optional<std::string>& before,
                             const std::optional<std::string>& after);

}  // namespace stele::fleet
