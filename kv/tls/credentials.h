#pragma once

#include <absl/status/statusor.h>

#include <ctime>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/identity.h"
#include "kv/tls/openssl.h"
#include "kv/tls/policy.h"
#include "kv/tls/trust_store.h"

namespace cairn::kv::tls {

// The entries of a CRL file. As in etcd, the file is trusted: signatures are not checked, and an expired list
// still applies.
class Revocations {
 public:
  static absl::StatusOr<Revocations> Parse(std::string_view pem_or_der);

  // Whether any list has the serial number. etcd applies this test to each certificate that a client sends.
  [[nodiscard]] bool HasSerialOf(const X509& certificate) const;
  // Whether the issuer's own list has the serial number. Different CAs often use the same numbers.
  [[nodiscard]] bool RevokedByIssuer(const X509& certificate) const;

 private:
  struct List {
    std::string issuer;
    std::set<std::string, std::less<>> serials;

    [[nodiscard]] bool Has(const X509& certificate) const;
  };
  std::vector<List> lists_;
};

// Per-connection state for the handshake callbacks, stored as the SSL object's application data.
struct HandshakeState {
  bool serves_http = true;
  bool prefers_http2 = false;
  absl::Status rejection = absl::OkStatus();  // Why the client's certificate was rejected.
};

// A context with the policy's versions and cipher suites, ALPN and non-blocking modes; no certificates yet.
absl::StatusOr<Owned<SSL_CTX>> MakeServerContext(const Policy& policy);

// The contents of a policy's files, by path.
using FileContents = std::map<std::string, std::string>;
absl::StatusOr<FileContents> ReadPolicyFiles(const Policy& policy);

// Of the certificates in one file, the earliest of each.
struct Expiry {
  std::time_t end = 0;
  std::time_t warning = 0;  // 30 days before the end, or a quarter of the lifetime if that is less.
};

// One consistent version of a policy's certificates, keys and revocation lists. Immutable; thread-safe.
class Credentials {
 public:
  // InvalidArgument names the file and what is wrong with it. For `member_hosts`, see
  // CredentialsSource::SetMemberHosts().
  static absl::StatusOr<std::shared_ptr<const Credentials>> Parse(
      const Policy& policy, const FileContents& files, const std::set<std::string>& member_hosts = {});

  // The server side of a new connection; null if memory is short. `state` and this object must outlive the
  // handshake.
  [[nodiscard]] Owned<SSL> NewServerSession(HandshakeState& state) const;
  // Whether the client of a completed handshake, which may have used older credentials, is still trusted.
  [[nodiscard]] absl::Status RecheckClient(const SSL& session) const;
  [[nodiscard]] absl::Status VerifyServer(std::string_view chain_pem, const std::string& host,
                                          VerifyMode check) const;

  [[nodiscard]] const Policy& policy() const { return policy_; }
  [[nodiscard]] const KeyPair& outbound() const { return outbound_; }  // Empty if there is no certificate.
  // Whether the certificate that it presents is one that `cairnctl cert init` issued for a member.
  [[nodiscard]] bool has_member_name() const;
  [[nodiscard]] const std::map<std::string, Expiry>& expiries() const { return expiries_; }  // By path.
  // FailedPrecondition if a certificate that it presents is not valid yet, or has expired.
  [[nodiscard]] absl::Status CheckOwnDates() const;
  // FailedPrecondition if that holds for every CA in the CA file.
  [[nodiscard]] absl::Status CheckAuthorityDates() const;
  // How many PEM blocks were skipped, by path; only files that have some.
  [[nodiscard]] const std::map<std::string, int>& damaged_blocks() const { return damaged_blocks_; }

 private:
  Credentials(Policy policy, std::set<std::string> member_hosts)
      : policy_(std::move(policy)), member_hosts_(std::move(member_hosts)) {}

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
  [[nodiscard]] std::optional<PathRejection> CheckIsMember(const X509& leaf) const;
  [[nodiscard]] bool LacksMemberHost(const X509& leaf) const;
  static int VerifyInHandshake(X509_STORE_CTX* chain, void* credentials);

  const Policy policy_;
  const std::set<std::string> member_hosts_;
  Owned<SSL_CTX> context_;
  std::optional<TrustStore> trust_;  // Loaded from the CA file, if any.
  Revocations revocations_;
  KeyPair outbound_;
  Certificates outbound_chain_;
  std::map<std::string, Expiry> expiries_;
  std::map<std::string, Owned<X509>> own_;  // The first certificate of each own file, by path.
  std::map<std::string, int> damaged_blocks_;
};

}  // namespace cairn::kv::tls
