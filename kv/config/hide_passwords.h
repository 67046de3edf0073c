#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <span>
#include <string>
#include <string_view>

namespace cairn::kv {

// Overwrites the passwords and tokens in the arguments of this process, which every user of the host can
// read. `argv` then points to intact copies. It knows the flags of all of cairn's programs, because the
// arguments of `cairnctl lock` may hold another command line. REQUIRES: no other thread runs yet.
inline void HidePasswords(int argc, char** argv) {
  constexpr std::string_view kSecrets[] = {"password", "dest-password", "new-user-password",
                                           "discovery-password", "auth-jwt-token"};
  constexpr std::string_view kLogins[] = {"user", "dest-user",
                                          "discovery-user"};  // Each takes NAME:PASSWORD.
  static auto* const copies = new std::deque<std::string>;    // Never freed, like the originals.
  std::string_view previous_flag;
  bool after_user = false;
  bool after_user_add = false;
  for (char*& argument : std::span(argv, static_cast<std::size_t>(argc))) {
    const std::string_view text = copies->emplace_back(argument);
    char* const original = argument;
    argument = copies->back().data();
    const auto hide_from = [&](std::size_t start) {
      std::fill(original + start, original + text.size(), 'x');
    };
    const auto hide_value = [&](std::string_view flag, std::size_t start) {
      if (std::ranges::count(kSecrets, flag) > 0) hide_from(start);
      const std::size_t colon = text.find(':', start);
      if (colon != std::string_view::npos && (after_user_add || std::ranges::count(kLogins, flag) > 0))
        hide_from(colon + 1);
    };
    hide_value(previous_flag, 0);
    previous_flag = text.starts_with('-') ? text.substr(text.starts_with("--") ? 2 : 1) : "";
    if (const std::size_t equals = previous_flag.find('='); equals != std::string_view::npos)
      hide_value(previous_flag.substr(0, equals), text.find('=') + 1);
    // Under the name etcdctl, the words of a command may be abbreviated.
    const auto abbreviates = [text](std::string_view word) {
      return !text.empty() && word.starts_with(text);
    };
    after_user_add = after_user_add || (after_user && abbreviates("add"));
    after_user = after_user || abbreviates("user");
  }
}

}  // namespace cairn::kv
