// Items of a list have no identity but their position, so without --prune, what is left of one item
// would become part of another. This finds such keys, for which `apply` refuses the file. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/stele/config/key_diff.h"
#include "src/stele/config/key_file.h"

namespace stele::history {

// For a stored key that the file lacks: whether it is in a list that the file gives anew, or is the
// single value in whose place the file has a list. A list is a folder with an item 0.
bool IsInListOf(const KeyFile& file, const std::string& key);

// `changes` are those of the file, with a delete for each key of IsInListOf. Returns the first of
// these keys that cannot stay. One in an item that is otherwise unchanged can.
std::optional<std::string> FindLeftoverOfList(const KeyFile& file,
                                              const std::vector<client::KeyChange>& changes);

}  // namespace stele::history
