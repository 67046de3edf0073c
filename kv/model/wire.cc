#include "kv/model/wire.h"

#include <array>
#include <cstring>

#include "raft/base/assert.h"

namespace cairn::kv::wire {
namespace {

// Tags and lengths have 32 bits; protobuf rejects longer encodings.
constexpr std::size_t kMaxVarint32Bytes = 5;

// These two functions return the number of bytes consumed, or 0 on error. GCC would pass a std::optional
// through memory, which stalls the CPU on every field.
std::size_t ConsumeFixed(std::string_view& bytes, std::size_t size, std::uint64_t& value) {
  if (bytes.size() < size) return 0;
  value = 0;
  for (std::size_t i = 0; i < size; ++i) {
    value |= std::uint64_t{static_cast<std::uint8_t>(bytes[i])} << (8 * i);
  }
  bytes.remove_prefix(size);
  return size;
}

inline std::size_t ConsumeVarint(std::string_view& bytes, std::uint64_t& value) {
  value = 0;
  for (std::size_t i = 0; i < bytes.size() && i < 10; ++i) {
    const auto byte = static_cast<std::uint8_t>(bytes[i]);
    value |= std::uint64_t{byte & 0x7fU} << (7 * i);
    if ((byte & 0x80U) == 0) {
      bytes.remove_prefix(i + 1);
      return i + 1;
    }
  }
  return 0;
}

}  // namespace

void AppendInts(std::string& out, std::uint32_t first, std::initializer_list<std::int64_t> values) {
  constexpr std::size_t kOneByteTags = 16;
  CAIRN_ASSERT(first + values.size() <= kOneByteTags, "{} fields from {}", values.size(), first);
  std::array<char, kOneByteTags * (1 + VarintSize(UINT64_MAX))> buffer;
  char* end = buffer.data();
  for (const std::int64_t value : values) {
    const std::uint32_t field = first++;
    if (value == 0) continue;
    *end++ = static_cast<char>(field << 3);
    auto rest = static_cast<std::uint64_t>(value);
    for (; rest >= 0x80; rest >>= 7) *end++ = static_cast<char>(rest | 0x80);
    *end++ = static_cast<char>(rest);
  }
  out.append(buffer.data(), static_cast<std::size_t>(end - buffer.data()));
}

std::optional<std::uint64_t> TakeVarint(std::string_view& bytes) {
  std::uint64_t value = 0;
  if (ConsumeVarint(bytes, value) == 0) return std::nullopt;
  return value;
}

bool FieldReader::Next() {
  if (!ok_ || rest_.empty()) return false;
  std::uint64_t value = 0;
  std::size_t taken = ConsumeVarint(rest_, value);
  if (taken == 0 || taken > kMaxVarint32Bytes) return Fail();
  // Drops bits beyond 32, as protobuf does.
  const auto tag = static_cast<std::uint32_t>(value);
  field_ = tag >> 3;
  type_ = static_cast<Type>(tag & 7);
  if (field_ == 0) return Fail();
  switch (type_) {
    case Type::kVarint:
    case Type::kBytes:
      taken = ConsumeVarint(rest_, value);
      break;
    case Type::kFixed64:
      taken = ConsumeFixed(rest_, 8, value);
      break;
    case Type::kFixed32:
      taken = ConsumeFixed(rest_, 4, value);
      break;
    default:
      return Fail();  // Groups, which neither cairn nor etcd clients write.
  }
  if (taken == 0) return Fail();
  varint_ = value;
  if (type_ == Type::kBytes) {
    if (taken > kMaxVarint32Bytes || value > rest_.size()) return Fail();
    bytes_ = rest_.substr(0, value);
    rest_.remove_prefix(value);
  }
  return true;
}

}  // namespace cairn::kv::wire
