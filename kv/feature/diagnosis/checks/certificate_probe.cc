#include "kv/feature/diagnosis/checks/certificate_probe.h"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/ascii.h>
#include <absl/strings/strip.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "kv/model/text.h"
#include "kv/tls/openssl.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::diagnosis {
namespace {

using ProbeDeadline = std::chrono::steady_clock::time_point;

bool MentionsTls(const std::string& error) {
  const std::string text = absl::AsciiStrToLower(error);
  constexpr std::array kWords = {"ssl", "tls", "certificate", "handshake"};
  return std::ranges::any_of(kWords, [&](const char* word) { return text.contains(word); });
}

bool AwaitSocket(int fd, short event, ProbeDeadline deadline) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
  pollfd polled{.fd = fd, .events = event, .revents = 0};
  return left.count() > 0 && ::poll(&polled, 1, static_cast<int>(left.count())) == 1;
}

int RecordFirstExpiry(X509_STORE_CTX* presented, void* result) {
  auto& first = *static_cast<std::optional<std::time_t>*>(result);
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_untrusted(presented);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    std::tm time{};
    if (ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(chain, i)), &time) != 1) continue;
    const std::time_t expiry = ::timegm(&time);
    first = std::min(first.value_or(expiry), expiry);
  }
  return 0;  // Ends the handshake.
}

// Uses a memory BIO, because OpenSSL's own socket writes can raise SIGPIPE.
std::optional<std::time_t> ReadFirstExpiry(int fd, const std::string& host, ProbeDeadline deadline) {
  std::optional<std::time_t> expiry;
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  const tls::Owned<SSL_CTX> context(SSL_CTX_new(TLS_client_method()));
  if (context == nullptr) return std::nullopt;
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(context.get(), &RecordFirstExpiry, &expiry);
  const tls::Owned<SSL> session(SSL_new(context.get()));
  BIO* inner = nullptr;
  BIO* outer = nullptr;
  if (session == nullptr || BIO_new_bio_pair(&inner, 0, &outer, 0) != 1) return std::nullopt;
  const tls::Owned<BIO> network(outer);
  SSL_set_bio(session.get(), inner, inner);
  if (std::string name = host; !tls::IsIpAddress(name))
    SSL_ctrl(session.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());

  std::array<char, 8192> buffer{};
  while (SSL_get_error(session.get(), SSL_connect(session.get())) == SSL_ERROR_WANT_READ) {
    const int pending = BIO_read(outer, buffer.data(), static_cast<int>(buffer.size()));
    if (pending > 0 && ::send(fd, buffer.data(), static_cast<std::size_t>(pending), MSG_NOSIGNAL) != pending)
      break;
    if (!AwaitSocket(fd, POLLIN, deadline)) break;
    const auto received = static_cast<int>(::recv(fd, buffer.data(), buffer.size(), 0));
    if (received <= 0 || BIO_write(outer, buffer.data(), received) != received) break;
  }
  return expiry;
}

}  // namespace

std::optional<cairn::v1::MemberDetails::Certificate> ProbeCertificate(const std::string& url,
                                                                      const std::string& error,
                                                                      ProbeDeadline deadline) {
  // An error of TLS also shows that the name resolves: the look-up below has no deadline.
  if (!MentionsTls(error)) return std::nullopt;
  const std::string address(absl::StripSuffix(absl::StripPrefix(url, "https://"), "/"));
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos || address.contains('/')) return std::nullopt;
  const std::string host(absl::StripSuffix(absl::StripPrefix(address.substr(0, colon), "["), "]"));
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), address.c_str() + colon + 1, &hints, &found) != 0) return std::nullopt;
  const absl::Cleanup free_addresses = [found] { ::freeaddrinfo(found); };
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    const UniqueFd fd(::socket(each->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!fd.valid()) continue;
    if (::connect(fd.get(), each->ai_addr, each->ai_addrlen) != 0 &&
        !AwaitSocket(fd.get(), POLLOUT, deadline))
      continue;
    const std::optional<std::time_t> expiry = ReadFirstExpiry(fd.get(), host, deadline);
    if (!expiry) continue;
    cairn::v1::MemberDetails::Certificate certificate;
    certificate.set_url(EscapeInvalidUtf8(url));
    certificate.set_expiry(*expiry);
    certificate.set_seconds_left(*expiry - std::time(nullptr));
    return certificate;
  }
  return std::nullopt;
}

}  // namespace cairn::kv::diagnosis
