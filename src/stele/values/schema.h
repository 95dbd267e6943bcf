// The protobuf types of Kubernetes' kinds.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace google::protobuf {
class Message;
}

namespace stele::values {

// Thread-safe.
class Schema {
 public:
  // The types that the program was built with, which may be none.
  static std::shared_ptr<const Schema> BuiltIn();
  // `descriptors` is a FileDescriptorSet with all its imports.
  static absl::StatusOr<std::shared_ptr<const Schema>> Parse(std::string_view descriptors);

  Schema(const Schema&) = delete;
  Schema& operator=(const Schema&) = delete;
  ~Schema();

  // An empty message for a kind such as ("apps/v1", "Deployment"). Null if the kind is unknown.
  std::unique_ptr<google::protobuf::Message> New(const std::string& api_version,
                                                 const std::string& kind) const;
  // A message that has only `metadata`, which every stored kind begins with. May be null.
  std::unique_ptr<google::protobuf::Message> NewPartial() const;

 private:
  struct Types;

  Schema();

  const std::unique_ptr<Types> types_;
};

}  // namespace stele::values
