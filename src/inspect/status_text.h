// The output of `stele status`. Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "src/inspect/survey.h"
#include "src/inspect/verdict.h"

namespace stele::inspect {

std::string StatusText(const Survey& survey, const Verdict& verdict);
// IDs are in hexadecimal. A member has only the figures that it has reported.
nlohmann::json StatusJson(const Survey& survey, const Verdict& verdict);

}  // namespace stele::inspect
