#include "jepsen/cluster/packet_scheduler.h"

#include <netinet/in.h>

#include <algorithm>
#include <array>

#include "raft/base/byte_order.h"

namespace cairn::jepsen {
namespace {

constexpr std::size_t kMinHeaderBytes = 20;  // Of both IPv4 and TCP.

template <typename Number>
Number NumberAt(std::string_view bytes, std::size_t offset) {
  return static_cast<Number>(FromBigEndian(bytes.substr(offset, sizeof(Number))));
}

template <typename Number>
void SetNumberAt(std::string& bytes, std::size_t offset, Number value) {
  bytes.replace(offset, sizeof(Number), BigEndian64(value), 8 - sizeof(Number));
}

// REQUIRES: the size of `bytes` is even.
std::uint16_t InternetChecksum(std::string_view bytes, std::uint64_t sum) {
  for (std::size_t i = 0; i < bytes.size(); i += 2) sum += NumberAt<std::uint16_t>(bytes, i);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >> 16);
  return static_cast<std::uint16_t>(~sum);
}

}  // namespace

std::optional<std::uint32_t> DestinationOf(std::string_view packet) {
  if (packet.size() < kMinHeaderBytes || NumberAt<std::uint8_t>(packet, 0) >> 4 != 4) return std::nullopt;
  return NumberAt<std::uint32_t>(packet, 16);
}

std::optional<TcpHeader> ParseTcp(std::string_view packet) {
  const std::optional<std::uint32_t> destination = DestinationOf(packet);
  if (!destination || NumberAt<std::uint8_t>(packet, 9) != IPPROTO_TCP) return std::nullopt;
  const std::size_t ip_bytes = 4 * (NumberAt<std::uint8_t>(packet, 0) & 0x0fU);
  if (packet.size() < ip_bytes + kMinHeaderBytes) return std::nullopt;
  const std::string_view tcp = packet.substr(ip_bytes);
  return TcpHeader{.source = {NumberAt<std::uint32_t>(packet, 12), NumberAt<std::uint16_t>(tcp, 0)},
                   .destination = {*destination, NumberAt<std::uint16_t>(tcp, 2)},
                   .sequence = NumberAt<std::uint32_t>(tcp, 4),
                   .acknowledged = NumberAt<std::uint32_t>(tcp, 8),
                   .flags = NumberAt<std::uint8_t>(tcp, 13)};
}

std::string EncodeTcp(const TcpHeader& header) {
  std::string ip(kMinHeaderBytes, '\0');
  SetNumberAt<std::uint8_t>(ip, 0, 0x45);  // Version 4, and a header of five words.
  SetNumberAt<std::uint16_t>(ip, 2, 2 * kMinHeaderBytes);
  SetNumberAt<std::uint8_t>(ip, 8, 64);  // Time to live.
  SetNumberAt<std::uint8_t>(ip, 9, IPPROTO_TCP);
  SetNumberAt(ip, 12, header.source.address);
  SetNumberAt(ip, 16, header.destination.address);
  SetNumberAt(ip, 10, InternetChecksum(ip, 0));

  std::string tcp(kMinHeaderBytes, '\0');
  SetNumberAt(tcp, 0, header.source.port);
  SetNumberAt(tcp, 2, header.destination.port);
  SetNumberAt(tcp, 4, header.sequence);
  SetNumberAt(tcp, 8, header.acknowledged);
  SetNumberAt<std::uint8_t>(tcp, 12, 0x50);  // A header of five words.
  SetNumberAt(tcp, 13, header.flags);
  // TCP's checksum also covers both addresses, the protocol and the length.
  SetNumberAt(tcp, 16, InternetChecksum(ip.substr(12) + tcp, IPPROTO_TCP + kMinHeaderBytes));
  return ip + tcp;
}

std::optional<TcpHeader> ResetFor(const TcpHeader& header) {
  if ((header.flags & TcpHeader::kRst) != 0) return std::nullopt;
  TcpHeader reset{.source = header.destination, .destination = header.source, .flags = TcpHeader::kRst};
  // TCP ignores a reset unless it has the next expected sequence number, or acknowledges the SYN.
  if ((header.flags & TcpHeader::kAck) != 0) {
    reset.sequence = header.acknowledged;
  } else {
    reset.acknowledged = header.sequence + 1;
    reset.flags |= TcpHeader::kAck;
  }
  return reset;
}

namespace {

constexpr std::chrono::milliseconds kStallRetry{5};

}  // namespace

void PacketScheduler::SetLine(std::size_t host, const LinkRules& rules) {
  hosts_.at(host).up.set_rules(rules);
  hosts_.at(host).down.set_rules(rules);
}

void PacketScheduler::Heal() {
  for (Link& link : links_) link.set_rules({});
}

bool PacketScheduler::Host::Admit(const std::string& packet) {
  const std::optional<TcpHeader> tcp = known_connections ? ParseTcp(packet) : std::nullopt;
  if (!tcp) return true;
  const std::pair<TcpHeader::End, TcpHeader::End> connection = std::minmax(tcp->source, tcp->destination);
  if ((tcp->flags & TcpHeader::kSyn) != 0) known_connections->insert(connection);
  return known_connections->contains(connection);
}

void PacketScheduler::Send(std::size_t from, std::string packet, Time now) {
  const std::size_t last_byte = DestinationOf(packet).value_or(0) & 0xff;
  if (last_byte == 0 || last_byte > hosts_.size()) return;
  const std::size_t to = last_byte - 1;
  if (!hosts_.at(from).Admit(packet) || !hosts_[to].Admit(packet)) return;
  if (bytes_in_flight_ + packet.size() > kMaxBytesInFlight) return;
  bytes_in_flight_ += packet.size();
  in_flight_.emplace(now, InFlight{.from = from, .to = to, .packet = std::move(packet)});
}

std::vector<PacketScheduler::Delivery> PacketScheduler::Advance(Time now) {
  std::vector<Delivery> arrived;
  while (!in_flight_.empty() && in_flight_.begin()->first <= now) {
    auto entry = in_flight_.extract(in_flight_.begin());
    const std::size_t bytes = entry.mapped().packet.size();
    // A hop begins when the previous one ended, not at `now`, so that a late caller costs no bandwidth.
    if (const std::optional<Time> end = Forward(entry.mapped(), entry.key(), arrived)) {
      entry.key() = *end;
      in_flight_.insert(std::move(entry));
    } else {
      bytes_in_flight_ -= bytes;
    }
  }
  return arrived;
}

std::optional<PacketScheduler::Time> PacketScheduler::Forward(InFlight& flight, Time now,
                                                              std::vector<Delivery>& arrived) {
  Link& link = LinkOf(flight.from, flight.to);
  if (link.rules().cut) return std::nullopt;
  // Stalled packets are all retried at the same instants, which keeps them in order.
  if (link.rules().stalled) return now + kStallRetry - now.time_since_epoch() % kStallRetry;
  if (link.rules().reset) {
    const std::optional<TcpHeader> tcp = ParseTcp(flight.packet);
    const std::optional<TcpHeader> reset = tcp ? ResetFor(*tcp) : std::nullopt;
    if (reset) arrived.push_back({.to = flight.from, .packet = EncodeTcp(*reset)});
    return std::nullopt;
  }
  const std::array hops = {&hosts_[flight.from].up, &link, &hosts_[flight.to].down};
  if (flight.hops_taken < hops.size())
    return hops[flight.hops_taken++]->ArrivalOfPacket(flight.packet.size(), now, rng_);
  arrived.push_back({.to = flight.to, .packet = std::move(flight.packet)});
  return std::nullopt;
}

std::optional<PacketScheduler::Time> PacketScheduler::next_event() const {
  if (in_flight_.empty()) return std::nullopt;
  return in_flight_.begin()->first;
}

}  // namespace cairn::jepsen
