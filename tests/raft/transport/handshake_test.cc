#include "raft/transport/handshake.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "raft/base/status.h"
#include "raft/transport/codec.h"
#include "tests/eventually.h"
#include "tests/raft/transport/raw_call.h"
#include "tests/raft/transport/recorder.h"

// Who is let in and who is not, and that both sides can read why.
namespace cairn::raft {
namespace {

using testing::Connect;
using testing::Numbered;
using testing::Recorder;
using testing::TestMember;
using testing::WaitUntilConnected;
using Seen = Recorder::Seen;

constexpr HandshakeIdentity kSelf{
    .cluster = ClusterId{100}, .self = NodeId{1}, .incarnation = Incarnation{11}};

Hello GoodHello() {
  return {.protocol = Hello::kProtocol,
          .cluster = ClusterId{100},
          .member = NodeId{2},
          .receiver = NodeId{1},
          .incarnation = Incarnation{22}};
}

TEST(Handshake, AdmitsAKnownMember) {
  EXPECT_TRUE(CheckHello(kSelf, GoodHello(), {.removed = false, .incarnation = Incarnation{22}}).ok());
}

TEST(Handshake, AdmitsAMemberWithoutAKnownIncarnation) {
  EXPECT_TRUE(CheckHello(kSelf, GoodHello(), {.removed = false, .incarnation = {}}).ok());
}

TEST(Handshake, EachRejectionHasItsOwnMessage) {
  const auto rejection = [](const auto& change, KnownMember known) {
    Hello hello = GoodHello();
    change(hello);
    const absl::Status status = CheckHello(kSelf, hello, known);
    EXPECT_EQ(status.code(),
              known.removed ? absl::StatusCode::kPermissionDenied : absl::StatusCode::kFailedPrecondition);
    return std::string(MessageOf(status));
  };
  const KnownMember peer{.removed = false, .incarnation = Incarnation{22}};
  const auto has = [](const std::string& text, std::string_view part) {
    EXPECT_NE(text.find(part), std::string::npos) << text;
  };
  has(rejection([](Hello& h) { h.protocol = 2; }, peer), "protocol");
  has(rejection([](Hello& h) { h.cluster = ClusterId{101}; }, peer), "cluster 65");
  has(rejection([](Hello& h) { h.is_too_old = true; }, peer), "before 0.8.0");
  has(rejection([](Hello& h) { h.receiver = NodeId{3}; }, peer), "looks for member 3");
  has(rejection([](Hello& h) { h.member = NodeId{1}; }, peer), "second node with its identity");
  has(rejection([](Hello&) {}, {.removed = true, .incarnation = {}}), "was removed");
  has(rejection([](Hello& h) { h.incarnation = Incarnation{23}; }, peer), "lost its data");
}

TEST(Handshake, OnlyTheConnectedProcessMayReplaceItsStream) {
  Hello hello = GoodHello();
  hello.run = RunId{7};
  EXPECT_TRUE(CheckHello(kSelf, hello, {.incarnation = {}, .connected = RunId{7}}).ok());
  for (const RunId connected : {RunId{8}, RunId{0}}) {
    const absl::Status status = CheckHello(kSelf, hello, {.incarnation = {}, .connected = connected});
    EXPECT_NE(MessageOf(status).find(kConnectedElsewhere), std::string::npos) << status;
  }
}

// A dial waits 2 s for its connection. The exchange of hellos then gets the whole hello timeout.
TEST(Handshake, WaitsForADistantPeerLongerThanForItsConnection) {
  testing::RawServer b;
  TestMember a(1);
  a.options.hello_timeout = std::chrono::minutes(1);
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = NodeId{2}, .urls = {b.url()}, .incarnation = {}}});
  ASSERT_TRUE(b.Accept() && b.Read());
  std::this_thread::sleep_for(std::chrono::milliseconds(2500));
  Frame frame;
  frame.hello = GoodHello();
  EXPECT_TRUE(b.Write(EncodeFrame(frame)) && b.Read()) << "the hello was not confirmed";
}

// Both sides are told.
void ExpectRejected(TestMember& caller, TestMember& callee, std::string_view text) {
  for (TestMember* side : {&caller, &callee}) {
    EXPECT_TRUE(side->recorder.WaitFor([&](const Seen& seen) { return seen.NoticesWith(text) > 0; }))
        << side->recorder.notices();
  }
  EXPECT_FALSE(caller.StatsOf(callee.id()).connected);
  EXPECT_FALSE(callee.StatsOf(caller.id()).connected);
}

TEST(Rejection, AnotherCluster) {
  TestMember a(1, 100);
  TestMember b(2, 200);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  b.transport->SetPeers({a.AsPeer()});
  a.transport->SetPeers({b.AsPeer()});
  ExpectRejected(a, b, "belongs to cluster 64");
}

// Every attempt is rejected, but only the first is logged.
TEST(Rejection, IsLoggedOnceByTheDialler) {
  testing::RawServer b;
  TestMember a(1);
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = NodeId{2}, .urls = {b.url()}, .incarnation = {}}});
  for (int i = 0; i < 4; ++i) {
    ASSERT_TRUE(b.Accept());
    EXPECT_LE(a.recorder.With([](const Seen& seen) { return seen.NoticesWith("not you"); }), 1);
    ASSERT_TRUE(b.Finish({grpc::StatusCode::FAILED_PRECONDITION, "not you"}));
  }
  EXPECT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("not you") == 1; }));
}

// We say why, and it does not hang up: our reason is the one that is told, not that it took long.
TEST(Rejection, KeepsItsReasonIfThePeerLeavesTheStreamOpen) {
  testing::RawServer b;
  TestMember a(1);
  a.options.hello_timeout = std::chrono::milliseconds(100);
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = NodeId{2}, .urls = {b.url()}, .incarnation = {}}});
  const Hello hello{
      .cluster = ClusterId{666}, .member = NodeId{2}, .receiver = a.id(), .incarnation = Incarnation{2}};
  const Frame frame{.hello = hello, .rejected = {}, .messages = {}, .ping = {}, .pong = {}};
  // An attempt may time out before the hello arrives. The last read is the rejection.
  ASSERT_TRUE(Eventually([&] { return b.Accept() && b.Read() && b.Write(EncodeFrame(frame)) && b.Read(); }));
  EXPECT_TRUE(b.Accept());  // It has given up and dials anew.
  EXPECT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("cluster 29a") == 1; }));
  EXPECT_EQ(a.recorder.With([](const Seen& seen) { return seen.NoticesWith("handshake timed out"); }), 0);
}

TEST(Rejection, IsLoggedOnceByTheAcceptor) {
  TestMember b(2);
  ASSERT_TRUE(b.Start().ok());
  for (int i = 0; i < 4; ++i) {
    testing::RawCall call(b.port(), testing::kExchangeMethod);
    Hello hello = GoodHello();
    hello.receiver = b.id();
    hello.member = NodeId{1};
    hello.cluster = ClusterId{101};
    call.Write(EncodeFrame({.hello = hello, .rejected = {}, .messages = {}, .ping = {}, .pong = {}}));
    EXPECT_FALSE(call.Read());
  }
  EXPECT_EQ(b.transport->stats().handshakes_rejected, 4u);
  EXPECT_EQ(b.recorder.With([](const Seen& seen) { return seen.NoticesWith("cluster 65"); }), 1);
}

// R84: a removed member that returns with its data gets a distinct rejection from any peer that knows of the
// removal.
class Removed : public ::testing::TestWithParam<std::uint64_t> {};
TEST_P(Removed, AMemberLearnsOfItsRemoval) {
  std::atomic<int> told{0};
  TestMember removed(GetParam());
  TestMember b(2);
  b.hooks.was_removed = [&](NodeId id) { return id == removed.id(); };
  removed.hooks.on_removed = [&](std::string_view reason) {
    if (reason.find("was removed") != std::string_view::npos) ++told;
  };
  removed.options.late_dial_pause = std::chrono::milliseconds(10);
  ASSERT_TRUE(removed.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  removed.transport->SetPeers({b.AsPeer()});
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("was removed") == 1; }));
  EXPECT_TRUE(
      removed.recorder.WaitFor([&](const Seen& seen) { return seen.NoticesWith("was removed") == 1; }));
  EXPECT_GE(told, 1);
  EXPECT_FALSE(removed.StatsOf(b.id()).connected);
}
INSTANTIATE_TEST_SUITE_P(LowerAndHigherId, Removed, ::testing::Values(1, 3));

// A proxy or a mesh between members has the same code for its own reasons; a member must not end for them.
TEST(Rejection, PermissionDeniedAloneIsNoRemoval) {
  testing::RawServer b;
  TestMember a(1);
  std::atomic<int> told{0};
  a.hooks.on_removed = [&](std::string_view) { ++told; };
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = NodeId{2}, .urls = {b.url()}, .incarnation = {}}});
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(b.Accept());
    ASSERT_TRUE(b.Finish({grpc::StatusCode::PERMISSION_DENIED, "RBAC: access denied"}));
  }
  ASSERT_TRUE(b.Accept());  // It retries after the second rejection.
  EXPECT_EQ(told, 0);
}

TEST(Rejection, ACallerThatLostItsData) {
  TestMember a(1);
  TestMember b(2);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  PeerPort::Peer as_it_was = a.AsPeer();
  as_it_was.incarnation = Incarnation{1};
  b.transport->SetPeers({as_it_was});
  a.transport->SetPeers({b.AsPeer()});
  ExpectRejected(a, b, "lost its data");
}

TEST(Rejection, ACalledMemberThatLostItsData) {
  TestMember a(1);
  TestMember b(2);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  PeerPort::Peer as_it_was = b.AsPeer();
  as_it_was.incarnation = Incarnation{1};
  b.transport->SetPeers({a.AsPeer()});
  a.transport->SetPeers({as_it_was});
  ExpectRejected(a, b, "lost its data");
  EXPECT_EQ(b.StatsOf(a.id()).streams_opened, 0u);  // Not even for a moment.
}

TEST(Rejection, APeerUrlOfAnotherMember) {
  TestMember a(1);
  TestMember b(2);
  TestMember c(3);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  ASSERT_TRUE(c.Start().ok());
  PeerPort::Peer wrong = b.AsPeer();
  wrong.urls = {c.url()};
  c.transport->SetPeers({a.AsPeer(), b.AsPeer()});
  a.transport->SetPeers({wrong});
  EXPECT_TRUE(
      c.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("looks for member 2") == 1; }));
  EXPECT_TRUE(
      a.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("looks for member 2") == 1; }));
}

// A member at its predecessor's URL dials itself until it has learnt of the removal, and nothing needs doing.
TEST(Rejection, OfAMembersOwnDialIsNoWarning) {
  std::atomic<int> warnings{0};
  TestMember a(1);
  a.hooks.notice = [&warnings, record = a.hooks.notice](TransportHooks::Severity severity,
                                                        TransportHooks::Topic topic, std::string_view text) {
    if (severity == TransportHooks::Severity::kWarning && topic == TransportHooks::Topic::kOtherMemberAtUrl)
      ++warnings;
    record(severity, topic, text);
  };
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = NodeId{2}, .urls = {a.url()}, .incarnation = {}}});
  // Both ends of the stream report it.
  ASSERT_TRUE(
      a.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("looks for member 2") >= 2; }));
  EXPECT_EQ(warnings.load(), 0) << a.recorder.notices();
}

TEST(Rejection, EndsWhenTheMembershipSaysSo) {
  TestMember a(1);
  TestMember b(2);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  PeerPort::Peer another = a.AsPeer();
  another.incarnation = Incarnation{1};
  b.transport->SetPeers({another});
  a.transport->SetPeers({b.AsPeer()});
  ASSERT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("lost its data") == 1; }));
  b.transport->SetPeers({a.AsPeer()});
  EXPECT_TRUE(WaitUntilConnected(a, b));
}

// A member that was down during a membership change can learn of the new leader only from that leader.
class Guest : public ::testing::TestWithParam<std::uint64_t> {};
TEST_P(Guest, ExchangesMessagesWithoutBeingInTheMembership) {
  TestMember guest(GetParam());
  TestMember b(2);
  guest.options.late_dial_pause = std::chrono::milliseconds(10);
  ASSERT_TRUE(guest.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  b.transport->SetPeers({});
  guest.transport->SetPeers({b.AsPeer()});
  ASSERT_TRUE(guest.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("connected to") == 1; }));
  guest.transport->Send(b.id(), Numbered(1));
  guest.transport->Flush();
  ASSERT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 1; }));
  b.transport->Send(guest.id(), Numbered(2));
  b.transport->Flush();
  EXPECT_TRUE(guest.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 1; }));
  EXPECT_TRUE(b.transport->stats().peers.empty());  // It is no member to count.

  PeerPort::Peer member = guest.AsPeer();
  member.urls.clear();  // A lower ID would dial, and the message could be lost with the replaced stream.

  b.transport->SetPeers({member});  // Now it is, and keeps its stream.
  b.transport->Send(guest.id(), Numbered(3));
  b.transport->Flush();
  EXPECT_TRUE(guest.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 2; }));
}
INSTANTIATE_TEST_SUITE_P(LowerAndHigherId, Guest, ::testing::Values(1, 3));

TEST(Guests, AreBounded) {
  TestMember b(2);
  ASSERT_TRUE(b.Start().ok());
  std::vector<std::unique_ptr<testing::RawCall>> calls;
  const auto introduce = [&](std::uint64_t id) {
    calls.push_back(std::make_unique<testing::RawCall>(b.port(), testing::kExchangeMethod));
    Hello hello = GoodHello();
    hello.receiver = b.id();
    hello.member = NodeId{id};
    calls.back()->Write(
        EncodeFrame({.hello = hello, .rejected = {}, .messages = {}, .ping = {}, .pong = {}}));
    if (!calls.back()->Read()) return false;
    calls.back()->Write(EncodeFrame({}));
    return b.recorder.WaitFor(
        [&](const Seen& seen) { return seen.NoticesWith(fmt::format("connected to member {:x}", id)) > 0; });
  };
  for (std::uint64_t id = 0x100; id < 0x110; ++id) ASSERT_TRUE(introduce(id));
  EXPECT_FALSE(introduce(0x110));
  EXPECT_EQ(b.recorder.With([](const Seen& seen) { return seen.NoticesWith("too many others"); }), 1);
  calls.front().reset();  // Frees one slot.
  ASSERT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.unreachable.contains(NodeId{0x100}); }));
  EXPECT_TRUE(introduce(0x110));
}

TEST(Membership, ARemovedMemberIsDisconnected) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  a.transport->SetPeers({});
  EXPECT_TRUE(b.recorder.WaitFor([&](const Seen& seen) { return seen.unreachable.contains(a.id()); }));
  EXPECT_TRUE(a.transport->stats().peers.empty());
}

TEST(Membership, AStreamOfAnIncarnationThatIsNoLongerTheRightOneIsCut) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  PeerPort::Peer another = a.AsPeer();
  another.incarnation = Incarnation{1};
  b.transport->SetPeers({another});
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("lost its data") == 1; }));
  EXPECT_FALSE(b.StatsOf(a.id()).connected);
}

TEST(Membership, AnUnchangedPeerListKeepsTheStreams) {
  TestMember a(1);
  TestMember b(2);
  Connect({&a, &b});
  for (int i = 0; i < 5; ++i) {
    a.transport->SetPeers({a.AsPeer(), b.AsPeer()});
    b.transport->SetPeers({a.AsPeer(), b.AsPeer(false)});
  }
  a.transport->Send(b.id(), testing::Numbered(1));
  a.transport->Flush();
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 1; }));
  EXPECT_EQ(a.StatsOf(b.id()).streams_opened, 1u);
}

TEST(Membership, AChangedAddressIsDialled) {
  TestMember a(1);
  TestMember b(2);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  b.transport->SetPeers({a.AsPeer()});
  PeerPort::Peer nowhere = b.AsPeer();
  nowhere.urls = {"http://127.0.0.1:1"};
  a.transport->SetPeers({nowhere});
  a.transport->SetPeers({b.AsPeer()});
  EXPECT_TRUE(WaitUntilConnected(a, b));
}

TEST(Membership, OneOfSeveralAddressesIsEnough) {
  TestMember a(1);
  TestMember b(2);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  b.transport->SetPeers({a.AsPeer()});
  PeerPort::Peer several = b.AsPeer();
  several.urls = {"http://127.0.0.1:1", "http://[::1]:1", b.url()};
  a.transport->SetPeers({several});
  EXPECT_TRUE(WaitUntilConnected(a, b));
}

using From = TransportHooks::IncarnationFrom;

std::vector<Recorder::Recorded> RecordedBy(TestMember& member) {
  return member.recorder.With([](const Seen& seen) { return seen.recorded; });
}
std::vector<Recorder::Recorded> Once(const TestMember& member, From from) {
  return {{member.id(), member.options.incarnation, from}};
}

TEST(Incarnation, IsRecordedOfAMemberThatHadNone) {
  TestMember a(1);
  TestMember b(2);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  a.transport->SetPeers({b.AsPeer(false)});
  b.transport->SetPeers({a.AsPeer(false)});
  ASSERT_TRUE(WaitUntilConnected(a, b));
  EXPECT_EQ(RecordedBy(a), Once(b, From::kMember));
  EXPECT_EQ(RecordedBy(b), Once(a, From::kMember));
}

// What names it may be applied and not flushed, and forgotten in a crash.
TEST(Incarnation, IsRecordedOfAMemberThatHasOneToo) {
  TestMember a(1);
  TestMember b(2);
  Connect({&b, &a});  // b must know the membership before a dials.
  ASSERT_TRUE(WaitUntilConnected(a, b));
  EXPECT_EQ(RecordedBy(a), Once(b, From::kMembership));
  EXPECT_EQ(RecordedBy(b), Once(a, From::kMembership));
}

TEST(Incarnation, AMemberThatIsRemovedWhileItIsBeingRecordedStaysOut) {
  std::atomic<bool> removed{false};
  TestMember a(2);
  TestMember b(1);  // Dials: the accepting side looks twice anyway.
  b.hooks.was_removed = [&](NodeId) { return removed.load(); };
  b.hooks.record_incarnation = [&](NodeId, Incarnation, From) {
    removed = true;
    return absl::OkStatus();
  };
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  b.transport->SetPeers({a.AsPeer(false)});
  a.transport->SetPeers({b.AsPeer()});
  EXPECT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("was removed") == 1; }));
  EXPECT_EQ(b.StatsOf(a.id()).streams_opened, 0u);
}

// On both sides of a stream: the acceptor rejects, the dialler disconnects.
class AFullDisk : public ::testing::TestWithParam<std::uint64_t> {};
TEST_P(AFullDisk, RejectsAPeerThatCannotBeRecorded) {
  TestMember full(GetParam());
  TestMember other(2);
  full.recorder.SetDiskFull(true);
  full.options.rejected_pause = other.options.rejected_pause = std::chrono::milliseconds(10);
  ASSERT_TRUE(full.Start().ok());
  ASSERT_TRUE(other.Start().ok());
  full.transport->SetPeers({other.AsPeer(false)});
  other.transport->SetPeers({full.AsPeer(false)});
  ASSERT_TRUE(full.recorder.WaitFor([](const Seen& seen) { return seen.not_recorded >= 2; }));
  EXPECT_TRUE(
      other.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("no space left") == 1; }));
  other.transport->Send(full.id(), Numbered(1));
  other.transport->Flush();
  EXPECT_TRUE(full.recorder.With([](const Seen& seen) { return seen.messages.empty(); }));
  EXPECT_TRUE(RecordedBy(full).empty());

  full.recorder.SetDiskFull(false);
  ASSERT_TRUE(WaitUntilConnected(full, other));
  EXPECT_EQ(RecordedBy(full), Once(other, From::kMember));
}
INSTANTIATE_TEST_SUITE_P(Both, AFullDisk, ::testing::Values(1, 3));

TEST(Incarnation, IsBindingEvenIfRecordingFails) {
  TestMember a(1);
  TestMember b(2);
  a.options.rejected_pause = std::chrono::hours(1);  // A second hello could arrive once the disk has room.
  b.recorder.SetDiskFull(true);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  b.transport->SetPeers({a.AsPeer(false)});
  a.transport->SetPeers({b.AsPeer()});
  ASSERT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.not_recorded >= 1; }));
  a.Stop();
  a.options.incarnation = Incarnation{666};
  b.recorder.SetDiskFull(false);
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({b.AsPeer()});
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("lost its data") == 1; }));
  EXPECT_TRUE(RecordedBy(b).empty());
}

TEST(Incarnation, TheFirstSeenIsBinding) {
  TestMember a(1);
  TestMember b(2);
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(b.Start().ok());
  a.transport->SetPeers({b.AsPeer()});
  b.transport->SetPeers({a.AsPeer(false)});
  ASSERT_TRUE(WaitUntilConnected(a, b));
  a.Stop();
  a.options.incarnation = Incarnation{666};
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({b.AsPeer()});
  EXPECT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("lost its data") == 1; }));
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("lost its data") == 1; }));
}

}  // namespace
}  // namespace cairn::raft
