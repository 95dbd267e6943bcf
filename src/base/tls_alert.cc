#include "src/base/tls_alert.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace stele::server {

std::string ReceivedAlertText() {
  const auto code = ERR_peek_error();
  const int alert = ERR_GET_REASON(code) - SSL_AD_REASON_OFFSET;
  if (ERR_GET_LIB(code) != ERR_LIB_SSL || alert <= 0) return "";
  constexpr const char* kRemote = "remote error: tls: ";
  const std::string description = absl::AsciiStrToLower(SSL_alert_desc_string_long(alert));
  switch (alert) {
    case SSL_AD_CERTIFICATE_REQUIRED:  // OpenSSL 3.0 has no description of this one
      return absl::StrCat(kRemote, "bad certificate (certificate required)");
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_CERTIFICATE_REVOKED:
    case SSL_AD_CERTIFICATE_EXPIRED:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_UNKNOWN_CA:
      return absl::StrCat(kRemote, "bad certificate (", description, ")");
    default:
      return absl::StrCat(kRemote, description);
  }
}

}  // namespace stele::server
