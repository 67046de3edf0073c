#include "jepsen/cluster/pipe.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace cairn::jepsen {

void Pipe::Read(Link& link, Time now, Rng& rng) {
  static thread_local std::array<char, 64 << 10> buffer;
  if (!wants_to_read()) return;
  const ssize_t got = recv(from_, buffer.data(), buffer.size(), 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  Chunk chunk;
  if (got > 0) {
    chunk.bytes.assign(buffer.data(), static_cast<std::size_t>(got));
  } else {
    ended_ = true;
    reset_ = got < 0;
  }
  // TCP preserves order, despite jitter.
  chunk.arrival = link.ArrivalOf(chunk.bytes.size(), now, rng);
  if (!chunks_.empty()) chunk.arrival = std::max(chunk.arrival, chunks_.back().arrival);
  waiting_bytes_ += chunk.bytes.size();
  chunks_.push_back(std::move(chunk));
}

void Pipe::Write(Time now) {
  while (!done_ && !chunks_.empty() && chunks_.front().arrival <= now) {
    Chunk& chunk = chunks_.front();
    if (chunk.bytes.empty()) {
      done_ = true;
      broken_ = reset_;
      if (!reset_) shutdown(to_, SHUT_WR);
      return;
    }
    const ssize_t sent =
        send(to_, chunk.bytes.data() + chunk.written, chunk.bytes.size() - chunk.written, MSG_NOSIGNAL);
    if (sent < 0) {
      if (errno == EAGAIN || errno == EINTR) return;
      done_ = true;  // The reverse pipe reports this to the sender, unless it is cut.
      return;
    }
    chunk.written += static_cast<std::size_t>(sent);
    if (chunk.written < chunk.bytes.size()) return;
    waiting_bytes_ -= chunk.bytes.size();
    chunks_.pop_front();
  }
}

void Pipe::CapArrivals(Time latest) {
  for (Chunk& chunk : chunks_) chunk.arrival = std::min(chunk.arrival, latest);
}

std::optional<Pipe::Time> Pipe::next_arrival() const {
  if (done_ || chunks_.empty()) return std::nullopt;
  return chunks_.front().arrival;
}

}  // namespace cairn::jepsen
