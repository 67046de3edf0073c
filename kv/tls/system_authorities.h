#pragma once

#include "kv/tls/pem.h"

namespace cairn::tls {

// The CAs that Go trusts on Linux: those of the distribution's bundle, or of SSL_CERT_FILE, and of every file
// in the distribution's directory, or in those of SSL_CERT_DIR. Skips what it cannot read.
Certificates LoadSystemAuthorities();

}  // namespace cairn::tls
