#pragma once

#include <string>
#include <string_view>

#include "raft/replica/ports.h"
#include "raft/transport/handshake.h"
#include "raft/transport/options.h"

namespace cairn::raft {

// The state shared by a transport's components. Constant once the threads start; outlives all components.
struct Environment {
  TransportOptions options;
  TransportHooks hooks;
  HandshakeIdentity self;
  ReplicaEvents* events = nullptr;  // Null before Start().

  using Severity = TransportHooks::Severity;
  using Topic = TransportHooks::Topic;
  void Log(Severity severity, std::string_view text, Topic topic = Topic::kOther) const {
    if (hooks.notice) hooks.notice(severity, topic, text);
  }
};

// Sanitises a peer's text for logging: printable ASCII on one line, truncated.
std::string Printable(std::string_view text);

}  // namespace cairn::raft
