#include "kv/auth/password_file.h"

#include <fmt/format.h>

#include <cstddef>
#include <filesystem>

#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/utf8.h"

namespace cairn::kv::auth {

std::string PasswordIn(std::string_view text) {
  text = SkipByteOrderMarks(text);
  while (text.ends_with('\n') || text.ends_with('\r')) text.remove_suffix(1);
  return std::string(text);
}

absl::StatusOr<std::string> ReadRootPassword(const std::string& path) {
  constexpr std::size_t kBcryptBytes = 72;
  constexpr std::size_t kFileBytes = 4096;
  const auto reject = [&](std::string_view why) {
    return absl::FailedPreconditionError(fmt::format("--root-password-file {}: {}", path, why));
  };
  // It is read more than once.
  if (std::error_code error; std::filesystem::is_other(path, error))
    return reject("it is not a regular file");
  const files::FileHead file = files::ReadHead(path, kFileBytes);
  if (file.error != 0) return reject(ErrnoText(file.error));
  std::string password = PasswordIn(file.bytes);
  if (password.empty() || password.size() > kBcryptBytes || file.bytes.size() == kFileBytes ||
      !IsUtf8(password) || password.find_first_of(std::string_view("\r\n\0", 3)) != std::string::npos)
    return reject(fmt::format("it must hold one line of 1 to {} bytes in UTF-8", kBcryptBytes));
  return password;
}

}  // namespace cairn::kv::auth
