#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string_view>

#include "raft/base/types.h"
#include "raft/lineage/lineage.h"
#include "raft/transport/frame.h"

namespace cairn::raft {

// This member's identity in the peer handshake.
struct HandshakeIdentity {
  ClusterId cluster;
  NodeId self;
  Incarnation incarnation;
  LineageTracker* lineage = nullptr;  // Null: histories are not compared.
  RunId run = {};
  std::uint64_t token_checksum = 0;
};

// The local record of the member that a hello names. An unknown member is not rejected: it may have joined
// while this one was down, and may be the only source of that change.
struct KnownMember {
  bool removed = false;                    // Permanently removed from the cluster.
  std::optional<Incarnation> incarnation;  // Empty before its first handshake.
  std::optional<RunId> connected = {};     // The run at the other end of its stream, if there is one.
};

// Part of the error for a second process with a connected member's identity.
inline constexpr std::string_view kConnectedElsewhere = "is connected from another process";

Hello MakeHello(const HandshakeIdentity& self, NodeId receiver);

// Validates `hello`; both sides can log the error. PermissionDenied: the sender was removed.
// FailedPrecondition: a wrong protocol, release, cluster or receiver, this member's own ID, a second process
// of a connected member, another history, or a changed incarnation, which means that the sender has lost its
// votes and acknowledged entries. On success, `self.lineage` has adopted the sender's knowledge.
absl::Status CheckHello(const HandshakeIdentity& self, const Hello& hello, const KnownMember& known);

}  // namespace cairn::raft
