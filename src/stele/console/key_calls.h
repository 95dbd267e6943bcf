// The calls that read the current keys. A list ends when its "next_page" is empty.
#pragma once

#include <string>

#include "src/stele/console/wire.h"

namespace stele::console {

// {key} -> {revision}, which is null if the user may not read that key.
Answer ReadRevision(const client::Caller& caller, Fields& fields);

// {prefix, page} -> {entries: [{key, is_folder, count, has_more_keys, mod_revision}], next_page}
Answer ReadFolder(const client::Caller& caller, Fields& fields);

// {key, revision, shows_secrets} -> {exists, value, size, is_masked, kind, yaml, indented, version,
// create_revision, mod_revision, lease}. If "is_masked" is set, "value" is not what is stored.
// "yaml" is a decoded Kubernetes object, and "indented" is JSON as the editor shows it. "is_yaml"
// says that the value passes CheckYamlMap.
Answer ReadKey(const client::Caller& caller, Fields& fields);

// InvalidArgument names the line. Pure.
absl::Status CheckYamlMap(const std::string& value);

}  // namespace stele::console
