#include "kv/api/protocol/wire.h"

#include <array>
#include <utility>

namespace cairn::kv::api {
namespace {

// Smaller pieces are copied, since their owners may be much larger.
constexpr std::size_t kCopyBelow = 2048;

// Five fields of at most 1 + 10 bytes, and a tag and a length of one byte each.
constexpr std::size_t kMaxHeaderBytes = 2 + 5 * 11;
static_assert(kMaxHeaderBytes - 2 < 128, "the header's length must fit a one-byte varint");

class HeaderBytes {
 public:
  explicit HeaderBytes(const HeaderFields& header) {
    bytes_[0] = 1 << 3 | 2;  // Field 1, length-delimited.
    Put(1, header.cluster_id);
    Put(2, header.member_id);
    Put(3, static_cast<std::uint64_t>(header.revision));
    Put(4, header.raft_term);
    Put(5, header.leader_id);
    bytes_[1] = static_cast<char>(size_ - 2);
  }
  [[nodiscard]] std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  void Put(int field, std::uint64_t value) {
    if (value == 0) return;
    bytes_[size_++] = static_cast<char>(field << 3);  // Varint.
    while (value >= 0x80) {
      bytes_[size_++] = static_cast<char>(value | 0x80);
      value >>= 7;
    }
    bytes_[size_++] = static_cast<char>(value);
  }

  std::array<char, kMaxHeaderBytes> bytes_;
  std::size_t size_ = 2;
};

// Copies `prefix` and [first, last) into one piece.
Bytes Copy(std::string_view prefix, const Bytes* first, const Bytes* last) {
  std::size_t size = prefix.size();
  for (const Bytes* piece = first; piece != last; ++piece) size += piece->view.size();
  std::string bytes;
  bytes.reserve(size);
  bytes += prefix;
  for (const Bytes* piece = first; piece != last; ++piece) bytes += piece->view;
  return Bytes::Own(std::move(bytes));
}

EncodedMessage Encode(std::string_view prefix, const EncodedMessage& body) {
  const Bytes* const end = body.data() + body.size();
  const Bytes* run = body.data();  // Start of the small pieces not yet copied.
  EncodedMessage message;
  for (const Bytes* piece = run; piece != end; ++piece) {
    if (piece->view.size() < kCopyBelow) continue;
    if (run != piece || !prefix.empty()) message.push_back(Copy(std::exchange(prefix, {}), run, piece));
    message.push_back(*piece);
    run = piece + 1;
  }
  if (run != end || !prefix.empty()) message.push_back(Copy(prefix, run, end));
  return message;
}

}  // namespace

std::size_t SizeOf(const EncodedMessage& message) {
  std::size_t size = 0;
  for (const Bytes& piece : message) size += piece.view.size();
  return size;
}

std::string EncodeHeader(const HeaderFields& header) { return std::string(HeaderBytes(header).view()); }

EncodedMessage EncodeResponse(const HeaderFields& header, const EncodedMessage& body) {
  return Encode(HeaderBytes(header).view(), body);
}

EncodedMessage EncodePieces(const EncodedMessage& message) { return Encode({}, message); }

EncodedMessage EncodeMessage(const google::protobuf::MessageLite& message) {
  return {Bytes::Own(message.SerializeAsString())};
}

bool ParseMessage(const Bytes& bytes, google::protobuf::MessageLite& message) {
  return message.ParseFromArray(bytes.view.data(), static_cast<int>(bytes.view.size()));
}

}  // namespace cairn::kv::api
