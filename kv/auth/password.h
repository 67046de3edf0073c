#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>

namespace cairn::kv::auth {

// bcrypt, from libxcrypt. Hashing and matching take tens of milliseconds: not for a poller or the applier.

// InvalidArgument for a password that bcrypt would truncate: above 72 bytes, or with a zero byte.
absl::StatusOr<std::string> HashPassword(const std::string& password, int cost);
bool PasswordMatches(std::string_view password, const std::string& hash);
bool IsPasswordHash(const std::string& text);

}  // namespace cairn::kv::auth
