// The calls that find keys by a text.
#pragma once

#include "src/stele/console/wire.h"

namespace stele::console {

// {prefix, text, in_values, page} -> {keys, scanned, next_page}. It searches what the user may read
// of the prefix, as it is stored and as it is displayed, and ignores case. One call reads a bounded
// number of keys, so a page that is not the last may have no matches.
Answer SearchKeys(const client::Caller& caller, Fields& fields);

// {prefix, text} -> {keys}: the keys that the text names exactly, with or without the prefix or a
// leading slash. It scans nothing, and leaves out keys that the user may not read.
Answer LookUpKey(const client::Caller& caller, Fields& fields);

}  // namespace stele::console
