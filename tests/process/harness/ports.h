// Ports on the loopback interface for servers that will be started, killed and started again.
#pragma once

#include <vector>

namespace stele::process {

// `count` free ports, which no other test will get: the process reserves them until it ends. They
// lie below the range that the kernel uses for outgoing connections, so a port stays free while its
// server is down. A program that is not a test can still take one.
std::vector<int> FreePorts(int count);

}  // namespace stele::process
