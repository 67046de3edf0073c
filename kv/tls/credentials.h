#pragma once

#include <absl/status/statusor.h>

#include <ctime>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "kv/tls/identity.h"
#include "kv/tls/policy.h"
#include "kv/tls/revocations.h"
#include "kv/tls/server_context.h"
#include "kv/tls/trust_store.h"

namespace cairn::kv::tls {

// The contents of a policy's files, by path.
using FileContents = std::map<std::string, std::string>;
absl::StatusOr<FileContents> ReadPolicyFiles(const Policy& policy);

// One consistent version of a policy's certificates, keys and revocation lists. Immutable; thread-safe.
class Credentials {
 public:
  // InvalidArgument names the file and what is wrong with it.
  static absl::StatusOr<std::shared_ptr<const Credentials>> Parse(const Policy& policy,
                                                                  const FileContents& files);

  // The server side of a new connection; null if memory is short. `state` and this object must outlive the
  // handshake.
  [[nodiscard]] Owned<SSL> NewServerSession(HandshakeState& state) const;
  // Whether the client of a completed handshake, which may have used older credentials, is still trusted.
  [[nodiscard]] absl::Status RecheckClient(const SSL& session) const;
  [[nodiscard]] absl::Status VerifyServer(std::string_view chain_pem, const std::string& host,
                                          VerifyMode check) const;

  [[nodiscard]] const Policy& policy() const { return policy_; }
  [[nodiscard]] const KeyPair& outbound() const { return outbound_; }  // Empty if there is no certificate.
  // The earliest certificate expiry in each file, by path.
  [[nodiscard]] const std::map<std::string, std::time_t>& expiries() const { return expiries_; }
  // How many PEM blocks were skipped, by path; only files that have some.
  [[nodiscard]] const std::map<std::string, int>& damaged_blocks() const { return damaged_blocks_; }

 private:
  explicit Credentials(Policy policy) : policy_(std::move(policy)) {}

  absl::Status RecordFile(const std::string& path, std::string_view pem, const Certificates& certificates);
  absl::StatusOr<Identity> LoadIdentity(const FileContents& files, const std::string& certificate_file,
                                        const std::string& key_file);
  absl::Status LoadIdentities(const FileContents& files);
  absl::Status LoadTrust(const FileContents& files);

  [[nodiscard]] const TrustStore& trust() const { return trust_ ? *trust_ : TrustStore::System(); }
  [[nodiscard]] std::optional<PathRejection> VerifyClient(const PresentedChain& presented,
                                                          VerifyMode check) const;
  [[nodiscard]] std::optional<PathRejection> CheckRevocation(const PresentedChain& by_serial,
                                                             const Path& path) const;
  [[nodiscard]] std::optional<PathRejection> CheckAllowedNames(const X509& leaf) const;
  static int VerifyInHandshake(X509_STORE_CTX* chain, void* credentials);

  const Policy policy_;
  Owned<SSL_CTX> context_;
  std::optional<TrustStore> trust_;  // Loaded from the CA file, if any.
  Revocations revocations_;
  KeyPair outbound_;
  std::map<std::string, std::time_t> expiries_;
  std::map<std::string, int> damaged_blocks_;
};

}  // namespace cairn::kv::tls
