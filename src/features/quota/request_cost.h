// What a request costs in terms of rate limits. Pure.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "google/protobuf/message.h"

namespace stele::server {

// Deletes, compactions and lease renewals cost nothing, so that no limit ever refuses them.
struct RequestCost {
  struct Put {
    std::string_view key;
    std::size_t bytes = 0;
  };

  bool is_write = false;  // a put, a lease grant, or a transaction that may put
  bool is_read = false;
  // Of both branches of a transaction. The views are into the request.
  std::vector<Put> puts;
  std::vector<std::string_view> read_keys;
};

RequestCost CostOfRequest(const google::protobuf::Message& request);

}  // namespace stele::server
