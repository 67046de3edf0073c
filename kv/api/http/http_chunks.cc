#include "kv/api/http/http_chunks.h"

#include <algorithm>
#include <charconv>
#include <optional>

namespace cairn::kv::api {
namespace {

constexpr std::string_view kEndOfLine = "\r\n";
constexpr std::size_t kMaxLine = 1024;  // Of a size and what is said about it, or of a trailer.
constexpr std::size_t kMaxTrailers = 8192;

// "1a" or "1a;name=value".
std::optional<std::size_t> ParseSize(std::string_view line) {
  line = line.substr(0, line.find(';'));
  while (line.ends_with(' ') || line.ends_with('\t')) line.remove_suffix(1);
  std::size_t size = 0;
  const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), size, 16);
  if (error != std::errc() || end != line.data() + line.size()) return std::nullopt;
  return size;
}

}  // namespace

HttpChunks::State HttpChunks::Take(std::string& in, std::string& body, std::size_t limit) {
  std::string_view rest = in;
  State state = State::kMore;
  for (bool stuck = false; state == State::kMore && !stuck;) state = Step(rest, body, limit, stuck);
  in.erase(0, in.size() - rest.size());
  return state;
}

// Stuck: nothing more can be understood yet.
HttpChunks::State HttpChunks::Step(std::string_view& rest, std::string& body, std::size_t limit,
                                   bool& stuck) {
  if (expects_ == Expects::kData) {
    const std::size_t taken = std::min(left_, rest.size());
    body.append(rest.substr(0, taken));
    rest.remove_prefix(taken);
    left_ -= taken;
    stuck = left_ > 0;
    if (!stuck) expects_ = Expects::kEndOfData;
    return State::kMore;
  }
  const std::size_t end = rest.find(kEndOfLine);
  if (end == std::string_view::npos) {
    stuck = true;
    return rest.size() > kMaxLine ? State::kBad : State::kMore;
  }
  const std::string_view line = rest.substr(0, end);
  rest.remove_prefix(end + kEndOfLine.size());
  if (expects_ == Expects::kEndOfData) {
    expects_ = Expects::kSize;
    return line.empty() ? State::kMore : State::kBad;
  }
  if (expects_ == Expects::kTrailer) {
    trailer_bytes_ += line.size();
    if (line.empty()) return State::kDone;
    return trailer_bytes_ > kMaxTrailers ? State::kBad : State::kMore;
  }
  const std::optional<std::size_t> size = line.size() > kMaxLine ? std::nullopt : ParseSize(line);
  if (!size) return State::kBad;
  if (*size > limit - body.size()) return State::kTooLarge;
  left_ = *size;
  expects_ = left_ > 0 ? Expects::kData : Expects::kTrailer;
  return State::kMore;
}

}  // namespace cairn::kv::api
