// The YAML files of kubeadm, read and written without a change of meaning. Comments are lost. Pure.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "src/stele/values/tree.h"

namespace stele::kubeadm {

using values::Tree;
using Path = std::initializer_list<std::string_view>;

// The text must have one document, which is a map.
absl::StatusOr<Tree> ParseDocument(const std::string& text);
// In kubeadm's layout.
std::string DocumentText(const Tree& document);

// Null or empty if a field is missing.
const Tree* FieldAt(const Tree& tree, Path path);
std::string TextAt(const Tree& tree, Path path);
// Adds the maps that are missing.
Tree& MakeField(Tree& tree, Path path);
void SetText(Tree& scalar, const std::string& text);
void RemoveField(Tree& map, std::string_view name);

// The value of `--name=value` or `--name value` among the words. The last one counts. A flag that
// is followed by another, or by nothing, is a switch, and has the value "true".
std::optional<std::string> FlagAmong(const std::vector<std::string>& words,
                                     const std::string& name);

// A static Pod. Its first container is the one that counts.
class Manifest {
 public:
  static absl::StatusOr<Manifest> Parse(const std::string& text);
  std::string Text() const { return DocumentText(pod_); }

  // Empty if the flag is not given.
  std::string Flag(const std::string& name) const;
  void SetFlag(const std::string& name, const std::string& value);
  bool HasVariable(const std::string& name) const;

  std::string image() const { return TextAt(container(), {"image"}); }
  std::string Annotation(std::string_view name) const {
    return TextAt(pod_, {"metadata", "annotations", name});
  }
  // Where a path in the container is on the node. None unless a hostPath volume has it.
  std::optional<std::string> HostPath(const std::string& path) const;

  Tree& pod() { return pod_; }
  Tree& container() { return MakeField(pod_, {"spec", "containers"}).children[0]; }
  const Tree& container() const { return FieldAt(pod_, {"spec", "containers"})->children[0]; }

 private:
  explicit Manifest(Tree pod) : pod_(std::move(pod)) {}

  Tree pod_;
};

}  // namespace stele::kubeadm
