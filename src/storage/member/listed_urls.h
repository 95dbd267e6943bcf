// A member's own peer URLs stand in two flags, and etcd lets one have a name where the other has an
// address: a pod knows its address, and the list of all members only their names. Ids are made of
// the list's words, so these are what the member goes by.
#pragma once

#include <string>
#include <vector>

#include "src/storage/member/founding.h"

namespace stele::server {

// The peer URLs that `members` has for `name` if they lead to the same places as `advertised`;
// else, also if a host cannot be resolved, `advertised`. Asks the system's resolver, which may
// block, but only of URLs that differ in nothing but their hosts. Any thread.
std::vector<std::string> AsListed(const std::vector<InitialMember>& members,
                                  const std::string& name, std::vector<std::string> advertised);

// If the two lists differ: a URL of either whose host does not resolve. Empty if there is none.
std::string UnresolvedUrl(const std::vector<InitialMember>& members, const std::string& name,
                          std::vector<std::string> advertised);

}  // namespace stele::server
