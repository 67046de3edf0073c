#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <ctime>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "kv/tls/issue.h"
#include "kv/tls/pem.h"
#include "kv/tls/policy.h"
#include "kv/tls/server_context.h"

namespace cairn::tls {

// The contents of a policy's files, by path.
using FileContents = std::map<std::string, std::string>;
absl::StatusOr<FileContents> ReadPolicyFiles(const Policy& policy);

// An open connection outlives the expiry of its certificate, as in etcd, but not a loss of trust.
enum class Check : std::uint8_t { kHandshake, kOpenConnection };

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
                                          Check check) const;

  [[nodiscard]] const Policy& policy() const { return policy_; }
  [[nodiscard]] const KeyPair& outbound() const { return outbound_; }  // Empty if there is no certificate.
  // When the first certificate in each file expires, by path.
  [[nodiscard]] const std::map<std::string, std::time_t>& expiries() const { return expiries_; }

 private:
  enum class Side : std::uint8_t { kClient, kServer };
  struct Identity {
    Certificates chain;
    Owned<EVP_PKEY> key;
  };

  explicit Credentials(Policy policy) : policy_(std::move(policy)) {}

  absl::StatusOr<Certificates> LoadCertificates(const FileContents& files, const std::string& path);
  absl::StatusOr<Identity> LoadIdentity(const FileContents& files, const std::string& certificate_file,
                                        const std::string& key_file);
  absl::Status LoadIdentities(const FileContents& files);
  absl::Status LoadTrust(const FileContents& files);

  [[nodiscard]] absl::Status VerifyChain(X509* leaf, STACK_OF(X509) * others, Side side, Check check) const;
  [[nodiscard]] absl::Status Verify(X509_STORE_CTX* chain, Side side) const;
  [[nodiscard]] bool IsRevoked(STACK_OF(X509) * verified) const;
  [[nodiscard]] bool HasAllowedName(X509& leaf) const;
  static int VerifyInHandshake(X509_STORE_CTX* chain, void* credentials);

  const Policy policy_;
  Owned<SSL_CTX> context_;
  std::vector<Owned<X509_CRL>> revocation_lists_;
  KeyPair outbound_;
  std::map<std::string, std::time_t> expiries_;
};

}  // namespace cairn::tls
