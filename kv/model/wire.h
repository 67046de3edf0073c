#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

// A subset of the protobuf wire format, for paths where a parsed message would copy values. Tests compare it
// with protobuf.
namespace cairn::kv::wire {

enum class Type : std::uint8_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };

constexpr std::size_t VarintSize(std::uint64_t value) {
  std::size_t size = 1;
  while (value >= 0x80) {
    value >>= 7;
    ++size;
  }
  return size;
}

inline void AppendVarint(std::string& out, std::uint64_t value) {
  while (value >= 0x80) {
    out.push_back(static_cast<char>(value | 0x80));
    value >>= 7;
  }
  out.push_back(static_cast<char>(value));
}

inline void AppendTag(std::string& out, std::uint32_t field, Type type) {
  AppendVarint(out, (std::uint64_t{field} << 3) | static_cast<std::uint64_t>(type));
}

// A scalar field as proto3 writes it: zero is left out.
inline void AppendInt(std::string& out, std::uint32_t field, std::int64_t value) {
  if (value == 0) return;
  AppendTag(out, field, Type::kVarint);
  AppendVarint(out, static_cast<std::uint64_t>(value));
}

// AppendInt() for consecutive fields from `first`, with one check of the capacity. REQUIRES: at most
// field 15.
void AppendInts(std::string& out, std::uint32_t first, std::initializer_list<std::int64_t> values);

// Omits an empty value.
inline void AppendBytes(std::string& out, std::uint32_t field, std::string_view value) {
  if (value.empty()) return;
  AppendTag(out, field, Type::kBytes);
  AppendVarint(out, value.size());
  out.append(value);
}

// Iterates over the fields of an encoded message without copying. Check ok() after Next() returns false.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  // Advances to the next field. Returns false at the end or on malformed input.
  bool Next();
  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] std::uint32_t field() const { return field_; }
  [[nodiscard]] Type type() const { return type_; }
  [[nodiscard]] std::uint64_t varint() const { return varint_; }  // Also for fixed-width fields.
  [[nodiscard]] std::string_view bytes() const { return bytes_; }

 private:
  bool Fail() {
    ok_ = false;
    return false;
  }
  std::string_view rest_;
  std::string_view bytes_;
  std::uint64_t varint_ = 0;
  std::uint32_t field_ = 0;
  Type type_ = Type::kVarint;
  bool ok_ = true;
};

// Consumes a varint from the front of `bytes`; nullopt if it is malformed.
std::optional<std::uint64_t> TakeVarint(std::string_view& bytes);

}  // namespace cairn::kv::wire
