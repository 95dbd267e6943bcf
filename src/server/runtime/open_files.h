// How many files and sockets this process may have open, and who gets how many of them: when
// clients use them up, the store must still be able to open its files.
#pragma once

#include <cstddef>
#include <cstdint>

namespace stele::server {

// Raises the limit as far as this process may, as programs in Go do.
void RaiseOpenFileLimit();
std::size_t OpenFileLimit();

// For the tables of the store.
int StoreFiles(std::size_t open_files);

struct ConnectionShares {
  std::size_t clients = 0;  // of the port that all of them use
  std::size_t others = 0;   // of each other port
};
// `wanted`: of the clients' port.
ConnectionShares ShareConnections(std::uint64_t wanted, std::size_t open_files);

}  // namespace stele::server
