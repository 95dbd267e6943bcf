#include "src/server/flags/password_file.h"

#include "src/base/prefix.h"
#include "src/base/text/text_file.h"
#include "src/server/auth/password.h"

namespace stele::server {

absl::StatusOr<std::string> ReadPasswordFile(const std::string& path) {
  absl::StatusOr<std::string> password = text::ReadTextFile(path);
  if (!password.ok()) return password;
  while (password->ends_with('\n')) password->pop_back();
  absl::Status status = CheckPassword(*password);
  if (password->empty() || password->find('\n') != std::string::npos) {
    status = absl::InvalidArgumentError("must have one line, with the password");
  }
  if (!status.ok()) return Prefix(path + ": ", status);
  return password;
}

}  // namespace stele::server
