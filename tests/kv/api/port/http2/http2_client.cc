#include "tests/kv/api/port/http2/http2_client.h"

#include <utility>

namespace cairn::kv::api {
namespace {

std::uint32_t FromBigEndian(std::string_view bytes) {
  std::uint32_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<std::uint8_t>(byte);
  return value;
}

// RFC 7541 §5.2, without Huffman coding.
std::string HpackString(const std::string& text) {
  if (text.size() < 127) return static_cast<char>(text.size()) + text;
  std::string length = "\x7f";
  std::size_t rest = text.size() - 127;
  for (; rest >= 128; rest >>= 7) length += static_cast<char>(rest | 128);
  return length + static_cast<char>(rest) + text;
}

}  // namespace

std::string BigEndian32(std::size_t value) {
  return {static_cast<char>(value >> 24), static_cast<char>(value >> 16), static_cast<char>(value >> 8),
          static_cast<char>(value)};
}

std::string Http2Frame(int type, int flags, int stream, std::string_view payload) {
  return (BigEndian32(payload.size()).substr(1) + static_cast<char>(type) + static_cast<char>(flags) +
          BigEndian32(stream))
      .append(payload);
}

std::string HeaderFrames(int stream, const HeaderList& fields) {
  constexpr std::size_t kFrameBytes = 16 << 10;
  std::string block;
  for (const auto& [name, value] : fields)
    block.append(1, '\0').append(HpackString(name)).append(HpackString(value));
  std::string bytes;
  for (std::size_t at = 0; at < block.size(); at += kFrameBytes) {
    bytes += Http2Frame(at == 0 ? NGHTTP2_HEADERS : NGHTTP2_CONTINUATION,
                        at + kFrameBytes >= block.size() ? NGHTTP2_FLAG_END_HEADERS : NGHTTP2_FLAG_NONE,
                        stream, block.substr(at, kFrameBytes));
  }
  return bytes;
}

HeaderList GrpcHead(const std::string& path, const HeaderList& metadata) {
  HeaderList head = {{":method", "POST"}, {":scheme", "http"}, {":path", path}};
  head.insert(head.end(), metadata.begin(), metadata.end());
  head.emplace_back("content-type", "application/grpc");
  return head;
}

std::string GrpcMessage(std::string_view bytes, char flags) {
  return (flags + BigEndian32(bytes.size())).append(bytes);
}

Http2Client::Http2Client(const Options& with_options) : options(with_options) {
  nghttp2_hd_inflater* made = nullptr;
  const int result = nghttp2_hd_inflate_new(&made);
  CAIRN_ASSERT(result == 0, "{}", nghttp2_strerror(result));
  inflater_.reset(made);
  if (!options.sends_preface) return;
  SendRaw(NGHTTP2_CLIENT_MAGIC);
  SendRaw(
      Http2Frame(NGHTTP2_SETTINGS, 0, 0,
                 BigEndian32(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE).substr(2) + BigEndian32(options.window)));
  SendRaw(Http2Frame(NGHTTP2_WINDOW_UPDATE, 0, 0, BigEndian32(1 << 30)));
}

int Http2Client::Open(const HeaderList& head) {
  streams.try_emplace(next_id_);
  SendRaw(HeaderFrames(next_id_, head));
  return std::exchange(next_id_, next_id_ + 2);
}

int Http2Client::Request(const HeaderList& head, std::string_view body) {
  const int id = Open(head);
  Send(id, body);
  End(id);
  return id;
}

void Http2Client::Cancel(int id) {
  streams[id].reset = NGHTTP2_CANCEL;
  SendRaw(Http2Frame(NGHTTP2_RST_STREAM, 0, id, BigEndian32(NGHTTP2_CANCEL)));
}

bool Http2Client::Flush(std::size_t limit) {
  for (bool more = true; more && socket.unsent.size() < limit;) {
    more = false;
    for (auto& [id, stream] : streams) more |= QueueData(id, stream);
  }
  return socket.Send(limit);
}

bool Http2Client::QueueData(int id, Stream& stream) {
  if (stream.reset || (stream.unsent.empty() && !stream.end_is_due)) return false;
  const std::int64_t open =
      std::min(connection_window_, stream.credit + settings[NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE]);
  if (open <= 0) return false;  // As in nghttp2, even an empty frame waits.
  const auto window = static_cast<std::size_t>(open);
  const std::size_t padding = std::min(options.padding, window - 1);
  std::string payload = stream.unsent.substr(0, std::min(options.frame_bytes, window - padding));
  stream.unsent.erase(0, payload.size());
  int flags = padding > 0 ? NGHTTP2_FLAG_PADDED : NGHTTP2_FLAG_NONE;
  if (padding > 0) payload.insert(0, 1, static_cast<char>(padding - 1)).append(padding - 1, '\0');
  if (stream.unsent.empty() && std::exchange(stream.end_is_due, false)) flags |= NGHTTP2_FLAG_END_STREAM;
  stream.credit -= std::ssize(payload);
  connection_window_ -= std::ssize(payload);
  SendRaw(Http2Frame(NGHTTP2_DATA, flags, id, payload));
  return true;
}

bool Http2Client::Receive(std::size_t limit) {
  if (!options.reads || !socket.Receive(limit)) return false;
  std::string_view rest = socket.received;
  while (rest.size() >= 9 + FromBigEndian(rest.substr(0, 3))) {
    const std::string_view payload = rest.substr(9, FromBigEndian(rest.substr(0, 3)));
    const int type = rest[3];
    const int flags = rest[4];
    const auto id = static_cast<int>(FromBigEndian(rest.substr(5, 4)));
    ++frames[type];
    if (id != 0) OnStreamFrame(type, flags, id, payload);
    if (id == 0 && flags != NGHTTP2_FLAG_ACK) OnConnectionFrame(type, payload);
    rest.remove_prefix(9 + payload.size());
  }
  socket.received.erase(0, socket.received.size() - rest.size());
  return true;
}

void Http2Client::OnConnectionFrame(int type, std::string_view payload) {
  if (type == NGHTTP2_WINDOW_UPDATE) connection_window_ += FromBigEndian(payload);
  if (type == NGHTTP2_PING) last_ping = payload;
  if (type == NGHTTP2_GOAWAY) {
    goaways.push_back({.last_stream = FromBigEndian(payload.substr(0, 4)),
                       .code = FromBigEndian(payload.substr(4, 4)),
                       .text = std::string(payload.substr(8))});
  }
  for (; type == NGHTTP2_SETTINGS && !payload.empty(); payload.remove_prefix(6))
    settings[payload[1]] = FromBigEndian(payload.substr(2, 4));
  if (options.acknowledges && (type == NGHTTP2_SETTINGS || type == NGHTTP2_PING))
    SendRaw(Http2Frame(type, NGHTTP2_FLAG_ACK, 0, payload));
}

void Http2Client::OnStreamFrame(int type, int flags, int id, std::string_view payload) {
  Stream unknown;  // Opened with SendRaw().
  Stream& stream = streams.contains(id) ? streams[id] : unknown;
  if (type == NGHTTP2_WINDOW_UPDATE) stream.credit += FromBigEndian(payload);
  if (type == NGHTTP2_RST_STREAM) stream.reset = FromBigEndian(payload);
  if (type != NGHTTP2_HEADERS && type != NGHTTP2_DATA) return;
  CAIRN_ASSERT(!stream.ended, "a frame after the end of stream {}", id);
  stream.ended = (flags & NGHTTP2_FLAG_END_STREAM) != 0;
  if (type == NGHTTP2_HEADERS) return DecodeFields(payload, stream);
  stream.body += payload;
  if (!payload.empty() && options.window > 0)
    SendRaw(Http2Frame(NGHTTP2_WINDOW_UPDATE, 0, id, BigEndian32(payload.size())));
}

void Http2Client::DecodeFields(std::string_view block, Stream& stream) {
  for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
    nghttp2_nv field{};
    const ssize_t used =
        nghttp2_hd_inflate_hd2(inflater_.get(), &field, &flags,
                               reinterpret_cast<const std::uint8_t*>(block.data()), block.size(), 1);
    CAIRN_ASSERT(used >= 0, "HPACK error {}", used);
    block.remove_prefix(static_cast<std::size_t>(used));
    if ((flags & NGHTTP2_HD_INFLATE_EMIT) == 0) continue;
    const std::string name(field.name, field.name + field.namelen);
    CAIRN_ASSERT(nghttp2_check_header_name(field.name, field.namelen) != 0, "the name {}", name);
    CAIRN_ASSERT(nghttp2_check_header_value_rfc9113(field.value, field.valuelen) != 0, "the value of {}",
                 name);
    stream.fields[name].assign(field.value, field.value + field.valuelen);
  }
  nghttp2_hd_inflate_end_headers(inflater_.get());
}

std::string Http2Client::Outcome(int id) {
  Stream& stream = streams.at(id);
  if (!stream.ended) return stream.reset ? "reset " + std::to_string(*stream.reset) : "open";
  if (!stream.fields.contains("grpc-status")) return "HTTP " + stream.fields[":status"];
  const std::string& text = stream.fields["grpc-message"];
  return stream.fields["grpc-status"] + (text.empty() ? "" : ": ") + text;
}

}  // namespace cairn::kv::api
