// Tells other tools' base64 from text, in objects whose fields do not show their format.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cairn::ctl {

// Accepts only the form that tools write: padded, without spaces, and in the standard alphabet.
std::optional<std::string> DecodeCanonicalBase64(std::string_view text);

// Whether `text` decodes to readable text, and is unlikely to do so by chance, as "disk" or "0400" do.
bool IsBase64OfText(std::string_view text);

// Weighs all keys, or all values, of a file.
class Base64Evidence {
 public:
  void Add(std::string_view text);
  // A tool encodes every string, so one that is not base64 settles it. Some may be binary, but a few
  // readable ones among many are chance.
  [[nodiscard]] bool likely() const { return possible_ && readable_ > 0 && readable_ * 10 >= strings_; }

 private:
  bool possible_ = true;
  std::uint64_t strings_ = 0;
  std::uint64_t readable_ = 0;
};

}  // namespace cairn::ctl
