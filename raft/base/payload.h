#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace cairn {

// Immutable, reference-counted bytes with a checksum. The log, the transport and the state machine share them
// without copying.
//
// The proposer computes the checksum once. Code that reads a payload from disk or network must verify it.
class Payload {
 public:
  Payload() = default;

  // Takes the bytes over and checksums them.
  static Payload FromString(std::string bytes);

  // Wraps bytes that `owner`, such as a network buffer, keeps alive. Does not verify `checksum`.
  static Payload FromParts(std::shared_ptr<const void> owner, std::string_view bytes,
                           std::uint64_t checksum) {
    return Payload(std::move(owner), bytes, checksum);
  }

  [[nodiscard]] std::string_view bytes() const { return bytes_; }
  [[nodiscard]] std::size_t size() const { return bytes_.size(); }
  [[nodiscard]] bool empty() const { return bytes_.empty(); }
  [[nodiscard]] std::uint64_t checksum() const { return checksum_; }
  // Keeps bytes() alive. Null if they are empty or have static lifetime.
  [[nodiscard]] const std::shared_ptr<const void>& owner() const { return owner_; }

  // Whether the bytes match the checksum.
  [[nodiscard]] bool Verify() const;

  friend bool operator==(const Payload& a, const Payload& b) {
    return a.checksum_ == b.checksum_ && a.bytes_ == b.bytes_;
  }

 private:
  Payload(std::shared_ptr<const void> owner, std::string_view bytes, std::uint64_t checksum)
      : owner_(std::move(owner)), bytes_(bytes), checksum_(checksum) {}

  std::shared_ptr<const void> owner_;
  std::string_view bytes_;
  std::uint64_t checksum_ = kEmptyChecksum;

  static constexpr std::uint64_t kEmptyChecksum = 0x2d06800538d394c2;  // XXH3-64 of "", checked by a test.
};

}  // namespace cairn
