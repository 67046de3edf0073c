#include "kv/client/connect_diagnosis.h"

#include <absl/strings/cord.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "kv/client/endpoints.h"
#include "kv/client/failure.h"
#include "kv/client/tls_identity.h"
#include "kv/tls/path.h"
#include "kv/tls/probe.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

constexpr std::chrono::milliseconds kDiagnosisTimeout{500};
constexpr std::chrono::seconds kDiagnosisRetryPause{1};
constexpr std::chrono::seconds kDiagnosisLifetime{5};
// gRPC names no error while it connects again. Short, since this also delays the report of a lost lease.
constexpr std::chrono::milliseconds kPendingConnectWait{100};

constexpr std::string_view kOfServerCertificate = "the server's certificate";
constexpr char kServerNeedsTls[] = "the server requires TLS, and this connection is plaintext";
constexpr char kServerLacksTls[] = "the server does not speak TLS";
constexpr char kNeedsCertificate[] = "the server requires a client certificate";
constexpr char kClientRejected[] = "the server rejected the client";

constexpr char kRevoked[] = "it has been revoked";
constexpr char kUnknownToServer[] = "the server does not trust its CA";
constexpr char kNothingInCommon[] = "no TLS version or cipher suite is common to client and server";
constexpr char kAdviceWithoutTlsCause[] = "check that a node is running there, or name another endpoint";

bool Mentions(std::string_view text, std::string_view part) { return text.contains(part); }

// "failed to connect to all addresses; last error: CODE: ADDRESS: ...: Connection refused"
std::string LastPartOf(std::string_view error) {
  const std::size_t colon = error.rfind(": ");
  const bool nested = error.starts_with("failed to connect") && colon != std::string_view::npos;
  return std::string(nested ? error.substr(colon + 2) : error);
}

bool ReachedAServer(std::string_view error) {
  constexpr std::array<std::string_view, 9> kUnreached = {"refused",      "timed out",         "Timeout",
                                                          "timeout",      "unreachable",       "No route",
                                                          "No such file", "Permission denied", "resol"};
  return !std::ranges::any_of(kUnreached, [error](std::string_view part) { return Mentions(error, part); });
}

// Go sends the same alert for most faults, so the certificate itself is checked first.
std::string WhyClientIsRejected(const X509& own, const tls::ProbeResult& probe) {
  if (std::optional<tls::PathRejection> dates = tls::CheckDates(own)) return std::move(dates->reason);
  if (!tls::AllowsPurpose(own, tls::Purpose::kClient)) return "its extended key usage lacks clientAuth";
  if (!probe.alert)
    return "it closed the connection after the handshake, as etcd does with a revoked certificate";
  if (probe.alert == SSL_AD_CERTIFICATE_REVOKED) return kRevoked;
  if (probe.alert == SSL_AD_UNKNOWN_CA) return kUnknownToServer;
  if (probe.alert == SSL_AD_CERTIFICATE_EXPIRED) return "it or its CA has expired by the server's clock";
  return fmt::format("TLS alert '{}'", SSL_alert_desc_string_long(*probe.alert));
}

// Empty if the probe shows nothing.
std::string ProbeForCause(const Endpoint& endpoint) {
  const auto deadline = std::chrono::steady_clock::now() + kDiagnosisTimeout;
  const auto identity = IdentityOf(endpoint.tls);
  const tls::ProbeResult probe =
      tls::ProbeWithTls(endpoint.target, identity.value_or(nullptr).get(), deadline);
  if (endpoint.tls == nullptr) {
    if (probe.speaks_tls) return kServerNeedsTls;
    return tls::GoesAwayInPlaintext(endpoint.target, deadline) ? std::string(kNotServingYet) : "";
  }
  if (!probe.speaks_tls) return tls::RespondsInPlaintext(endpoint.target, deadline) ? kServerLacksTls : "";
  if (probe.going_away) return std::string(kNotServingYet);
  if (probe.responded || !(probe.alert || probe.closed)) return "";
  if (probe.requested_certificate) {
    if (!identity) return "";  // The probe could not present the same certificate.
    if (*identity == nullptr) return kNeedsCertificate;
    const X509& own = *(*identity)->chain.front();
    const tls::PathRejection rejection{.error = X509_V_ERR_CERT_REJECTED,
                                       .reason = WhyClientIsRejected(own, probe)};
    return fmt::format("{} {}", kClientRejected, MessageOf(rejection.ToStatus(own)));
  }
  if (probe.alert == SSL_AD_PROTOCOL_VERSION || probe.alert == SSL_AD_HANDSHAKE_FAILURE)
    return kNothingInCommon;
  return probe.alert
             ? fmt::format("the server sent the TLS alert '{}'", SSL_alert_desc_string_long(*probe.alert))
             : "";
}

}  // namespace

std::string ConnectDiagnosis::CauseOf(const Endpoint& endpoint, std::string_view error) {
  // The error comes from this client's verifier.
  if (const std::size_t start = error.find(kOfServerCertificate); start != std::string_view::npos)
    return std::string(error.substr(start));
  if (!ReachedAServer(error)) return LastPartOf(error);
  {
    const absl::MutexLock lock(&mu_);
    Finding& known = findings_[endpoint.name];
    const auto now = std::chrono::steady_clock::now();
    if (now < known.valid_until) return known.cause.empty() ? LastPartOf(error) : known.cause;
    known.valid_until = now + kDiagnosisTimeout + kDiagnosisRetryPause;  // Other threads do not probe too.
  }
  const std::string cause = ProbeForCause(endpoint);
  const absl::MutexLock lock(&mu_);
  findings_[endpoint.name] = {.cause = cause,
                              .valid_until = std::chrono::steady_clock::now() +
                                             (cause.empty() ? kDiagnosisRetryPause : kDiagnosisLifetime)};
  return cause.empty() ? LastPartOf(error) : cause;
}

std::string ConnectAdvice(std::string_view message) {
  struct Rule {
    std::string_view subject;
    std::string_view fault;
    const char* advice;
  };
  constexpr Rule kRules[] = {
      {kServerNeedsTls, "",
       "use an https:// endpoint, and give the CA with --cacert, and --cert and --key if required"},
      {kNotServingYet, "", "see its log or its /health, which say what it does or waits for"},
      {kServerLacksTls, "", "use an http:// endpoint, or a port that serves TLS"},
      {kNeedsCertificate, "", "give a certificate and its key with --cert and --key"},
      {kNothingInCommon, "", "check the server's --cipher-suites, its TLS versions and the type of its key"},
      {kClientRejected, "has expired",
       "renew the client certificate, for example with `cairnctl cert renew`"},
      {kClientRejected, "not yet valid", "check the clocks, or wait until the certificate is valid"},
      {kClientRejected, kRevoked, "get a new client certificate with a new key"},
      {kClientRejected, kUnknownToServer,
       "use a client certificate from a CA in the server's --trusted-ca-file"},
      {kClientRejected, "lacks clientAuth", "use a certificate that was issued for clients"},
      {kClientRejected, "",
       "see the server's log; the certificate may be revoked, of another CA, or lack an allowed name"},
      {kOfServerCertificate, "has expired", "renew that certificate, for example with `cairnctl cert renew`"},
      {kOfServerCertificate, "not yet valid", "check the clocks, or wait until the certificate is valid"},
      {kOfServerCertificate, "is not a trusted CA",
       "give the CA that signed the server's certificate with --cacert"},
      {kOfServerCertificate, "no subject alternative name",
       "use a host that the certificate names, or issue one that names this host"},
      {kOfServerCertificate, "", "give the server a certificate without this fault"},
  };
  for (const Rule& rule : kRules) {
    if (Mentions(message, rule.subject) && Mentions(message, rule.fault)) return rule.advice;
  }
  return kAdviceWithoutTlsCause;
}

absl::Status WithTlsCause(const Endpoints& endpoints, const absl::Status& failure) {
  if (!absl::IsUnavailable(failure) || OutcomeOf(failure) == Outcome::kUnknown ||
      MessageOf(failure).starts_with("cannot connect")) {
    return failure;
  }
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    if (endpoints.name(i) != EndpointOf(failure)) continue;
    const auto deadline = std::chrono::system_clock::now() + kPendingConnectWait;
    const std::string message = endpoints.Connect(i, deadline).error_message();
    const std::string advice = ConnectAdvice(message);
    if (advice == kAdviceWithoutTlsCause) break;
    absl::Status explained = ToStatus(
        {.code = failure.code(), .message = message, .endpoint = endpoints.name(i), .advice = advice});
    failure.ForEachPayload([&explained](absl::string_view url, const absl::Cord& payload) {
      if (!explained.GetPayload(url)) explained.SetPayload(url, payload);
    });
    return explained;
  }
  return failure;
}

}  // namespace cairn::kv::client
