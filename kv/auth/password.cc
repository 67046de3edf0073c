#include "kv/auth/password.h"

#include <crypt.h>
#include <openssl/crypto.h>

#include <array>
#include <memory>

namespace cairn::kv::auth {
namespace {

constexpr std::size_t kMaxPasswordBytes = 72;
constexpr std::size_t kHashBytes = 60;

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
  if (password.find('\0') != std::string::npos)
    return absl::InvalidArgumentError("bcrypt: password contains a zero byte");
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> salt{};
  std::string hash;
  if (::crypt_gensalt_rn("$2b$", static_cast<unsigned>(cost), nullptr, 0, salt.data(), salt.size()) !=
      nullptr) {
    hash = Crypt(password, salt.data());
  }
  if (hash.empty()) return absl::InternalError("the system's crypt library cannot make a bcrypt hash");
  return hash;
}

bool PasswordMatches(std::string_view password, const std::string& hash) {
  if (!IsPasswordHash(hash) || password.find('\0') != std::string_view::npos) return false;
  // A hash imported from etcd 3.4 may be of a truncated password.
  const std::string given = Crypt(std::string(password.substr(0, kMaxPasswordBytes)), hash.c_str());
  return given.size() == hash.size() && CRYPTO_memcmp(given.data(), hash.data(), hash.size()) == 0;
}

bool IsPasswordHash(const std::string& text) {
  return text.size() == kHashBytes && text.starts_with("$2") &&
         ::crypt_checksalt(text.c_str()) != CRYPT_SALT_INVALID;
}

}  // namespace cairn::kv::auth
