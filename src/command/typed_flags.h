// Keeps a command from ignoring what was typed: a flag that would have no effect is refused, except
// where etcdctl's behaviour is wanted.
#pragma once

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/command/exit_status.h"
#include "src/command/session.h"

namespace stele::cli {

// Whether the program was started under the name of one of etcd's tools.
inline bool IsEtcdctl(const Session& session) {
  return &session.behavior() == &server::kUnderEtcdName;
}

// Fails if one of these flags is given. `why` follows the flag's name in the message.
inline absl::Status RefuseFlags(const FlagSet& flags, const std::vector<std::string>& names,
                                const std::string& why) {
  for (const std::string& name : names) {
    if (flags.IsGiven(name)) return Failure(kExitBadArguments, absl::StrCat("--", name, " ", why));
  }
  return absl::OkStatus();
}

// Fails if the flag is given with an empty value, which would act as if it were left out.
inline absl::Status RefuseEmpty(const FlagSet& flags, const std::string& name,
                                const std::vector<std::string>& values) {
  for (const std::string& value : values) {
    if (value.empty()) return RefuseFlags(flags, {name}, "is empty; give a value, or remove it");
  }
  return absl::OkStatus();
}

}  // namespace stele::cli
