// The calls that read the current keys. A list ends when its "next_page" is empty.
#pragma once

#include "src/stele/console/wire.h"

namespace stele::console {

// {key} -> {revision}. The key is any that the user may read.
Answer ReadRevision(const client::Caller& caller, Fields& fields);

// {prefix, page} -> {entries: [{key, is_folder, count, has_more_keys, mod_revision}], next_page}
Answer ReadFolder(const client::Caller& caller, Fields& fields);

// {prefix, text, in_values, page} -> {keys, scanned, next_page}. Ignores the case of ASCII letters.
// One call reads a bounded number of keys, so a page that is not the last may have no matches.
Answer SearchKeys(const client::Caller& caller, Fields& fields);

// {prefix, text} -> {keys}: the keys that the text names exactly, with or without the prefix or a
// leading slash. It scans nothing, and leaves out keys that the user may not read.
Answer LookUpKey(const client::Caller& caller, Fields& fields);

// {key, revision, shows_secrets} -> {exists, value, size, is_masked, kind, yaml, indented, version,
// create_revision, mod_revision, lease}. If "is_masked" is set, "value" is not what is stored.
// "yaml" is a decoded Kubernetes object, and "indented" is JSON as the editor shows it.
Answer ReadKey(const client::Caller& caller, Fields& fields);

}  // namespace stele::console
