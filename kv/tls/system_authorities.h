#pragma once

#include "kv/tls/pem.h"

namespace cairn::kv::tls {

// Loads the CAs that Go trusts on Linux: the system bundle (or SSL_CERT_FILE) and every file in the system
// directory (or SSL_CERT_DIR). Skips unreadable files.
Certificates LoadSystemAuthorities();

}  // namespace cairn::kv::tls
