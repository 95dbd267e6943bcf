#include "src/fleet/compose/loader.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/compose/merge.h"
#include "src/fleet/compose/variables.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

constexpr size_t kMaxFiles = 100;
constexpr size_t kMaxExtensions = 32;
constexpr size_t kMaxCopiedBytes = 32 << 20;

void SetSource(Node& node, uint16_t source) {
  node.source = source;
  for (Node& child : node.children) SetSource(child, source);
}

void DropResets(Node& node) {
  std::erase_if(node.children, [](const Node& child) {
    return child.overrides && child.kind == Node::Kind::kNull;
  });
  for (Node& child : node.children) DropResets(child);
}

Node* FindService(std::vector<Node>& documents, const std::string& name) {
  for (Node& document : documents) {
    Node* const services = FindKey(document, "services");
    if (Node* const service = services == nullptr ? nullptr : FindKey(*services, name)) {
      return service;
    }
  }
  return nullptr;
}

Node TakeKey(Node& map, const std::string& key) {
  Node* const found = FindKey(map, key);
  if (found == nullptr) return {};
  Node taken = *found;
  std::erase_if(map.children, [&key](const Node& child) { return child.key == key; });
  return taken;
}

}  // namespace

StringMap LoadVariables(const StringMap& environment, const std::filesystem::path& directory,
                        const std::string& path, Report& report) {
  StringMap variables = environment;
  const std::string file = path.empty() ? (directory / ".env").string() : path;
  std::error_code error;
  // Python's virtual environments are often in a directory of this name.
  if (path.empty() && std::filesystem::is_directory(file, error)) return variables;
  const absl::StatusOr<std::string> text = ReadTextFile(file);
  if (text.ok()) {
    StringMap values;
    ParseEnvFile(*text, file, EnvFormat::kCompose, environment, values, report);
    variables.merge(values);
  } else if (!path.empty() || !absl::IsNotFound(text.status())) {
    report.Error({file}, std::string(text.status().message()));
  }
  return variables;
}

std::vector<Node> Loader::Parse(const std::string& path, const std::filesystem::path& directory,
                                const StringMap& variables) {
  const std::string file = path == "-" ? "<stdin>" : path;
  absl::StatusOr<std::string> text = absl::InvalidArgumentError("a project has at most 100 files");
  if (sources_.size() < kMaxFiles) text = ReadTextFile(path);
  if (!text.ok()) {
    report_.Error({file}, std::string(text.status().message()));
    return {};
  }
  Source source = {file, directory, variables};
  // The variable stands for the project's name, which the same file may give.
  constexpr char kProjectVariable[] = "COMPOSE_PROJECT_NAME";
  if (!variables.contains(kProjectVariable) && text->find(kProjectVariable) != std::string::npos) {
    Report unused;
    std::string name = ProjectNameOf("", directory);
    for (Node& document : ParseYaml(*text, file, variables, unused).value_or(std::vector<Node>())) {
      if (const Node* given = FindKey(document, "name")) {
        name = ProjectNameOf(given->text, directory);
      }
    }
    source.variables[kProjectVariable] = name;
  }
  std::vector<Node> documents =
      ParseYaml(*text, file, source.variables, report_).value_or(std::vector<Node>());
  for (Node& document : documents) SetSource(document, static_cast<uint16_t>(sources_.size()));
  sources_.push_back(std::move(source));
  return documents;
}

bool Loader::Charge(const Node& copied, const Setting& where) {
  copied_bytes_ += TreeBytes(copied);
  if (copied_bytes_ > kMaxCopiedBytes) where.Error("the project is too large with this expanded");
  return copied_bytes_ <= kMaxCopiedBytes;
}

// Moves no service, so pointers to them stay valid.
void Loader::Extend(Node& service, std::vector<Node>& documents, std::vector<const Node*> chain) {
  const Node reference = TakeKey(service, "extends");
  const Setting extends = View(reference, absl::StrCat("services.", service.key, ".extends"));
  if (!extends.present()) return;
  std::string name = reference.text;
  std::string file;
  if (extends.is_map()) {
    Section keys(extends);
    keys["service"].Read(name);
    keys["file"].Read(file);
  }
  std::vector<Node>* home = &documents;
  if (!file.empty()) {
    const std::filesystem::path path = (extends.source().directory / file).lexically_normal();
    if (!extended_.contains(path)) {
      extended_[path] = Parse(path, path.parent_path(), extends.source().variables);
    }
    home = &extended_[path];
  }
  Node* const base = FindService(*home, name);
  if (base == nullptr) return extends.Error(absl::StrCat("there is no service ", Quoted(name)));
  chain.push_back(&service);
  if (chain.size() > kMaxExtensions || std::ranges::contains(chain, base)) {
    return extends.Error("the services extend each other in a circle, or more than 32 deep");
  }
  Extend(*base, *home, std::move(chain));
  if (!Charge(*base, extends)) return;
  Node merged = *base;
  merged.key = service.key;
  merged.line = service.line;
  merged.source = service.source;
  MergeInto(merged, std::move(service));
  service = std::move(merged);
}

void Loader::Include(const Setting& item, std::vector<Node>& included) {
  const Source& parent = item.source();
  Strings paths;
  Strings env_files;
  std::string given_directory;
  if (item.is_map()) {
    Section keys(item);
    keys["path"].Read(paths);
    keys["env_file"].Read(env_files);
    keys["project_directory"].Read(given_directory);
  } else {
    item.Read(paths);
  }
  if (paths.empty()) return item.Error("needs the path of a file");
  for (std::string& path : paths) {
    path = (parent.directory / (path == "-" ? "./-" : path)).string();
    if (std::ranges::contains(open_, std::filesystem::absolute(path).lexically_normal().string())) {
      return item.Error("the files include each other in a circle");
    }
  }
  const std::filesystem::path directory = given_directory.empty()
                                              ? std::filesystem::path(paths[0]).parent_path()
                                              : parent.directory / given_directory;
  StringMap variables = parent.variables;
  if (env_files.empty()) variables = LoadVariables(variables, directory, "", report_);
  std::ranges::reverse(env_files);  // what is loaded first wins
  for (const std::string& file : env_files) {
    variables = LoadVariables(variables, directory, parent.directory / file, report_);
  }
  for (Node& document : Load(paths, directory, variables)) {
    TakeKey(document, "name");
    if (Charge(document, item)) included.push_back(std::move(document));
  }
}

std::vector<Node> Loader::Load(const Strings& paths, const std::filesystem::path& directory,
                               const StringMap& variables) {
  std::vector<Node> result;
  std::vector<Node> included;
  for (const std::string& path : paths) {
    std::vector<Node> documents = Parse(path, directory, variables);
    open_.push_back(
        std::filesystem::absolute("." / std::filesystem::path(path)).lexically_normal());
    for (Node& document : documents) {
      const Node references = TakeKey(document, "include");
      for (const Setting& item : View(references, "include").Items()) Include(item, included);
      Node* const services = FindKey(document, "services");
      if (services == nullptr || services->kind != Node::Kind::kMap) continue;
      for (Node& service : services->children) Extend(service, documents, {});
    }
    open_.pop_back();
    for (Node& document : documents) {
      // The documents of a single file add services, and never merge them.
      if (result.empty() || paths.size() == 1) {
        result.push_back(std::move(document));
      } else {
        MergeInto(result.front(), std::move(document));
      }
    }
  }
  for (Node& document : result) DropResets(document);
  std::ranges::move(included, std::back_inserter(result));
  return result;
}

}  // namespace stele::fleet::compose
