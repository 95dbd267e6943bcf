#include "src/fleet/compose/build_keys.h"

#include "absl/strings/str_cat.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

bool IsRemoteContext(const std::string& context) {
  return context.find("://") != std::string::npos || context.starts_with("git@");
}

std::string ContextAt(const Setting& setting, const std::string& context) {
  if (IsRemoteContext(context)) return context;
  const std::filesystem::path path = setting.PathTo(context);
  if (std::error_code ignored; !std::filesystem::is_directory(path, ignored)) {
    setting.Error(absl::StrCat(Quoted(path.string()), " is not a directory"));
  }
  return path;
}

// A name without a value takes the caller's variable.
void AddPairs(const char* flag, const Setting& setting, Strings& flags) {
  const StringMap& variables = setting.source().variables;
  for (const auto& [name, value] : setting.Pairs()) {
    if (!value && !variables.contains(name)) continue;
    flags.push_back(absl::StrCat(flag, "=", name, "=", value ? *value : variables.at(name)));
  }
}

void AddEach(const char* flag, const Setting& setting, Strings& flags) {
  Strings values;
  setting.Read(values);
  for (const std::string& value : values) flags.push_back(absl::StrCat(flag, "=", value));
}

void AddBuildSecrets(const Setting& setting, const Project& project, ImageBuild& build) {
  const StringMap& variables = setting.source().variables;
  for (const Setting& item : setting.Items()) {
    std::string source;
    (item.is_map() ? item.At("source") : item).Read(source);
    std::string id = source;
    if (item.is_map()) item.At("target").Read(id);
    const auto secret = project.secrets.find(source);
    if (secret == project.secrets.end()) {
      item.Error(Quoted(source) + " is not under the top-level key `secrets`");
    } else if (const Setting file = secret->second.At("file"); file.present()) {
      build.flags.push_back(absl::StrCat("--secret=id=", id,
                                         ",src=", file.PathTo(file.Text().value_or("")).string()));
    } else if (const std::string name = secret->second.At("environment").Text().value_or("");
               variables.contains(name)) {
      // The value may be from a file of variables, which the builder does not read.
      build.flags.push_back(absl::StrCat("--secret=id=", id, ",env=", name));
      build.variables.push_back(absl::StrCat(name, "=", variables.at(name)));
    } else {
      item.Error(name.empty() ? "the secret of a build needs `file` or `environment`"
                              : absl::StrCat("variable ", Quoted(name), " is not set"));
    }
  }
}

void ReadFurtherContexts(const Setting& setting, ImageBuild& build) {
  constexpr std::string_view kService = "service:";
  for (const auto& [name, context] : setting.Pairs()) {
    if (context && context->starts_with(kService)) {
      build.service_contexts[name] = context->substr(kService.size());
    } else {
      build.flags.push_back(
          absl::StrCat("--build-context=", name, "=", ContextAt(setting, context.value_or(""))));
    }
  }
}

void ReadBuildFlags(Section& keys, Strings& flags) {
  AddPairs("--build-arg", keys["args"], flags);
  AddPairs("--label", keys["labels"], flags);
  AddEach("--target", keys["target"], flags);
  AddEach("--network", keys["network"], flags);
  AddEach("--ssh", keys["ssh"], flags);
  AddEach("--shm-size", keys["shm_size"], flags);
  for (const auto& [key, flag] : StringMap{{"no_cache", "--no-cache"}, {"pull", "--pull"}}) {
    bool is_on = false;
    keys[key].Read(is_on);
    if (is_on) flags.push_back(flag);
  }
  keys.Ignore({"tags", "cache_from", "cache_to", "provenance", "sbom"},
              "it does not change the image");
  keys.Refuse({"entitlements", "extra_hosts", "isolation", "privileged", "ulimits"},
              "build the image yourself, and send it with `stele fleet push`");
}

}  // namespace

ImageBuild ReadBuild(const Setting& service, const Project& project) {
  const Setting setting = service.At("build");
  ImageBuild build;
  std::string context = ".";
  Strings platforms;
  service.At("platform").Read(platforms);
  if (setting.is_map()) {
    Section keys(setting);
    keys["context"].Read(context);
    keys["dockerfile"].Read(build.dockerfile);
    keys["dockerfile_inline"].Read(build.dockerfile_text);
    if (const Setting listed = keys["platforms"]; platforms.empty()) listed.Read(platforms);
    if (platforms.size() > 1) {
      keys["platforms"].Error("an image is built for one; choose it with the service's `platform`");
    }
    ReadBuildFlags(keys, build.flags);
    ReadFurtherContexts(keys["additional_contexts"], build);
    AddBuildSecrets(keys["secrets"], project, build);
  } else {
    setting.Read(context);
  }
  if (!platforms.empty()) build.flags.push_back("--platform=" + platforms.front());
  build.context =
      ContextAt(setting.At("context").present() ? setting.At("context") : setting, context);
  if (!build.dockerfile.empty() && !IsRemoteContext(context)) {
    build.dockerfile = std::filesystem::path(build.context) / build.dockerfile;
  }
  return build;
}

}  // namespace stele::fleet::compose
