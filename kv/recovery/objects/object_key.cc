#include "kv/recovery/objects/object_key.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>

#include "kv/config/settings_text.h"
#include "raft/base/status.h"
#include "raft/base/utf8.h"

namespace cairn::kv::recovery {
namespace {

constexpr std::size_t kKeyBytes = 32;

// Returns nothing if the text is neither hex nor base64.
std::string DecodeKeyText(std::string_view bytes) {
  std::string text;
  for (const std::string& line : TextLines(bytes))
    text += TrimQuotes(std::string_view(line).substr(0, line.find('#')));
  std::string hex = text.substr(text.starts_with("0x") ? 2 : 0);
  std::erase(hex, ' ');
  if (std::ranges::all_of(hex, absl::ascii_isxdigit))
    return hex.size() % 2 == 0 ? absl::HexStringToBytes(hex) : "";
  // Words in one case are a passphrase, although they decode.
  if (!IsAlphanumericOr(text, "+/-_=") || std::ranges::none_of(text, absl::ascii_isupper)) return "";
  std::string decoded;
  return absl::Base64Unescape(text, &decoded) || absl::WebSafeBase64Unescape(text, &decoded) ? decoded : "";
}

}  // namespace

absl::StatusOr<ObjectKey> ParseObjectKey(std::string_view bytes) {
  std::string material = DecodeKeyText(bytes);
  if (material.size() < kKeyBytes && bytes.size() % kKeyBytes == 0 && !IsUtf8(bytes)) material = bytes;
  if (material.size() < kKeyBytes) {
    return absl::InvalidArgumentError(fmt::format(
        "{}; a key is 32 random bytes, raw, in hex or in base64, as from `openssl rand -hex 32`",
        material.empty() ? "found no key" : fmt::format("the key has only {} bytes", material.size())));
  }
  if (sodium_init() < 0) return absl::InternalError("libsodium could not start");
  std::array<unsigned char, 40> digest;
  crypto_generichash(digest.data(), digest.size(), reinterpret_cast<const unsigned char*>(material.data()),
                     material.size(), nullptr, 0);
  ObjectKey key{.id = {digest.begin() + kKeyBytes, digest.end()}};
  std::copy_n(digest.begin(), kKeyBytes, key.secret.begin());
  return key;
}

absl::StatusOr<ObjectKey> ReadObjectKey(const std::string& path) {
  const absl::StatusOr<std::string> bytes = ReadSettingsFile(path);
  if (!bytes.ok() && (path.ends_with('=') || !path.starts_with('/')) && ParseObjectKey(path).ok())
    return absl::InvalidArgumentError(
        "cannot open the key file, whose name looks like a key: pass the path of a file");
  if (!bytes.ok()) return absl::InvalidArgumentError(fmt::format("key file: {}", MessageOf(bytes.status())));
  absl::StatusOr<ObjectKey> key = ParseObjectKey(*bytes);
  return key.ok() ? key : Annotate(key.status(), "key file " + path);
}

}  // namespace cairn::kv::recovery
