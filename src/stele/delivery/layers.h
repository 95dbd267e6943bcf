// How the keys of several prefixes combine.
#pragma once

#include "src/text/words.h"

namespace stele::delivery {

// A name in `upper` replaces the same name in `lower`. A list, which is a folder whose entries are
// all numbers and include 0, counts as one value.
text::StringMap Overlay(text::StringMap lower, text::StringMap upper);

}  // namespace stele::delivery
