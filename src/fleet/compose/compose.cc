#include "src/fleet/compose/compose.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/base/text/substitution.h"
#include "src/fleet/compose/build_keys.h"
#include "src/fleet/compose/build_order.h"
#include "src/fleet/compose/dependency_keys.h"
#include "src/fleet/compose/loader.h"
#include "src/fleet/compose/mount_keys.h"
#include "src/fleet/compose/service_keys.h"
#include "src/fleet/compose/shared_paths.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace compose {
namespace {

constexpr char kProjectNameVariable[] = "COMPOSE_PROJECT_NAME";

std::set<std::string> ActiveProfiles(const ComposeOptions& options, const StringMap& variables) {
  const auto variable = variables.find("COMPOSE_PROFILES");
  if (!options.profiles.empty() || variable == variables.end()) {
    return {options.profiles.begin(), options.profiles.end()};
  }
  return absl::StrSplit(variable->second, absl::ByAnyChar(", "), absl::SkipEmpty());
}

// Gathers the jobs of all documents, and checks what concerns more than one service.
class JobCollector {
 public:
  JobCollector(const std::filesystem::path& directory, std::set<std::string> profiles,
               Report& report)
      : project_{"", directory}, active_profiles_(std::move(profiles)), report_(report) {}

  void AddDocument(const Setting& document) {
    Section keys(document);
    for (const Setting& service : keys["services"].Entries()) AddService(service);
    const std::map<std::string, Definitions*> kinds = {{"volumes", &project_.volumes},
                                                       {"networks", &project_.networks},
                                                       {"secrets", &project_.secrets},
                                                       {"configs", &project_.configs}};
    for (const auto& [key, definitions] : kinds) {
      if (key == "networks" && !keys[key].is_map()) continue;
      for (const Setting& entry : keys[key].Entries()) {
        definitions->emplace(entry.node().key, entry);
      }
    }
    keys["name"].Read(project_.name);
    keys.Ignore({"version"}, "it is obsolete");
    keys.Refuse({"models"}, "remove it");
  }

  // `given_name` wins over the file's.
  std::string NameProject(const std::string& given_name) {
    return project_.name =
               ProjectNameOf(given_name.empty() ? project_.name : given_name, project_.directory);
  }

  const std::set<std::string>& all_services() const { return all_services_; }

  ComposeFile Finish(const std::string& file, const ComposeOptions& options) {
    ComposeFile result = {
        .jobs = {}, .warnings = {}, .project = project_.name, .services = all_services_};
    for (const Setting& service : services_) {
      result.jobs.push_back(ReadService(service, project_, report_));
      if (!service.At("build").present()) continue;
      if (options.builds) {
        AddBuild(service, result.jobs.back().spec.container.image, result.builds);
      } else {
        result.unbuilt[result.jobs.back().name] = service.At("image").present();
      }
    }
    ReadDependencies(services_, result.jobs);
    ResolveServiceContexts(file, result);
    OrderBuilds(result);
    NestRelativePaths(project_, result);
    ShareMounts(result.jobs);
    ReadRelativePaths(project_, result);

    for (size_t i = 0; i < services_.size(); ++i) CheckService(services_[i], result.jobs[i]);
    for (const std::string& profile : active_profiles_) {
      if (profile == "*" || known_profiles_.contains(profile)) continue;
      const std::string text = "no service has the profile " + Quoted(profile);
      // COMPOSE_PROFILES may be set for several projects.
      if (std::ranges::contains(options.profiles, profile)) {
        report_.Error({file}, text + "; correct --profile, or leave it out");
      } else {
        report_.Warn({file}, text);
      }
    }
    if (services_.empty() && known_profiles_.empty()) {
      report_.Error({file}, "has no services; list them under the top-level key `services`");
    } else if (services_.empty()) {
      report_.Error({file}, absl::StrCat("no service is active; choose a profile: ",
                                         absl::StrJoin(known_profiles_, ", ")));
    }
    return result;
  }

 private:
  void AddBuild(const Setting& service, const std::string& image,
                std::vector<ImageBuild>& builds) const {
    ImageBuild build = ReadBuild(service, project_);
    build.image = image;
    const auto other = std::ranges::find(builds, image, &ImageBuild::image);
    if (other == builds.end()) return builds.push_back(std::move(build));
    if (*other == build) return;
    service.Error(absl::StrCat("another service builds ", Quoted(image),
                               " in another way; give each its own `image`"));
  }

  void ResolveServiceContexts(const std::string& file, ComposeFile& result) {
    for (ImageBuild& build : result.builds) {
      for (const auto& [name, service] : build.service_contexts) {
        const auto other = std::ranges::find(result.jobs, JobNameOf(service), &JobRequest::name);
        if (other == result.jobs.end()) {
          report_.Error({file},
                        absl::StrCat("the build of ", Quoted(build.image), " needs the service ",
                                     Quoted(service), "; add it, or activate its profile"));
          continue;
        }
        build.flags.push_back(absl::StrCat("--build-context=", name, "=docker-image://",
                                           other->spec.container.image));
      }
    }
  }

  bool IsActive(const Setting& service) {
    Strings profiles;
    service.At("profiles").Read(profiles);
    known_profiles_.insert(profiles.begin(), profiles.end());
    return profiles.empty() || active_profiles_.contains("*") ||
           std::ranges::any_of(profiles, [this](const std::string& profile) {
             return active_profiles_.contains(profile);
           });
  }

  void AddService(const Setting& service) {
    constexpr size_t kMaxServices = 1000;
    const std::string name = JobNameOf(service.node().key);
    all_services_.insert(name);
    if (!IsActive(service)) return;
    if (services_.size() == kMaxServices) return service.Error("a file has at most 1000 services");
    if (const auto [first, is_new] = first_places_.emplace(name, service); !is_new) {
      const std::string& file = first->second.source().file;
      return service.Error(absl::StrCat(
          "job ", Quoted(name), " is already defined in line ", first->second.node().line,
          file == service.source().file ? "" : " of " + file, "; rename or join the two services"));
    }
    services_.push_back(service);
  }

  Project project_;
  const std::set<std::string> active_profiles_;
  Report& report_;
  std::vector<Setting> services_;  // the active ones
  std::set<std::string> all_services_;
  Definitions first_places_;
  std::set<std::string> known_profiles_;
};

ComposeFile ReadProject(const ComposeOptions& options, bool name_only, Report& report) {
  const std::filesystem::path directory = std::filesystem::path(options.path).parent_path();
  StringMap variables = LoadVariables(options.environment, directory, options.env_file, report);
  if (!options.project.empty()) variables[kProjectNameVariable] = options.project;
  Strings paths = {options.path};
  paths.insert(paths.end(), options.later_paths.begin(), options.later_paths.end());
  Loader loader(report);
  const std::vector<Node> documents = loader.Load(paths, directory, variables);
  if (documents.empty() && !report.status().ok()) return {};
  JobCollector collector(std::filesystem::absolute(directory / ".").lexically_normal(),
                         ActiveProfiles(options, variables), report);
  for (const Node& document : documents) collector.AddDocument(loader.View(document));
  const std::string name = collector.NameProject(variables[kProjectNameVariable]);
  if (name_only) {
    return {.jobs = {}, .warnings = {}, .project = name, .services = collector.all_services()};
  }
  return collector.Finish(options.path == "-" ? "<stdin>" : options.path, options);
}

}  // namespace
}  // namespace compose

absl::StatusOr<ComposeFile> ReadCompose(const ComposeOptions& options) {
  compose::Report report;
  ComposeFile file = compose::ReadProject(options, /*name_only=*/false, report);
  STELE_TRY(report.status());
  file.warnings = report.warnings();
  return file;
}

Strings FilesInEnvironment(const ComposeOptions& options) {
  compose::Report ignored;  // reading the project reports the same problems
  StringMap variables = compose::LoadVariables(options.environment, "", options.env_file, ignored);
  const std::string separator = variables["COMPOSE_PATH_SEPARATOR"];
  return absl::StrSplit(variables["COMPOSE_FILE"], separator.empty() ? ":" : separator,
                        absl::SkipEmpty());
}

absl::StatusOr<ComposeFile> ReadOutline(ComposeOptions options) {
  options.environment.emplace(text::kUnsetVariables, "");
  compose::Report report;
  ComposeFile file = compose::ReadProject(options, /*name_only=*/true, report);
  STELE_TRY(report.status());
  return file;
}

absl::StatusOr<std::string> ReadProjectName(const ComposeOptions& options) {
  if (!options.project.empty()) return compose::ProjectNameOf(options.project, ".");
  STELE_TRY_ASSIGN(const ComposeFile file, ReadOutline(options));
  return file.project;
}

}  // namespace stele::fleet
