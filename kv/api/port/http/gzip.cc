#include "kv/api/port/http/gzip.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <zlib.h>

#include <array>
#include <memory>

#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

constexpr int kGzipWindowBits = MAX_WBITS + 16;

z_stream ZlibStreamOf(std::string_view input) {
  z_stream stream{};
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(input.data()));
  stream.avail_in = static_cast<uInt>(input.size());
  return stream;
}

}  // namespace

std::string Gzip(std::string_view bytes) {
  z_stream stream = ZlibStreamOf(bytes);
  int result = deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, kGzipWindowBits, 8, Z_DEFAULT_STRATEGY);
  CAIRN_ASSERT(result == Z_OK, "deflateInit2: {}", result);
  std::string packed(deflateBound(&stream, bytes.size()), '\0');
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  result = deflate(&stream, Z_FINISH);
  CAIRN_ASSERT(result == Z_STREAM_END, "deflate: {}", result);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

absl::StatusOr<std::string> Gunzip(std::string_view packed, std::size_t limit) {
  z_stream stream = ZlibStreamOf(packed);
  int result = inflateInit2(&stream, kGzipWindowBits);
  const std::unique_ptr<z_stream, decltype(&inflateEnd)> end(&stream, &inflateEnd);
  std::string bytes;
  std::array<char, 8 << 10> buffer;
  while (result == Z_OK) {
    stream.next_out = reinterpret_cast<Bytef*>(buffer.data());
    stream.avail_out = buffer.size();
    result = inflate(&stream, Z_NO_FLUSH);
    const std::size_t produced = buffer.size() - stream.avail_out;
    if (produced > limit - bytes.size()) return absl::ResourceExhaustedError("too large after decompression");
    bytes.append(buffer.data(), produced);
    if (result == Z_STREAM_END && stream.avail_in > 0) result = inflateReset(&stream);  // Another member.
  }
  if (result == Z_STREAM_END) return bytes;
  return absl::InvalidArgumentError(stream.msg != nullptr ? stream.msg : "unexpected EOF");
}

bool AcceptsGzip(std::string_view accept_encoding) {
  std::string text = absl::AsciiStrToLower(std::string(accept_encoding));
  std::erase(text, ' ');
  constexpr std::string_view kWeighted = "gzip;q=";
  for (const absl::string_view part : absl::StrSplit(text, ',')) {
    const std::string_view coding(part.data(), part.size());
    if (coding == "gzip") return true;
    if (coding.starts_with(kWeighted))
      return coding.find_first_not_of("0.", kWeighted.size()) != std::string_view::npos;
  }
  return false;
}

}  // namespace cairn::kv::api
