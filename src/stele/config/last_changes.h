// Who has last changed some keys, for a plan that would take those changes back.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "src/command/stele_calls.h"

namespace stele::history {

// The newest change of each of `keys` in the revisions from `first` to `last`. The keys must be in
// `range`. One is left out if the server cannot tell, as with etcd or behind a compaction. It takes
// at most one call for each key and one more, however long the history is.
std::map<std::string, stelepb::Change> LastChanges(const client::Caller& caller,
                                                   const client::KeyRange& range,
                                                   std::set<std::string> keys, std::int64_t first,
                                                   std::int64_t last);

// "revision 7 (TIME, user alice): message", as far as these are known.
std::string RevisionText(std::int64_t revision, const stelepb::Change& change);

}  // namespace stele::history
