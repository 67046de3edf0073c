#include "kv/auth/tokens.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <charconv>

#include "raft/base/assert.h"

namespace cairn::kv::auth {
namespace {

constexpr std::size_t kSecretLetters = 16;

// 0 unless it has the form of a simple token.
std::uint64_t LoginIndexOf(std::string_view token) {
  if (token.size() <= kSecretLetters || token[kSecretLetters] != '.') return 0;
  std::uint64_t index = 0;
  const char* const end = token.data() + token.size();
  return std::from_chars(token.data() + kSecretLetters + 1, end, index).ptr == end ? index : 0;
}

// The hash has a random salt that the token's holder does not know, so the digest does not help to guess.
std::string PasswordScopeOf(std::string_view password_hash) {
  return absl::WebSafeBase64Escape(Tokens::DigestOf(password_hash));
}

bool HasPasswordScope(const State& state, const Principal& principal, std::string_view scope) {
  if (scope.empty()) return true;
  const User* const user = state.users.Find(principal.user);
  return user != nullptr && PasswordScopeOf(user->password_hash) == scope;
}

}  // namespace

Tokens::Time Tokens::Time::Now() {
  return {.steady = std::chrono::steady_clock::now(),
          .wall = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now())};
}

void Tokens::SetCluster(raft::ClusterId cluster) { cluster_ = fmt::format("{:x}", cluster.value()); }

absl::StatusOr<std::string> Tokens::Issue(const Principal& principal, std::string_view password_hash,
                                          Time now) const {
  if (jwt_) {
    const JwtScope scope{.cluster = cluster_,
                         .password = password_hash.empty() ? "" : PasswordScopeOf(password_hash)};
    return jwt_->Sign(principal, scope, now.wall + ttl_);
  }
  std::string secret(kSecretLetters, '\0');
  for (char& letter : secret) {
    while ((letter < 'a' || letter > 'z') && (letter < 'A' || letter > 'Z')) {
      if (RAND_bytes(reinterpret_cast<unsigned char*>(&letter), 1) != 1)
        return absl::InternalError("auth: the random generator has failed");
    }
  }
  return secret;
}

std::string Tokens::DigestOf(std::string_view secret) {
  // Fetching the algorithm costs more than the hash, and every request has a token.
  static const EVP_MD* const sha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  const int result = EVP_Digest(secret.data(), secret.size(), reinterpret_cast<unsigned char*>(digest.data()),
                                nullptr, sha256, nullptr);
  CAIRN_ASSERT(result == 1, "SHA-256 is not available");
  return digest;
}

std::string Tokens::SimpleToken(std::string_view secret, std::uint64_t index) {
  return fmt::format("{}.{}", secret, index);
}

void Tokens::AddLogin(std::uint64_t index, std::string secret_digest, Principal principal, Time now) {
  const absl::MutexLock lock(&mu_);
  newest_index_ = index;
  Insert({.digest = std::move(secret_digest),
          .principal = std::move(principal),
          .index = index,
          .used = now.steady});
}

std::string Tokens::SecretDigestOf(std::string_view token) {
  return LoginIndexOf(token) == 0 ? "" : DigestOf(token.substr(0, kSecretLetters));
}

void Tokens::End(const std::string& secret_digest) {
  const absl::MutexLock lock(&mu_);
  if (const auto found = by_digest_.extract(secret_digest)) by_use_.erase(found.mapped());
  if (const auto watched = logout_flags_.extract(secret_digest)) SetLogoutFlag(watched.mapped());
}

void Tokens::EndAll() {
  const absl::MutexLock lock(&mu_);
  by_digest_.clear();
  by_use_.clear();
  for (const auto& [digest, watched] : std::exchange(logout_flags_, {})) SetLogoutFlag(watched);
}

void Tokens::SetLogoutFlag(const std::weak_ptr<std::atomic<bool>>& watched) {
  if (const auto flag = watched.lock()) {
    *flag = true;
    ++watched_logouts_;
  }
}

Tokens::LogoutFlag Tokens::WatchLogout(std::string_view token) {
  std::string digest = SecretDigestOf(token);
  if (digest.empty()) return nullptr;
  const absl::MutexLock lock(&mu_);
  if (!by_digest_.contains(digest)) return std::make_shared<std::atomic<bool>>(true);  // Ended since Find().
  if (logout_flags_.size() >= prune_flags_at_) {
    std::erase_if(logout_flags_, [](const auto& each) { return each.second.expired(); });
    prune_flags_at_ = 2 * logout_flags_.size() + 64;
  }
  std::weak_ptr<std::atomic<bool>>& watched = logout_flags_[std::move(digest)];
  std::shared_ptr<std::atomic<bool>> flag = watched.lock();
  if (flag == nullptr) watched = flag = std::make_shared<std::atomic<bool>>(false);
  return flag;
}

void Tokens::Insert(Entry entry) {
  while (!by_use_.empty() && (by_use_.size() >= kCapacity || entry.used - by_use_.front().used > ttl_)) {
    by_digest_.erase(by_use_.front().digest);
    by_use_.pop_front();
  }
  if (by_digest_.contains(entry.digest)) return;
  const auto position = by_use_.insert(by_use_.end(), std::move(entry));
  by_digest_.emplace(position->digest, position);
}

std::optional<Principal> Tokens::Lookup(const std::string& digest, std::uint64_t index, const State& state,
                                        Time now) {
  const absl::MutexLock lock(&mu_);
  const auto found = by_digest_.find(digest);
  if (found == by_digest_.end() || found->second->index != index) return std::nullopt;
  Entry& entry = *found->second;
  if (now.steady - entry.used > ttl_ || now.wall >= entry.expiry) return std::nullopt;
  if (!HasPasswordScope(state, entry.principal, entry.password)) return std::nullopt;
  entry.used = now.steady;
  by_use_.splice(by_use_.end(), by_use_, found->second);
  return entry.principal;
}

std::optional<Principal> Tokens::Find(std::string_view token, const State& state, Time now) {
  // Simple tokens are accepted in JWT mode too, so that a cluster can switch member by member.
  if (const std::uint64_t index = LoginIndexOf(token); index != 0)
    return Lookup(SecretDigestOf(token), index, state, now);
  if (!jwt_) return std::nullopt;
  std::string digest = DigestOf(token);
  if (std::optional<Principal> cached = Lookup(digest, 0, state, now)) return cached;
  const std::optional<JwtSigner::Claims> claims = jwt_->Verify(token);
  if (!claims || now.wall < claims->not_before || now.wall >= claims->expiry) return std::nullopt;
  if (!claims->scope.cluster.empty() && claims->scope.cluster != cluster_) return std::nullopt;
  if (!HasPasswordScope(state, claims->principal, claims->scope.password)) return std::nullopt;
  const absl::MutexLock lock(&mu_);
  Insert({.digest = std::move(digest),
          .principal = claims->principal,
          .password = claims->scope.password,
          .used = now.steady,
          .expiry = claims->expiry});
  return claims->principal;
}

bool Tokens::MayBePending(std::string_view token) const {
  const absl::MutexLock lock(&mu_);
  return LoginIndexOf(token) > newest_index_;
}

}  // namespace cairn::kv::auth
