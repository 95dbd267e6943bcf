// Masks the values that have the name of a secret, as a courtesy to a person at a screen. It never
// judges a value by its look, so it cannot keep secrets out of a log, and is no access control.
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "src/stele/values/tree.h"

namespace stele::values {

inline constexpr char kMask[] = "********";

// Such as `password`, `DB_PASS_PROD`, `APP_KEY` and `apiKey`, but not `secretName` or `token_ttl`.
bool IsSecretName(std::string_view name);

// Whether the key ends in a secret name, or is in a folder such as `secrets/`.
bool IsSecretKey(std::string_view key);

// Masks what follows a secret name in its line or is indented below it, the password field of a
// URL, and a PEM block that is labelled as a private key. The result has as many lines as `text`.
std::string MaskText(std::string_view text);

// Masks the data of a Kubernetes Secret, fields with secret names, and what MaskText finds in other
// strings. `is_secret` masks every value in a tree that is not a Kubernetes object. Returns whether
// anything was masked.
bool MaskTree(Tree* tree, bool is_secret);

}  // namespace stele::values
