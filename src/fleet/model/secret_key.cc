#include "src/fleet/model/secret_key.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/text_file.h"
#include "src/fleet/model/data.h"

namespace stele::fleet {
namespace {

constexpr size_t kMinKeyText = 32;
constexpr int kTagBytes = 16;

unsigned char* BytesOf(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

// Encrypts or decrypts `data` in place. `tag` is the result of the first and checked by the second.
bool RunSiv(bool encrypts, std::string key, std::string context, std::string& data,
            std::string& tag) {
  const std::unique_ptr<EVP_CIPHER, decltype(&EVP_CIPHER_free)> cipher(
      EVP_CIPHER_fetch(nullptr, "AES-256-SIV", nullptr), EVP_CIPHER_free);
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> state(EVP_CIPHER_CTX_new(),
                                                                              EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const siv = state.get();
  context += '\n';  // OpenSSL skips an empty one
  std::string input = data;
  int size = 0;
  return cipher != nullptr && siv != nullptr &&
         EVP_CipherInit_ex2(siv, cipher.get(), BytesOf(key), nullptr, encrypts ? 1 : 0, nullptr) ==
             1 &&
         (encrypts ||
          EVP_CIPHER_CTX_ctrl(siv, EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) == 1) &&
         EVP_CipherUpdate(siv, nullptr, &size, BytesOf(context),
                          static_cast<int>(context.size())) == 1 &&
         EVP_CipherUpdate(siv, BytesOf(data), &size, BytesOf(input),
                          static_cast<int>(input.size())) == 1 &&
         EVP_CipherFinal_ex(siv, BytesOf(input), &size) == 1 &&
         (!encrypts || EVP_CIPHER_CTX_ctrl(siv, EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag.data()) == 1);
}

}  // namespace

absl::StatusOr<SecretKey> SecretKey::Read(const std::string& path) {
  absl::StatusOr<std::string> content = text::ReadTextFile(path);
  if (content.ok()) absl::StripAsciiWhitespace(&*content);
  if (content.ok() && content->size() >= kMinKeyText) return FromText(*content);
  return absl::InvalidArgumentError(absl::StrCat(
      "--secret-key: ", path, " ", content.ok() ? "is too short" : content.status().message(),
      "; make a key with `openssl rand -hex 32`, and give it to all agents and deployers"));
}

SecretKey SecretKey::FromText(const std::string& text) {
  std::string input = "stele secret key\n" + text;
  std::string bytes(SHA512_DIGEST_LENGTH, '\0');
  SHA512(BytesOf(input), input.size(), BytesOf(bytes));
  return SecretKey(std::move(bytes));
}

std::string SecretKey::id() const { return ShortHash("id\n" + bytes_); }

// A 1 and zeros pad the text, which hides the length of a password.
absl::StatusOr<std::string> SecretKey::Encrypt(const std::string& text,
                                               const std::string& context) const {
  constexpr size_t kBlock = 64;
  std::string data = text + '\1';
  data.resize((data.size() + kBlock - 1) / kBlock * kBlock);
  std::string tag(kTagBytes, '\0');
  if (RunSiv(true, bytes_, context, data, tag)) return tag + data;
  return absl::InternalError("OpenSSL cannot encrypt with AES-256-SIV");
}

absl::StatusOr<std::string> SecretKey::Decrypt(const std::string& sealed,
                                               const std::string& context) const {
  std::string tag = sealed.substr(0, kTagBytes);
  std::string data = sealed.substr(tag.size());
  if (data.empty() || !RunSiv(false, bytes_, context, data, tag)) {
    return absl::InvalidArgumentError(
        "a secret is damaged, or was encrypted with another key or for another service");
  }
  return data.substr(0, data.rfind('\1'));
}

}  // namespace stele::fleet
