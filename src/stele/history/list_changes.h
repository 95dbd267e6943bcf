// Which stored keys of a list go when a file gives the list anew, without --prune. Items have no
// identity but their position, so what is left of one item would become part of another. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/stele/history/key_diff.h"
#include "src/stele/history/key_source.h"

namespace stele::history {

// Whether the key is a numbered item of one of the source's lists, or lies below one.
bool IsInList(const KeySource& source, const std::string& key);

// The same for a folder in which the source has an item 0. An export or a directory cannot say
// whether that is a list, or has numbered keys that others write.
bool MayBeInList(const KeySource& source, const std::string& key);

// The source's key for the same name as a stored key that it lacks, if that name has changed
// between one value and several: `a/0` for `a`, or `a` for `a/0`. Only implied lists change by
// accident.
std::optional<std::string> ReshapedKey(const KeySource& source, const std::string& stored);

// `changes` delete all keys in lists that the source lacks. Keeps the deletes
// in a list that gets shorter and in an item that changes. Removes the others, such as that of a
// password which was put beside an item, and returns their keys.
std::vector<std::string> SpareAddedFields(const KeySource& source,
                                          std::vector<client::KeyChange>* changes);

}  // namespace stele::history
