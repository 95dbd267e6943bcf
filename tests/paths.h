// Where the checkout and the built programs are. Only paths.cc is compiled with them, so that
// ccache can share all other objects between checkouts.
#pragma once

#include <string>
#include <string_view>

namespace stele {

// `rest` is empty or begins with a slash.
std::string SourcePath(std::string_view rest = "");
std::string ProgramPath(std::string_view name);

}  // namespace stele
