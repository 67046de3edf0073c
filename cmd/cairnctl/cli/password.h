#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>

namespace cairn::ctl {

// kTerminal is for commands whose standard input carries data.
enum class PasswordSource { kStdin, kTerminal };

// Reads one line. On a terminal it prompts on standard error and turns the echo off. Main thread only.
absl::StatusOr<std::string> ReadPassword(std::string_view prompt,
                                         PasswordSource source = PasswordSource::kStdin);

struct Credentials {
  std::string user = {};  // Empty: no login.
  std::string password = {};
};

// From --user and --password: without a password, `user` is name:password, or else the password is read.
absl::StatusOr<Credentials> ResolveCredentials(Credentials flags, PasswordSource source,
                                               std::string_view prompt = "Password: ");

}  // namespace cairn::ctl
