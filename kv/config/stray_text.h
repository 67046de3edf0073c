#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "kv/config/flags.h"

// Finds text in a value that its author did not mean as a part of it. systemd's environment files keep a
// comment after a value, Docker's also keep quotes and spaces, and pasting adds invisible characters.
namespace cairn::kv {

// Whether `text` begins or ends with a space, a control character or a character without width.
bool HasInvisibleEdge(std::string_view text);
// Whether `text` has a # after a space or a tab.
bool HasComment(std::string_view text);

// InvalidArgument if a setting that protects data would be accepted with such text, and miss its purpose.
absl::Status CheckProtectingValues(const FlagValues& flags);
// The same for the member's name and paths. REQUIRES: it has no data, since one in use may be anything.
absl::Status CheckNewNames(const FlagValues& flags);

}  // namespace cairn::kv
