#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>

namespace cairn::ctl {

// Where passwords are read from. kTerminal is for commands whose standard input carries data.
enum class PasswordSource { kStdin, kTerminal, kNone };

// Reads one line. On a terminal it prompts on standard error and turns the echo off. Main thread only.
absl::StatusOr<std::string> ReadPassword(std::string_view prompt,
                                         PasswordSource source = PasswordSource::kStdin);

struct UserPassword {
  std::string user = {};  // Empty: no login.
  std::string password = {};
};

// Combines --user and --password. Without a password, splits `user` at its first colon, or else prompts.
absl::StatusOr<UserPassword> ResolveCredentials(UserPassword flags, PasswordSource source,
                                                std::string_view prompt = "Password: ");

}  // namespace cairn::ctl
