#include "kv/auth/password.h"

#include <absl/strings/ascii.h>
#include <crypt.h>
#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <array>
#include <cstddef>
#include <filesystem>
#include <memory>

#include "raft/base/assert.h"
#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/saved_text.h"
#include "raft/base/status.h"
#include "raft/utf8/utf8.h"

namespace cairn::kv::auth {
namespace {

constexpr std::size_t kMaxPasswordBytes = 72;
constexpr std::size_t kSaltLetters = 22;
constexpr std::size_t kChecksumLetters = 31;
constexpr std::size_t kMaxCheckedPasswords = 16'384;

struct HashParts {
  int cost = 0;
  std::string_view salt;
  std::string_view checksum;
};

// As Go's bcrypt reads "$2a$10$<salt><checksum>": the variant letter is optional and has no effect, and
// anything after the checksum, such as a line break, is ignored.
std::optional<HashParts> SplitHash(std::string_view hash) {
  if (hash.size() < 3 || !hash.starts_with("$2")) return std::nullopt;
  const std::size_t cost_at = hash[2] == '$' ? 3 : 4;
  if (hash.size() < cost_at + 3 + kSaltLetters + kChecksumLetters) return std::nullopt;
  hash.remove_prefix(cost_at);
  if (!absl::ascii_isdigit(hash[0]) || !absl::ascii_isdigit(hash[1])) return std::nullopt;
  const int cost = (hash[0] - '0') * 10 + (hash[1] - '0');
  if (cost < 4 || cost > 31) return std::nullopt;
  return HashParts{.cost = cost,
                   .salt = hash.substr(3, kSaltLetters),
                   .checksum = hash.substr(3 + kSaltLetters, kChecksumLetters)};
}

// Empty on failure.
std::string Crypt(const std::string& password, const char* setting) {
  const auto scratch = std::make_unique<crypt_data>();
  const char* const hash = ::crypt_rn(password.c_str(), setting, scratch.get(), sizeof(crypt_data));
  return hash == nullptr ? "" : hash;
}

}  // namespace

absl::StatusOr<std::string> HashPassword(const std::string& password, int cost) {
  if (password.size() > kMaxPasswordBytes)
    return absl::InvalidArgumentError("bcrypt: password length exceeds 72 bytes");
  if (password.contains('\0')) return absl::InvalidArgumentError("bcrypt: password contains a zero byte");
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> salt{};
  std::string hash;
  if (::crypt_gensalt_rn("$2b$", static_cast<unsigned>(cost), nullptr, 0, salt.data(), salt.size()) !=
      nullptr) {
    hash = Crypt(password, salt.data());
  }
  if (hash.empty()) return absl::InternalError("the system's crypt library cannot make a bcrypt hash");
  return hash;
}

bool PasswordMatches(std::string_view password, std::string_view hash) {
  const std::optional<HashParts> parts = SplitHash(hash);
  // A hash imported from etcd 3.4 may be of a truncated password.
  password = password.substr(0, kMaxPasswordBytes);
  if (!parts || password.contains('\0')) return false;
  // libxcrypt's variants "a" and "x" differ from Go's on some bytes above 127.
  const std::string given =
      Crypt(std::string(password), fmt::format("$2b${:02}${}", parts->cost, parts->salt).c_str());
  return given.size() > kChecksumLetters && CRYPTO_memcmp(&given[given.size() - kChecksumLetters],
                                                          parts->checksum.data(), kChecksumLetters) == 0;
}

std::optional<int> CostOfHash(std::string_view hash) {
  const std::optional<HashParts> parts = SplitHash(hash);
  return parts ? std::optional(parts->cost) : std::nullopt;
}

CheckedPasswords::CheckedPasswords() : key_(SHA256_DIGEST_LENGTH, '\0') {
  const int result = RAND_bytes(reinterpret_cast<unsigned char*>(key_.data()), SHA256_DIGEST_LENGTH);
  CAIRN_ASSERT(result == 1, "the random generator has failed");
}

std::string CheckedPasswords::DigestOf(std::string_view password, std::string_view account) const {
  const std::string text =
      fmt::format("{}:{}{}", account.size(), account, password.substr(0, kMaxPasswordBytes));
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  const unsigned char* const result = HMAC(EVP_sha256(), key_.data(), SHA256_DIGEST_LENGTH,
                                           reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                                           reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  CAIRN_ASSERT(result != nullptr, "HMAC-SHA-256 is not available");
  return digest;
}

std::optional<bool> CheckedPasswords::Find(const std::string& digest) const {
  const absl::MutexLock lock(&mu_);
  if (matches_.contains(digest)) return true;
  return mismatches_.contains(digest) ? std::optional(false) : std::nullopt;
}

void CheckedPasswords::Add(std::string digest, bool matched) {
  const absl::MutexLock lock(&mu_);
  std::unordered_set<std::string>& digests = matched ? matches_ : mismatches_;
  if (digests.size() >= kMaxCheckedPasswords) digests.erase(digests.begin());
  digests.insert(std::move(digest));
}

constexpr std::size_t kPasswordFileBytes = 4096;

std::string PasswordIn(std::string_view text) {
  text = SkipByteOrderMarks(text);
  while (text.ends_with('\n') || text.ends_with('\r')) text.remove_suffix(1);
  if (text.find_first_of(std::string_view("\r\n\0", 3)) != std::string_view::npos) return "";
  return std::string(text);
}

absl::StatusOr<std::string> ParseRootPassword(std::string_view text) {
  constexpr std::size_t kBcryptBytes = 72;
  // Only one line of UTF-8 passes below, and decoding changes no byte of that.
  std::string password = PasswordIn(DecodeText(text).value_or(""));
  if (password.empty() || password.size() > kBcryptBytes || text.size() >= kPasswordFileBytes ||
      !IsUtf8(password))
    return absl::FailedPreconditionError(
        fmt::format("it must hold one line of 1 to {} bytes in UTF-8", kBcryptBytes));
  return password;
}

absl::StatusOr<std::string> ReadRootPassword(const std::string& path) {
  const auto reject = [&](std::string_view why) {
    return absl::FailedPreconditionError(fmt::format("--root-password-file {}: {}", path, why));
  };
  // The file is read more than once.
  if (std::error_code error; std::filesystem::is_other(path, error))
    return reject("it is not a regular file");
  const files::FileHead file = files::ReadHead(path, kPasswordFileBytes);
  if (file.error != 0) return reject(ErrnoText(file.error));
  absl::StatusOr<std::string> password = ParseRootPassword(file.bytes);
  if (!password.ok()) return reject(MessageOf(password.status()));
  return password;
}

}  // namespace cairn::kv::auth
