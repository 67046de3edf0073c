#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raft/base/types.h"
#include "raft/lineage/lineage.h"
#include "raft/replica/ports.h"

namespace cairn::raft {

// The handshake message, which identifies its sender.
struct Hello {
  static constexpr std::uint32_t kProtocol = 1;

  std::uint32_t protocol = kProtocol;
  ClusterId cluster;
  NodeId member;
  NodeId receiver;  // The member that the sender expects to reach.
  Incarnation incarnation;
  Lineage lineage = {};
  RunId run = {};
  // These two fields are for TransportHooks::admits_run.
  Index last = {};  // Of the sender's log.
  std::uint64_t token_checksum = 0;
  bool is_too_old = false;         // The sender runs a release before 0.8.0.
  std::uint64_t receiver_tag = 0;  // From TransportHooks::tag_of.

  friend bool operator==(const Hello&, const Hello&) = default;
};

// One gRPC message of the Exchange stream. Everything in it is optional.
struct Frame {
  std::optional<Hello> hello;
  std::string rejected;  // If set, why the sender rejects the stream. No frame follows.
  std::vector<PeerMessage> messages;

  // Microseconds on the sender's clock.
  std::optional<std::uint64_t> ping;
  struct Pong {
    std::uint64_t ping = 0;  // As received.
    std::uint64_t kept = 0;  // Microseconds between receiving and returning it.
    friend bool operator==(const Pong&, const Pong&) = default;
  };
  std::optional<Pong> pong;

  // End-to-end flow control of a paced stream (stream_pacer.h). Both counts are bytes of bulk data since the
  // handshake; 0 means unchanged.
  struct Pacing {
    std::uint64_t sent = 0;      // Including this frame's.
    std::uint64_t received = 0;  // A receipt: the last `sent` that has arrived from the other side.
    bool wants_receipt = false;  // At once, instead of with the next frame.
    bool backlog = false;        // More bulk data waits behind this frame.
    bool congested = false;      // The other side's backlog has lasted for a while.
    friend bool operator==(const Pacing&, const Pacing&) = default;
  };
  Pacing pacing = {};

  // The next bytes of another, encoded frame. That frame's checksums cover them, so `parts` have none.
  struct Piece {
    std::uint64_t frame_bytes = 0;
    std::vector<Payload> parts;
  };
  std::optional<Piece> piece = {};
};

}  // namespace cairn::raft
