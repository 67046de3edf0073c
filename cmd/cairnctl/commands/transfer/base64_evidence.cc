#include "cmd/cairnctl/commands/transfer/base64_evidence.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>

#include <algorithm>

#include "cmd/cairnctl/output/go_text.h"
#include "raft/utf8/utf8.h"

namespace cairn::ctl {

std::optional<std::string> DecodeCanonicalBase64(std::string_view text) {
  std::string bytes;
  if (text.size() % 4 != 0 || !absl::Base64Unescape({text.data(), text.size()}, &bytes) ||
      Base64(bytes) != text)
    return std::nullopt;
  return bytes;
}

bool IsBase64OfText(std::string_view text) {
  const std::string bytes = DecodeCanonicalBase64(text).value_or("");
  const auto is_control = [](unsigned char c) { return absl::ascii_iscntrl(c) && !absl::ascii_isspace(c); };
  if (bytes.empty() || std::ranges::any_of(bytes, is_control) || !IsUtf8(bytes)) return false;
  // The shorter a word without padding is, the plainer its decoding has to be.
  if (text.ends_with('=') || text.size() >= 16) return true;
  return std::ranges::all_of(bytes, text.size() >= 8 ? absl::ascii_isascii : absl::ascii_isalnum);
}

void Base64Evidence::Add(std::string_view text) {
  if (!possible_ || text.empty()) return;
  ++strings_;
  if (IsBase64OfText(text)) {
    ++readable_;
  } else {
    possible_ = DecodeCanonicalBase64(text).has_value();
  }
}

}  // namespace cairn::ctl
