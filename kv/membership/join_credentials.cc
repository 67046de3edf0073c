#include "kv/membership/join_credentials.h"

#include <absl/strings/ascii.h>
#include <absl/strings/strip.h>
#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <filesystem>
#include <optional>
#include <utility>

#include "raft/base/byte_order.h"
#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/saved_text.h"
#include "raft/base/status.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kMinSecretBytes = 16;
constexpr std::size_t kMaxSecretBytes = 4096;

absl::StatusOr<std::string> ReadJoinSecret(const std::string& path) {
  const auto reject = [&](std::string_view why) {
    return absl::FailedPreconditionError(fmt::format("--join-secret-file {}: {}", path, why));
  };
  if (std::error_code error; std::filesystem::is_other(path, error))
    return reject("it is not a regular file");
  files::FileHead file = files::ReadHead(path, kMaxSecretBytes + 1);
  if (file.error != 0) return reject(ErrnoText(file.error));
  const bool too_long = file.bytes.size() > kMaxSecretBytes;
  file.bytes = std::string(absl::StripPrefix(file.bytes, kByteOrderMark));
  absl::StripAsciiWhitespace(&file.bytes);
  if (too_long || file.bytes.size() < kMinSecretBytes) {
    return reject(fmt::format("a secret has {} to {} bytes; 'openssl rand -hex 32' makes one",
                              kMinSecretBytes, kMaxSecretBytes));
  }
  return std::move(file.bytes);
}

absl::StatusOr<std::string> MacOf(std::string_view secret, std::string_view text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
  unsigned int size = 0;
  if (HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
           reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(), &size) == nullptr)
    return absl::InternalError("cannot compute an HMAC");
  return std::string(mac.begin(), mac.begin() + size);
}

}  // namespace

bool JoinCredentials::VerifiesCertificates() const {
  const std::optional<tls::Policy>& tls = settings_.peer_tls;
  return tls && !tls->ca_file.empty() && !tls->self_signed && tls->server_name.empty() &&
         std::ranges::all_of(settings_.listen_peer_urls, &Url::tls);
}

absl::Status JoinCredentials::CheckUsable(bool auth_enabled) const {
  if (!settings_.join_secret_file.empty()) return ReadJoinSecret(settings_.join_secret_file).status();
  if (!auth_enabled || VerifiesCertificates()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "with authentication, --self-managed needs --join-secret-file, or --peer-trusted-ca-file and only "
      "https "
      "peer URLs: otherwise anybody could join");
}

absl::StatusOr<std::uint32_t> JoinCredentials::Fingerprint() const {
  if (settings_.join_secret_file.empty()) return 0;
  CAIRN_ASSIGN_OR_RETURN(const std::string secret, ReadJoinSecret(settings_.join_secret_file));
  CAIRN_ASSIGN_OR_RETURN(const std::string mac, MacOf(secret, "cairn fingerprint 1"));
  return static_cast<std::uint32_t>(FromBigEndian(std::string_view(mac).substr(0, 8))) | 1;
}

absl::StatusOr<std::string> JoinCredentials::Prove(const v1::EnrollRequest& request,
                                                   std::string_view challenge) const {
  if (settings_.join_secret_file.empty()) return std::string();
  CAIRN_ASSIGN_OR_RETURN(const std::string secret, ReadJoinSecret(settings_.join_secret_file));
  std::string claims = fmt::format("cairn join 1 {} {} ", request.incarnation(), request.peer_urls_size());
  const auto add = [&claims](std::string_view field) { claims += fmt::format("{}:{}", field.size(), field); };
  add(challenge);
  add(request.token());
  add(request.name());
  std::ranges::for_each(request.peer_urls(), add);
  std::ranges::for_each(request.client_urls(), add);
  return MacOf(secret, claims);
}

absl::Status JoinCredentials::Verify(const v1::EnrollRequest& request, std::string_view challenge,
                                     std::string_view proof) const {
  if (settings_.join_secret_file.empty()) {
    if (!VerifiesCertificates() || std::ranges::all_of(request.peer_urls(), raft::IsTlsTarget))
      return absl::OkStatus();
    return absl::PermissionDeniedError("a joining member needs https peer URLs, and a certificate for them");
  }
  CAIRN_ASSIGN_OR_RETURN(const std::string expected, Prove(request, challenge));
  if (proof.size() == expected.size() && CRYPTO_memcmp(proof.data(), expected.data(), proof.size()) == 0)
    return absl::OkStatus();
  return absl::PermissionDeniedError("its --join-secret-file is missing, or differs from the leader's");
}

}  // namespace cairn::kv
