// Changes of keys as a unified diff that is safe to print. Pure.
#pragma once

#include <string>
#include <string_view>

#include "src/stele/config/key_diff.h"
#include "src/stele/values/view.h"

namespace stele::history {

// Whether all of it is printable UTF-8, common spaces, tabs and line feeds.
bool IsPlainText(std::string_view bytes);

// What the two sides are called in the headings, such as "revision 7".
struct DiffLabels {
  std::string before;
  std::string after;
};

// The headings and hunks for one key. Control characters are escaped, and values that are not text
// and are not decoded are shown as a hex dump.
std::string UnifiedDiff(const client::KeyChange& change, const DiffLabels& labels,
                        const values::ViewOptions& options = {});

}  // namespace stele::history
