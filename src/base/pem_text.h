// PEM as Go reads it. OpenSSL rejects or skips blocks with empty lines, indentation or other line
// lengths, which Go accepts.
#pragma once

#include <string>

namespace stele::server {

// The PEM blocks of `text` in their canonical layout. Text outside of blocks is dropped.
std::string CanonicalPem(const std::string& text);

}  // namespace stele::server
