#include "src/server/auth/password.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>

#include <array>
#include <memory>

#include "src/raft/check.h"

namespace stele::server {
namespace {

constexpr std::size_t kPasswordBytesMax = 72;
constexpr std::size_t kSaltBytes = 16;
constexpr std::size_t kHashBytes = 60;
// What libcrypt calls the algorithm that Go writes as $2a$: libcrypt's own $2a$ differs for some
// passwords, to mend hashes of an old mistake that Go never made.
constexpr char kLibraryLetter = 'b';
constexpr char kWrittenLetter = 'a';
constexpr std::size_t kLetterPlace = 2;

// Fills the hash of the password with the setting's cost and salt; empty if the setting is none.
std::string Crypt(std::string_view password, const std::string& setting) {
  const auto scratch = std::make_unique<crypt_data>();
  std::string text(password);
  const char* hash = crypt_r(text.c_str(), setting.c_str(), scratch.get());
  std::string made = hash == nullptr || hash[0] == '*' ? "" : hash;
  OPENSSL_cleanse(text.data(), text.size());
  OPENSSL_cleanse(scratch.get(), sizeof(crypt_data));
  return made;
}

absl::StatusOr<std::string> NewSetting(int cost) {
  std::array<char, kSaltBytes> salt;
  if (RAND_bytes(reinterpret_cast<unsigned char*>(salt.data()), salt.size()) != 1) {
    return absl::InternalError("no random bytes for a salt");
  }
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting;
  const char* made =
      crypt_gensalt_rn("$2b$", static_cast<unsigned long>(cost), salt.data(),
                       static_cast<int>(salt.size()), setting.data(), setting.size());
  if (made == nullptr) return absl::InternalError("libcrypt does not support bcrypt");
  return std::string(made);
}

}  // namespace

absl::Status CheckPassword(std::string_view password) {
  if (password.size() > kPasswordBytesMax) {
    return absl::InvalidArgumentError("bcrypt: password length exceeds 72 bytes");
  }
  if (password.find('\0') != std::string_view::npos) {
    return absl::InvalidArgumentError("a password must not contain a NUL byte");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> HashPassword(std::string_view password, int cost) {
  STELE_CHECK(CheckPassword(password).ok());
  absl::StatusOr<std::string> setting = NewSetting(cost);
  if (!setting.ok()) return setting;
  std::string hash = Crypt(password, *setting);
  if (hash.size() != kHashBytes) return absl::InternalError("bcrypt failed");
  hash[kLetterPlace] = kWrittenLetter;
  return hash;
}

bool PasswordMatches(std::string_view password, std::string_view hash, int usual_cost) {
  const bool is_hash = hash.size() == kHashBytes && hash.starts_with("$2") && hash[3] == '$';
  std::string expected(hash);
  if (is_hash) {
    expected[kLetterPlace] = kLibraryLetter;
  } else if (absl::StatusOr<std::string> setting = NewSetting(usual_cost); setting.ok()) {
    expected = *setting;
  }
  const bool can_be_one = CheckPassword(password).ok();
  const std::string found = Crypt(can_be_one ? password : std::string_view(), expected);
  return is_hash && can_be_one && found.size() == expected.size() &&
         CRYPTO_memcmp(found.data(), expected.data(), expected.size()) == 0;
}

}  // namespace stele::server
