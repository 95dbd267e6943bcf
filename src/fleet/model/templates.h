// The placeholders of Docker Swarm, such as `{{.Task.Slot}}`. Pure.
#pragma once

#include <string>

#include "src/fleet/model/host.h"

namespace stele::fleet {

// Everything else stays as it is, including other text in double braces.
std::string FillTemplates(const std::string& text, const Assignment& assignment);

bool HasTemplates(const std::string& text);

}  // namespace stele::fleet
