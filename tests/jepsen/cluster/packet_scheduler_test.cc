#include "jepsen/cluster/packet_scheduler.h"

#include <absl/strings/escaping.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::IsEmpty;

Link::Time AtMs(int ms) { return Link::Time(std::chrono::hours(1) + milliseconds(ms)); }

struct TestPacket {
  std::uint32_t id = 0;
  std::uint32_t from = 0;
  std::uint32_t to = 1;
  std::uint16_t port = 1;  // Of both ends.
  std::uint8_t flags = TcpHeader::kAck;
  std::size_t bytes = 1000;
  int at_ms = 0;
};

void SendPacket(PacketScheduler& scheduler, const TestPacket& packet) {
  std::string bytes = EncodeTcp({.source = {0x0a000001 + packet.from, packet.port},
                                 .destination = {0x0a000001 + packet.to, packet.port},
                                 .sequence = packet.id,
                                 .flags = packet.flags});
  bytes.resize(packet.bytes);
  scheduler.Send(packet.from, std::move(bytes), AtMs(packet.at_ms));
}

std::vector<std::uint32_t> ArrivedBy(PacketScheduler& scheduler, int ms) {
  std::vector<std::uint32_t> ids;
  for (const auto& [to, packet] : scheduler.Advance(AtMs(ms))) {
    EXPECT_EQ(DestinationOf(packet), 0x0a000001 + to);
    ids.push_back(ParseTcp(packet).value().sequence);
  }
  return ids;
}

TEST(PacketScheduler, DropsWhatHasNoReceiver) {
  PacketScheduler scheduler(3, 1);
  SendPacket(scheduler, {.to = 3});
  SendPacket(scheduler, {.to = 255});
  SendPacket(scheduler, {.bytes = 19});
  scheduler.Send(0, '\x60' + std::string(39, '\x01'), AtMs(0));  // IPv6.
  EXPECT_EQ(scheduler.next_event(), std::nullopt);
}

TEST(PacketScheduler, APacketCrossesTwoLinesAndALink) {
  PacketScheduler scheduler(3, 1);
  scheduler.SetLine(0, {.delay = milliseconds(1)});
  scheduler.SetLink(0, 1, {.delay = milliseconds(10)});
  scheduler.SetLine(1, {.delay = milliseconds(100)});
  SendPacket(scheduler, {.id = 1});
  EXPECT_THAT(ArrivedBy(scheduler, 110), IsEmpty());
  EXPECT_EQ(scheduler.next_event(), AtMs(111));
  EXPECT_THAT(ArrivedBy(scheduler, 111), ElementsAre(1));
}

TEST(PacketScheduler, PeersShareEachDirectionOfALine) {
  PacketScheduler scheduler(3, 1);
  scheduler.SetLine(0, {.bytes_per_second = 100'000});
  SendPacket(scheduler, {.id = 1, .from = 0, .to = 1});
  SendPacket(scheduler, {.id = 2, .from = 0, .to = 2});
  SendPacket(scheduler, {.id = 3, .from = 1, .to = 0});
  SendPacket(scheduler, {.id = 4, .from = 2, .to = 0});
  EXPECT_THAT(ArrivedBy(scheduler, 19), testing::UnorderedElementsAre(1, 3));
  EXPECT_THAT(ArrivedBy(scheduler, 20), testing::UnorderedElementsAre(2, 4));
}

TEST(PacketScheduler, TheSeedDecidesWhichPacketsAreLost) {
  const auto survivors = [](std::uint64_t seed) {
    PacketScheduler scheduler(2, seed);
    scheduler.SetLine(0, {.loss = 0.1});
    for (std::uint32_t id = 0; id < 1000; ++id) SendPacket(scheduler, {.id = id});
    return ArrivedBy(scheduler, 0);
  };
  EXPECT_NEAR(static_cast<double>(survivors(1).size()), 900, 40);
  EXPECT_EQ(survivors(1), survivors(1));
  EXPECT_NE(survivors(1), survivors(2));
}

TEST(PacketScheduler, ACutIsOneWayAndHealingKeepsTheLines) {
  PacketScheduler scheduler(2, 1);
  scheduler.SetLine(0, {.delay = milliseconds(10)});
  scheduler.SetLink(0, 1, {.cut = true});
  SendPacket(scheduler, {.id = 1});
  SendPacket(scheduler, {.id = 2, .from = 1, .to = 0});
  EXPECT_THAT(ArrivedBy(scheduler, 10), ElementsAre(2));
  scheduler.Heal();
  SendPacket(scheduler, {.id = 3, .at_ms = 10});
  EXPECT_THAT(ArrivedBy(scheduler, 19), IsEmpty());
  EXPECT_THAT(ArrivedBy(scheduler, 20), ElementsAre(3));
}

TEST(PacketScheduler, StalledPacketsArriveLateAndInOrder) {
  PacketScheduler scheduler(2, 1);
  scheduler.SetLink(0, 1, {.stalled = true});
  SendPacket(scheduler, {.id = 1, .at_ms = 4});
  SendPacket(scheduler, {.id = 2, .at_ms = 6});
  EXPECT_THAT(ArrivedBy(scheduler, 1000), IsEmpty());
  scheduler.Heal();
  EXPECT_THAT(ArrivedBy(scheduler, 1010), ElementsAre(1, 2));
}

TEST(PacketScheduler, AResetLosesPacketsInFlightAndTellsTheSender) {
  PacketScheduler scheduler(2, 1);
  scheduler.SetLink(0, 1, {.delay = milliseconds(10)});
  SendPacket(scheduler, {});
  EXPECT_THAT(ArrivedBy(scheduler, 5), IsEmpty());
  scheduler.SetLink(0, 1, {.reset = true});
  const std::vector<PacketScheduler::Delivery> arrived = scheduler.Advance(AtMs(10));
  ASSERT_EQ(arrived.size(), 1);
  EXPECT_EQ(arrived[0].to, 0);
  EXPECT_EQ(ParseTcp(arrived[0].packet).value().flags, TcpHeader::kRst);
}

TEST(PacketScheduler, ForgettingDropsOnlyTheOldConnectionsOfThatHost) {
  PacketScheduler scheduler(3, 1);
  scheduler.ForgetConnections(1);
  SendPacket(scheduler, {.id = 1});
  SendPacket(scheduler, {.id = 2, .from = 1, .to = 0});
  SendPacket(scheduler, {.id = 3, .to = 2});
  SendPacket(scheduler, {.id = 4, .port = 2, .flags = TcpHeader::kSyn});
  SendPacket(scheduler, {.id = 5, .from = 1, .to = 0, .port = 2});
  scheduler.ForgetConnections(1);
  SendPacket(scheduler, {.id = 6, .port = 2});
  EXPECT_THAT(ArrivedBy(scheduler, 0), ElementsAre(3, 4, 5));
}

TEST(PacketScheduler, BoundsTheBytesInFlight) {
  PacketScheduler scheduler(2, 1);
  SendPacket(scheduler, {.id = 1, .bytes = PacketScheduler::kMaxBytesInFlight});
  SendPacket(scheduler, {.id = 2});
  EXPECT_THAT(ArrivedBy(scheduler, 0), ElementsAre(1));
  SendPacket(scheduler, {.id = 3});
  EXPECT_THAT(ArrivedBy(scheduler, 0), ElementsAre(3));
}

constexpr TcpHeader kSegment{.source = {0x0a000001, 40000},
                             .destination = {0x0a000002, 2380},
                             .sequence = 0xfffffff0,
                             .acknowledged = 9,
                             .flags = TcpHeader::kAck};

TEST(Packet, IsEncodedWithBothChecksums) {
  EXPECT_EQ(absl::BytesToHexString(EncodeTcp(kSegment)),
            "4500002800000000400666ce0a0000010a000002"
            "9c40094cfffffff00000000950100000f64b0000");
}

TEST(Packet, IsParsedOnlyIfItsHeadersAreWhole) {
  const std::string packet = EncodeTcp(kSegment);
  EXPECT_EQ(ParseTcp(packet), kSegment);
  for (std::size_t size = 0; size < packet.size(); ++size)
    EXPECT_EQ(ParseTcp(packet.substr(0, size)), std::nullopt);
}

TEST(Packet, AResetHasTheNumbersThatItsReceiverExpects) {
  const TcpHeader reset = ResetFor(kSegment).value();
  EXPECT_EQ(reset, (TcpHeader{.source = kSegment.destination,
                              .destination = kSegment.source,
                              .sequence = 9,
                              .flags = TcpHeader::kRst}));
  EXPECT_EQ(ResetFor(reset), std::nullopt);

  TcpHeader syn = kSegment;
  syn.flags = TcpHeader::kSyn;
  EXPECT_EQ(ResetFor(syn).value().acknowledged, 0xfffffff1);
  EXPECT_EQ(ResetFor(syn).value().flags, TcpHeader::kRst | TcpHeader::kAck);
}

}  // namespace
}  // namespace cairn::jepsen
