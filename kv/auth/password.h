#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>

namespace cairn::kv::auth {

// bcrypt, from libxcrypt. Hashing and matching take from a millisecond to days: see PasswordQueue.

// InvalidArgument for a password that bcrypt would truncate: above 72 bytes, or with a zero byte.
absl::StatusOr<std::string> HashPassword(const std::string& password, int cost);
bool PasswordMatches(std::string_view password, std::string_view hash);
// Returns the bcrypt cost, or nullopt if etcd could not parse `hash`.
std::optional<int> CostOfHash(std::string_view hash);

// The results of recent password checks. Go clients log in again for every stream, so after an auth change
// or a restart all of them do at once. After a new password, those with the old one keep trying, and their
// hashes would starve the others of that user. Holds only digests under a random key. Thread-safe.
class CheckedPasswords {
 public:
  CheckedPasswords();

  // `account` must change with the user's hash. It must also name the user, or the response time would tell
  // that two names are both unknown.
  [[nodiscard]] std::string DigestOf(std::string_view password, std::string_view account) const;
  [[nodiscard]] std::optional<bool> Find(const std::string& digest) const;  // Whether it has matched.
  void Add(std::string digest, bool matched);

 private:
  std::string key_;
  mutable absl::Mutex mu_;
  // Two sets, so that guesses displace no match.
  std::unordered_set<std::string> matches_ ABSL_GUARDED_BY(mu_);
  std::unordered_set<std::string> mismatches_ ABSL_GUARDED_BY(mu_);
};

// A file's text without the byte order mark and the final line ends that editors add. Empty unless that
// leaves one line.
[[nodiscard]] std::string PasswordIn(std::string_view text);

// PasswordIn(), if bcrypt and every client can use the result. An error never contains the text.
absl::StatusOr<std::string> ParseRootPassword(std::string_view text);

// Reads --root-password-file. An error never contains the file's text.
absl::StatusOr<std::string> ReadRootPassword(const std::string& path);

}  // namespace cairn::kv::auth
