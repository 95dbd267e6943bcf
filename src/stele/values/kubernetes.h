// Objects as kube-apiserver stores them. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/stele/values/schema.h"
#include "src/stele/values/tree.h"

namespace stele::values {

// The annotation in which kubectl keeps a copy of the whole object.
inline constexpr std::string_view kLastApplied = "kubectl.kubernetes.io/last-applied-configuration";

inline bool HasKubernetesMagic(std::string_view value) {
  return value.starts_with(std::string_view("k8s\0", 4));
}

// Fields that `schema` lacks are named by their numbers. None if the value is not in Kubernetes'
// protobuf encoding, as an encrypted one is not.
std::optional<Tree> DecodeKubernetes(std::string_view value, const Schema& schema);

// Empty unless the tree is a Kubernetes object, from protobuf or JSON.
std::string KindOf(const Tree& tree);

// Removes the fields that change as a side effect of other changes, and returns them.
std::vector<Tree> TakeBookkeeping(Tree* object);

}  // namespace stele::values
