// What embed_descriptors.cmake compiles into the program.
#pragma once

#include <string_view>

namespace stele::values {

// A FileDescriptorSet of Kubernetes' API. Empty if the build did not have its sources.
std::string_view BuiltInDescriptors();

}  // namespace stele::values
