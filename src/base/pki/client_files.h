// A directory with all that a client needs.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace stele::pki {

struct ClientFiles {
  std::string directory;

  std::string ca() const { return directory + "/ca.crt"; }
  std::string certificate() const { return directory + "/client.crt"; }
  std::string key() const { return directory + "/client.key"; }
  // For ReadKeyPair and WriteKeyPair.
  std::string stem() const { return directory + "/client"; }
  // Shell commands that set the variables of stele and etcdctl.
  std::string environment() const { return directory + "/env"; }

  // The members' client URLs as last written; empty if they are unknown.
  std::vector<std::string> ReadEndpoints() const;
  absl::Status WriteEndpoints(const std::vector<std::string>& urls) const;
};

// Quoted for a POSIX shell, if it needs that.
std::string ShellWord(const std::string& text);

}  // namespace stele::pki
