// Describes a TLS alert from the other side with the words that scripts know from etcd.
#pragma once

#include <string>

namespace stele::server {

// "remote error: tls: bad certificate (unknown ca)", if the oldest error in OpenSSL's queue is a
// received alert; otherwise empty. The queue is unchanged.
std::string ReceivedAlertText();

}  // namespace stele::server
