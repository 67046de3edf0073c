#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jepsen/cluster/link.h"

namespace cairn::jepsen {

// The destination address of an IPv4 packet; nullopt for anything else.
std::optional<std::uint32_t> DestinationOf(std::string_view packet);

// The fields of an IPv4 packet with TCP that a firewall reads.
struct TcpHeader {
  static constexpr std::uint8_t kSyn = 0x02;
  static constexpr std::uint8_t kRst = 0x04;
  static constexpr std::uint8_t kAck = 0x10;

  struct End {
    std::uint32_t address = 0;
    std::uint16_t port = 0;

    friend std::strong_ordering operator<=>(const End&, const End&) = default;
  };

  End source;
  End destination;
  std::uint32_t sequence = 0;
  std::uint32_t acknowledged = 0;
  std::uint8_t flags = 0;

  friend bool operator==(const TcpHeader&, const TcpHeader&) = default;
};

// Returns nullopt for other protocols, and for a truncated packet.
std::optional<TcpHeader> ParseTcp(std::string_view packet);

// An IPv4 packet with valid checksums and no payload.
std::string EncodeTcp(const TcpHeader& header);

// The response that makes the sender of `header` abort its connection; nullopt if `header` is a reset itself.
std::optional<TcpHeader> ResetFor(const TcpHeader& header);

// Decides whether and when IPv4 packets arrive. It does no I/O, and the caller supplies the clock.
//
// Host K, counted from 0, has the addresses whose last byte is K + 1. A packet takes three hops: the access
// line of its sender, the link between the two hosts, and the access line of its receiver. All traffic of a
// host shares the bandwidth of its access line.
class PacketScheduler {
 public:
  using Time = Link::Time;

  // Beyond this, packets are dropped. It bounds the links that have a delay and no rate limit.
  static constexpr std::size_t kMaxBytesInFlight = 64 << 20;

  struct Delivery {
    std::size_t to = 0;
    std::string packet;
  };

  PacketScheduler(std::size_t hosts, std::uint64_t seed) : hosts_(hosts), links_(hosts * hosts), rng_(seed) {}

  // Sets both directions of an access line, which ignores `cut`, `stalled` and `reset`.
  void SetLine(std::size_t host, const LinkRules& rules);
  void SetLink(std::size_t from, std::size_t to, const LinkRules& rules) {
    LinkOf(from, to).set_rules(rules);
  }
  // Clears the rules of all links. The access lines keep theirs.
  void Heal();
  // Silently drops, from now on, the TCP connections that `host` has now, as a restarted firewall does.
  void ForgetConnections(std::size_t host) { hosts_.at(host).known_connections.emplace(); }

  void Send(std::size_t from, std::string packet, Time now);
  // Returns the packets that have arrived by `now`, in order.
  std::vector<Delivery> Advance(Time now);
  // When Advance() next has work; nullopt if nothing is in flight.
  std::optional<Time> next_event() const;

 private:
  struct Host {
    Link up;
    Link down;
    // The connections opened since ForgetConnections(), lower end first. Unset before it, when all pass.
    std::optional<std::set<std::pair<TcpHeader::End, TcpHeader::End>>> known_connections;

    bool Admit(const std::string& packet);
  };
  struct InFlight {
    std::size_t from = 0;
    std::size_t to = 0;
    std::string packet;
    std::size_t hops_taken = 0;
  };

  Link& LinkOf(std::size_t from, std::size_t to) { return links_.at(from * hosts_.size() + to); }
  // Returns when the packet ends its next hop; nullopt if it is dropped, or has moved to `arrived`.
  std::optional<Time> Forward(InFlight& flight, Time now, std::vector<Delivery>& arrived);

  std::vector<Host> hosts_;
  std::vector<Link> links_;  // A from-to matrix.
  Rng rng_;
  std::multimap<Time, InFlight> in_flight_;  // By the end of the current hop.
  std::size_t bytes_in_flight_ = 0;
};

}  // namespace cairn::jepsen
