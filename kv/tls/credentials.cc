#include "kv/tls/credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "kv/tls/names.h"
#include "kv/tls/path.h"
#include "kv/tls/pem.h"
#include "kv/tls/policy.h"
#include "kv/tls/session_tickets.h"
#include "raft/base/status.h"

namespace cairn::kv::tls {

absl::StatusOr<Revocations> Revocations::Parse(std::string_view pem_or_der) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Owned<X509_CRL>> parsed, ParseRevocationLists(pem_or_der));
  Revocations revocations;
  for (const Owned<X509_CRL>& each : parsed) {
    List& list = revocations.lists_.emplace_back();
    list.issuer = DerOf(X509_CRL_get_issuer(each.get()));
    const STACK_OF(X509_REVOKED)* const entries = X509_CRL_get_REVOKED(each.get());
    for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i)
      list.serials.emplace(BytesOf(X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i))));
  }
  return revocations;
}

bool Revocations::List::Has(const X509& certificate) const {
  return serials.contains(BytesOf(X509_get0_serialNumber(&certificate)));
}

bool Revocations::HasSerialOf(const X509& certificate) const {
  return std::ranges::any_of(lists_, [&](const List& list) { return list.Has(certificate); });
}

bool Revocations::RevokedByIssuer(const X509& certificate) const {
  return std::ranges::any_of(lists_, [&](const List& list) {
    return list.issuer == DerOf(X509_get_issuer_name(&certificate)) && list.Has(certificate);
  });
}

namespace {

int SelectProtocol(SSL* session, const unsigned char** selected, unsigned char* selected_size,
                   const unsigned char* offered, unsigned int offered_size, void* /*argument*/) {
  const auto& state = *static_cast<const HandshakeState*>(SSL_get_app_data(session));
  const std::string_view both = state.prefers_http2 ? "\x02h2\x08http/1.1" : "\x08http/1.1\x02h2";
  const std::string_view preferred = state.serves_http ? both : "\x02h2";
  const int result = SSL_select_next_proto(const_cast<unsigned char**>(selected), selected_size,
                                           reinterpret_cast<const unsigned char*>(preferred.data()),
                                           static_cast<unsigned>(preferred.size()), offered, offered_size);
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

}  // namespace

absl::StatusOr<Owned<SSL_CTX>> MakeServerContext(const Policy& policy) {
  CAIRN_ASSIGN_OR_RETURN(const Protocol protocol, ProtocolOf(policy));
  Owned<SSL_CTX> context(SSL_CTX_new(TLS_server_method()));
  SSL_CTX* const raw = context.get();
  if (raw == nullptr || SSL_CTX_set_min_proto_version(raw, protocol.min_version) != 1 ||
      SSL_CTX_set_max_proto_version(raw, protocol.max_version) != 1 ||
      SSL_CTX_set_cipher_list(raw, protocol.ciphers.c_str()) != 1) {
    return absl::InvalidArgumentError("cannot set TLS versions and cipher suites: " + TakeOpenSslError());
  }
  // HTTP and gRPC frame their requests, so a close without close_notify truncates none unnoticed.
  SSL_CTX_set_options(raw, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(raw, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_read_ahead(raw, 1);
  SSL_CTX_set_alpn_select_cb(raw, &SelectProtocol, nullptr);
  return context;
}

namespace {

absl::Status Unusable(const std::string& path) {
  return absl::InvalidArgumentError(fmt::format("{}: {}", path, TakeOpenSslError()));
}

PresentedChain PresentedByClient(X509* leaf, const STACK_OF(X509) * others) {
  PresentedChain presented = {leaf};
  for (int i = 0; i < sk_X509_num(others); ++i) {
    if (X509* const each = sk_X509_value(others, i); each != leaf) presented.push_back(each);
  }
  return presented;
}

// The names only help a client to choose its certificate. TLS has 64 KiB for them, and Java accepts 32 KiB
// for the whole message. A longer list is left out, which allows any certificate; a part of it would make
// clients of the other CAs send none.
bool AdvertiseAuthorities(const Certificates& authorities, SSL_CTX& context) {
  constexpr int kMaxNamesBytes = 32'000;
  constexpr int kLengthBytes = 2;
  int bytes = 0;
  for (const Owned<X509>& authority : authorities) {
    bytes += kLengthBytes + i2d_X509_NAME(X509_get_subject_name(authority.get()), nullptr);
    if (bytes > kMaxNamesBytes) return true;
  }
  return std::ranges::all_of(authorities, [&context](const Owned<X509>& authority) {
    return SSL_CTX_add_client_CA(&context, authority.get()) == 1;
  });
}

}  // namespace

absl::StatusOr<FileContents> ReadPolicyFiles(const Policy& policy) {
  FileContents files;
  for (const std::string& path : {policy.certificate_file, policy.key_file, policy.outbound_certificate_file,
                                  policy.outbound_key_file, policy.ca_file, policy.crl_file}) {
    if (path.empty()) continue;
    // A reload would block on a pipe.
    if (std::error_code error; std::filesystem::is_other(path, error))
      return absl::InvalidArgumentError(fmt::format("cannot read {}: it is not a regular file", path));
    CAIRN_ASSIGN_OR_RETURN(files[path], ReadTlsFile(path));
  }
  return files;
}

absl::StatusOr<std::shared_ptr<const Credentials>> Credentials::Parse(
    const Policy& policy, const FileContents& files, const std::set<std::string>& member_hosts) {
  std::shared_ptr<Credentials> credentials(new Credentials(policy, member_hosts));
  CAIRN_ASSIGN_OR_RETURN(credentials->context_, MakeServerContext(policy));
  CAIRN_RETURN_IF_ERROR(credentials->LoadIdentities(files));
  CAIRN_RETURN_IF_ERROR(credentials->LoadTrust(files));
  const auto is_trusted = [self = credentials.get()](const PresentedChain& chain) {
    return !self->VerifyClient(chain, VerifyMode::kHandshake).has_value();
  };
  CAIRN_RETURN_IF_ERROR(EnableSessionTickets(*credentials->context_, is_trusted));
  return credentials;
}

absl::Status Credentials::RecordFile(const std::string& path, std::string_view pem,
                                     const Certificates& certificates) {
  if (const int damaged = SplitPem(pem).damaged; damaged > 0) damaged_blocks_[path] = damaged;
  for (const Owned<X509>& certificate : certificates) {
    constexpr std::time_t kWarningSeconds = std::time_t{30} * 86'400;
    std::tm from{};
    std::tm until{};
    if (ASN1_TIME_to_tm(X509_get0_notBefore(certificate.get()), &from) != 1 ||
        ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &until) != 1)
      return Unusable(path);
    const std::time_t end = ::timegm(&until);
    const Expiry own{
        .end = end,
        .warning = end - std::clamp<std::time_t>((end - ::timegm(&from)) / 4, 1, kWarningSeconds)};
    Expiry& first = expiries_.try_emplace(path, own).first->second;
    first = {.end = std::min(first.end, own.end), .warning = std::min(first.warning, own.warning)};
  }
  return absl::OkStatus();
}

absl::StatusOr<Identity> Credentials::LoadIdentity(const FileContents& files,
                                                   const std::string& certificate_file,
                                                   const std::string& key_file) {
  const std::string& pem = files.at(certificate_file);
  CAIRN_ASSIGN_OR_RETURN(Identity identity,
                         Identity::Parse(certificate_file, pem, key_file, files.at(key_file)));
  CAIRN_RETURN_IF_ERROR(RecordFile(certificate_file, pem, identity.chain));
  X509_up_ref(identity.chain.front().get());
  own_[certificate_file].reset(identity.chain.front().get());
  return identity;
}

absl::Status Credentials::CheckOwnDates() const {
  for (const auto& [path, certificate] : own_) {
    if (const std::optional<PathRejection> dates = CheckDates(*certificate))
      return absl::FailedPreconditionError(fmt::format("{}: its {}", path, dates->reason));
  }
  return absl::OkStatus();
}

absl::Status Credentials::CheckAuthorityDates() const {
  if (!trust_ || trust_->HasValidDates()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("{}: each of its CAs has expired or is not yet valid", policy_.ca_file));
}

absl::Status Credentials::LoadIdentities(const FileContents& files) {
  if (!policy_.certificate_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(Identity own, LoadIdentity(files, policy_.certificate_file, policy_.key_file));
    if (!own.InstallIn(*context_)) return Unusable(policy_.certificate_file);
    outbound_ = own.ToKeyPair();
    outbound_chain_ = std::move(own.chain);
  }
  if (!policy_.outbound_certificate_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(Identity second,
                           LoadIdentity(files, policy_.outbound_certificate_file, policy_.outbound_key_file));
    outbound_ = second.ToKeyPair();
    outbound_chain_ = std::move(second.chain);
  }
  return absl::OkStatus();
}

absl::Status Credentials::LoadTrust(const FileContents& files) {
  if (!policy_.crl_file.empty()) {
    absl::StatusOr<Revocations> revocations = Revocations::Parse(files.at(policy_.crl_file));
    if (!revocations.ok()) return Annotate(revocations.status(), policy_.crl_file);
    revocations_ = *std::move(revocations);
  }
  if (!policy_.ca_file.empty()) {
    const std::string& pem = files.at(policy_.ca_file);
    absl::StatusOr<Certificates> authorities = ParseCertificates(pem);
    if (!authorities.ok()) return Annotate(authorities.status(), policy_.ca_file);
    CAIRN_RETURN_IF_ERROR(RecordFile(policy_.ca_file, pem, *authorities));
    if (!AdvertiseAuthorities(*authorities, *context_)) return Unusable(policy_.ca_file);
    trust_.emplace(*std::move(authorities));
  }
  if (!trust_ && !policy_.client_cert_auth) return absl::OkStatus();
  SSL_CTX_set_verify(context_.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_cert_verify_callback(context_.get(), &VerifyInHandshake, this);
  return absl::OkStatus();
}

Owned<SSL> Credentials::NewServerSession(HandshakeState& state) const {
  Owned<SSL> session(SSL_new(context_.get()));
  if (session == nullptr || SSL_set_app_data(session.get(), &state) != 1) return nullptr;
  SSL_set_accept_state(session.get());
  return session;
}

int Credentials::VerifyInHandshake(X509_STORE_CTX* chain, void* credentials) {
  X509* const leaf = X509_STORE_CTX_get0_cert(chain);
  auto* const session =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const PresentedChain presented = PresentedByClient(leaf, X509_STORE_CTX_get0_untrusted(chain));
  WithholdTicketIfTooLarge(*session, presented);
  const std::optional<PathRejection> rejection =
      static_cast<const Credentials*>(credentials)->VerifyClient(presented, VerifyMode::kHandshake);
  if (!rejection) return 1;
  X509_STORE_CTX_set_error(chain, rejection->error);
  static_cast<HandshakeState*>(SSL_get_app_data(session))->rejection = rejection->ToStatus(*leaf);
  return 0;
}

absl::Status Credentials::RecheckClient(const SSL& session) const {
  const Certificates chain = ClientChainOf(session);
  if (chain.empty()) return absl::OkStatus();
  const std::optional<PathRejection> rejection =
      VerifyClient(AsPresented(chain), VerifyMode::kOpenConnection);
  return rejection ? rejection->ToStatus(*chain.front()) : absl::OkStatus();
}

std::optional<PathRejection> Credentials::VerifyClient(const PresentedChain& presented,
                                                       VerifyMode check) const {
  const TrustVerdict verdict = trust().Verify(presented, Purpose::kClient, check);
  if (verdict.rejection) return verdict.rejection;
  if (std::optional<PathRejection> revoked = CheckRevocation(presented, verdict.path)) return revoked;
  return policy_.excludes_clients ? CheckIsMember(*presented.front()) : CheckAllowedNames(*presented.front());
}

bool Credentials::has_member_name() const {
  return !outbound_chain_.empty() && CommonNameOf(*outbound_chain_.front()) == kMemberCommonName;
}

// Another issuer may use other names, as while the members move to a new CA.
std::optional<PathRejection> Credentials::CheckIsMember(const X509& leaf) const {
  if (outbound_chain_.empty()) return std::nullopt;
  const X509& own = *outbound_chain_.front();
  const bool lacks_name =
      has_member_name() && CommonNameOf(leaf) != kMemberCommonName && X509_issuer_name_cmp(&leaf, &own) == 0;
  const bool lacks_purpose = AllowsPurpose(own, Purpose::kServer) && !AllowsPurpose(leaf, Purpose::kServer);
  const bool is_client = lacks_name || lacks_purpose;
  if (!is_client && !LacksMemberHost(leaf)) return std::nullopt;
  return PathRejection{
      .error = X509_V_ERR_CERT_REJECTED,
      .reason = fmt::format("{}; if a member uses it, list the members' names in --peer-cert-allowed-cn",
                            is_client ? "it is a client's" : "it is valid for no member's host")};
}

// A member that dials with the certificate that it serves has its peer URL's host in it, whatever proxy is in
// between, since otherwise nobody could dial that member.
bool Credentials::LacksMemberHost(const X509& leaf) const {
  const X509& own = *outbound_chain_.front();
  const auto names_member = [this](const X509& certificate) {
    return std::ranges::any_of(member_hosts_,
                               [&](const std::string& host) { return IsValidForHost(certificate, host); });
  };
  const std::string name = CommonNameOf(leaf);
  if (member_hosts_.empty() || (!name.empty() && name == CommonNameOf(own)) || names_member(leaf))
    return false;
  // A separate certificate for dialling need not name that host. This member's own shows what to expect.
  return names_member(own) || (!AlternativeNamesOf(own).has_hosts() && AlternativeNamesOf(leaf).has_hosts());
}

absl::Status Credentials::VerifyServer(std::string_view chain_pem, const std::string& host,
                                       VerifyMode check) const {
  if (policy_.self_signed) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const Certificates chain, ParseCertificates(chain_pem));
  const TrustVerdict verdict = trust().VerifyServer(
      AsPresented(chain), policy_.server_name.empty() ? host : policy_.server_name, check);
  std::optional<PathRejection> rejection = verdict.rejection;
  // etcd does not check servers for revocation, so the same serial number from another issuer must not match.
  if (!rejection) rejection = CheckRevocation({}, verdict.path);
  // If members dial with a separate certificate, the allowed names apply only to that certificate.
  if (!rejection && policy_.outbound_certificate_file.empty()) rejection = CheckAllowedNames(*chain.front());
  return rejection ? rejection->ToStatus(*chain.front()) : absl::OkStatus();
}

std::optional<PathRejection> Credentials::CheckRevocation(const PresentedChain& by_serial,
                                                          const Path& path) const {
  const auto revoked_by_issuer = [&](X509* each) {
    const bool is_root =
        each != path.front() && DerOf(X509_get_subject_name(each)) == DerOf(X509_get_issuer_name(each));
    return !is_root && revocations_.RevokedByIssuer(*each);
  };
  const bool revoked =
      std::ranges::any_of(by_serial, [this](X509* each) { return revocations_.HasSerialOf(*each); }) ||
      std::ranges::any_of(path, revoked_by_issuer);
  if (!revoked) return std::nullopt;
  return PathRejection{.error = X509_V_ERR_CERT_REVOKED, .reason = "revoked by " + policy_.crl_file};
}

std::optional<PathRejection> Credentials::CheckAllowedNames(const X509& leaf) const {
  const bool allowed = (policy_.allowed_common_names.empty() && policy_.allowed_hosts.empty()) ||
                       std::ranges::count(policy_.allowed_common_names, CommonNameOf(leaf)) > 0 ||
                       std::ranges::any_of(policy_.allowed_hosts, [&](const std::string& host) {
                         return IsValidForHost(leaf, host);
                       });
  if (allowed) return std::nullopt;
  return PathRejection{.error = X509_V_ERR_CERT_REJECTED, .reason = "it has none of the allowed names"};
}

}  // namespace cairn::kv::tls
