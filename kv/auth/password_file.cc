#include "kv/auth/password_file.h"

#include <fmt/format.h>

#include <cstddef>
#include <filesystem>

#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/base/utf8.h"

namespace cairn::kv::auth {

constexpr std::size_t kPasswordFileBytes = 4096;

std::string PasswordIn(std::string_view text) {
  text = SkipByteOrderMarks(text);
  while (text.ends_with('\n') || text.ends_with('\r')) text.remove_suffix(1);
  return std::string(text);
}

absl::StatusOr<std::string> ParseRootPassword(std::string_view text) {
  constexpr std::size_t kBcryptBytes = 72;
  std::string password = PasswordIn(text);
  if (password.empty() || password.size() > kBcryptBytes || text.size() >= kPasswordFileBytes ||
      !IsUtf8(password) || password.find_first_of(std::string_view("\r\n\0", 3)) != std::string::npos)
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
