#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/path.h"
#include "kv/tls/pem.h"

namespace cairn::kv::tls {

// The certificates that the remote side sent: the leaf first, the rest in any order. Does not own them.
using PresentedChain = std::vector<X509*>;
PresentedChain AsPresented(const Certificates& certificates);

struct TrustVerdict {
  std::optional<PathRejection> rejection;  // Unset if the certificate is trusted.
  Path path;                               // The valid path, if there is one.
};

// The trusted certificates, and the one verifier behind listeners, dialling members and clients. It finds
// paths as Go's crypto/x509 does: every certificate with the issuer's exact name is a candidate, whatever its
// key ID, and any trusted certificate ends a path. Immutable; thread-safe.
class TrustStore {
 public:
  explicit TrustStore(Certificates trusted);
  // The system's CAs, read at the first call.
  static const TrustStore& System();

  // REQUIRES for both: `presented` is not empty.
  [[nodiscard]] TrustVerdict Verify(const PresentedChain& presented, Purpose purpose, VerifyMode check) const;
  // Also requires that the certificate names `host`.
  [[nodiscard]] TrustVerdict VerifyServer(const PresentedChain& presented, const std::string& host,
                                          VerifyMode check) const;

  // Whether any of the certificates is within its dates. Without one, every handshake fails.
  [[nodiscard]] bool HasValidDates() const;

  [[nodiscard]] const Certificates& certificates() const { return trusted_; }

 private:
  class Search;

  [[nodiscard]] bool Contains(const X509& certificate) const;

  Certificates trusted_;
  std::multimap<std::string_view, X509*> by_subject_;  // By the name's DER bytes, which trusted_ owns.
};

}  // namespace cairn::kv::tls
