#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// An interned string. IDs are equal exactly if the strings are.
using TextId = std::uint32_t;

// No value; distinct from the empty string.
constexpr TextId kNoText = 0;

// A value that differs from every interned string.
constexpr TextId kOtherText = ~TextId{0};

// Interns strings, so that ten million operations fit in memory and compare quickly. Most values are decimal
// numbers below 2^31 - 1, which are encoded in the ID and need no storage.
class TextPool {
 public:
  TextId IdOf(std::string_view text);
  // REQUIRES: `id` comes from this pool and is not kNoText.
  std::string TextOf(TextId id) const;
  // Like TextOf(), without a copy. A number is formatted into `scratch`.
  std::string_view ViewOf(TextId id, std::string& scratch) const;

 private:
  // By ID - 1. The keys of `ids_` point into the strings, so these must not move.
  std::vector<std::unique_ptr<std::string>> texts_;
  absl::flat_hash_map<std::string_view, TextId> ids_;
};

// The operations on a single key.
enum class KeyCall : std::uint8_t {
  kGet,
  kPut,
  kCas,  // Writes `value` if the key holds `from`.
  kDelete,
  kAppend,  // Appends `value` to the key's string.
};

// A compact operation on one key, for histories with millions of them. Incomplete reads and definite failures
// carry no information and are not stored.
struct KeyOperation {
  static constexpr Nanoseconds kNever = std::numeric_limits<Nanoseconds>::max();
  static constexpr std::int32_t kNotReported = -1;

  Nanoseconds start = 0;
  Nanoseconds end = kNever;       // kNever if the outcome is unknown.
  std::int64_t revision = 0;      // From the response header; 0 if not reported.
  std::int64_t mod_revision = 0;  // Returned by a get; 0 if not reported or absent.
  std::uint32_t process = 0;
  TextId key = kNoText;
  TextId value = kNoText;  // Written or read; kNoText if the key is absent.
  TextId from = kNoText;   // The expected value of a CAS.
  // The version that a get read (0 if absent), or that a put or CAS produced.
  std::int32_t version = kNotReported;
  KeyCall call = KeyCall::kGet;
  bool known = false;    // The operation completed with a result.
  bool applied = false;  // A completed CAS swapped, or a completed delete found the key.

  bool operator==(const KeyOperation&) const = default;
};

// Operations on independent keys that all start with the value `initial`.
struct KeyHistory {
  std::vector<KeyOperation> operations;
  TextId initial = kNoText;
  TextPool texts;
};

// Converts back to a full record, for output.
Operation ToOperation(const KeyOperation& operation, const TextPool& texts);

}  // namespace cairn::jepsen
