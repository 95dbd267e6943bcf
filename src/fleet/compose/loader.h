// Reads Compose files into trees in which `include`, `extends` and later files are resolved.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "src/fleet/compose/setting.h"

namespace stele::fleet::compose {

// The caller's environment over the variables of an env file. An empty `path` means `.env` in
// `directory`, if there is one.
StringMap LoadVariables(const StringMap& environment, const std::filesystem::path& directory,
                        const std::string& path, Report& report);

class Loader {
 public:
  explicit Loader(Report& report) : report_(report) {}

  // Each file is laid over those before it. Returns their documents, and those that they include.
  std::vector<Node> Load(const Strings& paths, const std::filesystem::path& directory,
                         const StringMap& variables);

  // The setting points to `node` and to the loader.
  Setting View(const Node& node, const std::string& path = "") const {
    return {node, path, sources_, report_};
  }

 private:
  std::vector<Node> Parse(const std::string& path, const std::filesystem::path& directory,
                          const StringMap& variables);
  // `chain` has the services that extend this one.
  void Extend(Node& service, std::vector<Node>& documents, std::vector<const Node*> chain);
  void Include(const Setting& item, std::vector<Node>& included);
  // Counts what references copy, so that a small file cannot fill the memory.
  bool Charge(const Node& copied, const Setting& where);

  Report& report_;
  Sources sources_;
  Strings open_;                                       // the files that are being included
  std::map<std::string, std::vector<Node>> extended_;  // by path
  size_t copied_bytes_ = 0;
};

}  // namespace stele::fleet::compose
