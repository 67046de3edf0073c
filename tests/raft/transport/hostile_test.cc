#include <absl/synchronization/notification.h>
#include <arpa/inet.h>
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "raft/base/rng.h"
#include "raft/transport/codec.h"
#include "tests/eventually.h"
#include "tests/raft/transport/memory_snapshot.h"
#include "tests/raft/transport/random_frame.h"
#include "tests/raft/transport/raw_call.h"
#include "tests/raft/transport/recorder.h"

// Connections from non-members to the peer port do no harm.
namespace cairn::raft {
namespace {

using testing::Connect;
using testing::Flatten;
using testing::Numbered;
using testing::RawCall;
using testing::Recorder;
using testing::TestMember;
using Seen = Recorder::Seen;

// A TCP connection to a port of the loopback interface.
class Socket {
 public:
  explicit Socket(std::uint16_t port) : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  }
  ~Socket() { close(fd_); }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  void Send(std::string_view bytes) const { (void)send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL); }
  [[nodiscard]] bool IsClosed() const {
    pollfd polled{.fd = fd_, .events = POLLRDHUP, .revents = 0};
    return poll(&polled, 1, 0) > 0;
  }

 private:
  const int fd_;
};

std::string RandomBytes(Rng& rng, std::size_t size) {
  std::string bytes(size, '\0');
  for (char& c : bytes) c = static_cast<char>(rng.Next());
  return bytes;
}

class Hostile : public ::testing::Test {
 protected:
  void SetUp() override { Connect({&a_, &b_}); }

  // The streams of before are still up and carry messages.
  void ExpectUnharmed() {
    const std::uint64_t number = ++numbers_;
    a_.transport->Send(b_.id(), Numbered(number, 3000));
    a_.transport->Flush();
    b_.transport->Send(a_.id(), Numbered(number, 3000));
    b_.transport->Flush();
    for (TestMember* member : {&a_, &b_}) {
      EXPECT_TRUE(member->recorder.WaitFor([&](const Seen& seen) { return seen.messages.size() == number; }));
    }
    EXPECT_EQ(a_.StatsOf(b_.id()).streams_opened, 1u);
  }

  // What a stranger reads back, to the end of its stream.
  static grpc::Status EndOf(RawCall& call) {
    while (call.Read()) {
    }
    return call.Finish();
  }

  Hello GoodHello() const {
    return {.protocol = Hello::kProtocol,
            .cluster = b_.options.cluster,
            .member = a_.id(),
            .receiver = b_.id(),
            .incarnation = a_.options.incarnation};
  }

  TestMember a_{1};
  TestMember b_{2};
  std::uint64_t numbers_ = 0;
};

TEST_F(Hostile, HalfOpenConnections) {
  std::vector<std::unique_ptr<Socket>> sockets;
  for (int i = 0; i < 100; ++i) sockets.push_back(std::make_unique<Socket>(b_.port()));
  sockets[0]->Send("PRI * HTTP/2.0\r\n");  // The beginning of a beginning.
  ExpectUnharmed();
  sockets.clear();
  ExpectUnharmed();
}

TEST_F(Hostile, GarbageOnThePort) {
  Rng rng(1);
  for (int i = 0; i < 50; ++i) {
    const Socket socket(b_.port());
    if (i % 2 == 1) socket.Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    socket.Send(RandomBytes(rng, rng.Below(5000)));
  }
  Socket(b_.port()).Send("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  ExpectUnharmed();
}

TEST_F(Hostile, GarbageInsteadOfAHello) {
  Rng rng(2);
  for (int i = 0; i < 30; ++i) {
    RawCall call(b_.port(), testing::kExchangeMethod);
    call.Write(RandomBytes(rng, rng.Below(100)));
    EXPECT_EQ(EndOf(call).error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  }
  EXPECT_EQ(b_.transport->stats().handshakes_rejected, 30u);
  ExpectUnharmed();
}

TEST_F(Hostile, AnOversizedHello) {
  RawCall call(b_.port(), testing::kExchangeMethod);
  Frame frame{
      .hello = GoodHello(), .rejected = {}, .messages = {Numbered(1, 100000)}, .ping = {}, .pong = {}};
  call.Write(EncodeFrame(frame));
  EXPECT_EQ(EndOf(call).error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  ExpectUnharmed();
}

TEST_F(Hostile, AHugeFirstMessageIsRejectedByItsLength) {
  RawCall call(b_.port(), testing::kExchangeMethod);
  call.Write(std::string(5'000'000, 'x'));
  const grpc::Status status = EndOf(call);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_NE(status.error_message().find("5000000"), std::string::npos) << status.error_message();
}

TEST_F(Hostile, TheShortKeepaliveAppliesOnlyToAConnectionWithACall) {
  using namespace std::string_literals;
  TestMember c(3);
  c.options.hello_timeout = std::chrono::minutes(5);
  c.server_options.keepalive_interval = c.server_options.keepalive_timeout = std::chrono::milliseconds(1);
  ASSERT_TRUE(c.Start().ok());
  const std::string opening = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"s;  // With SETTINGS.
  // HPACK: POST, the path and the content type.
  const std::string fields = "\x83\x04\x1e"s + testing::kExchangeMethod + "\x0f\x10\x10" + "application/grpc";
  const Socket idle(c.port());
  idle.Send(opening);
  for (int round = 0; round < 2; ++round) {
    const Socket calling(c.port());
    calling.Send(fmt::format("{}{}{}{}{}", opening, "\0\0"s, static_cast<char>(fields.size()),
                             "\1\4\0\0\0\1"s, fields));
    EXPECT_TRUE(Eventually([&] { return calling.IsClosed(); }, std::chrono::seconds(8)));
  }
  EXPECT_FALSE(idle.IsClosed());
}

TEST_F(Hostile, MessagesWithoutAHello) {
  RawCall call(b_.port(), testing::kExchangeMethod);
  call.Write(EncodeFrame({.hello = {}, .rejected = {}, .messages = {Numbered(1)}, .ping = {}, .pong = {}}));
  EXPECT_EQ(EndOf(call).error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  ExpectUnharmed();
}

TEST_F(Hostile, AnIdleHandshakeTimesOut) {
  TestMember c(3);
  c.options.hello_timeout = std::chrono::milliseconds(50);
  ASSERT_TRUE(c.Start().ok());
  for (const char* method : {testing::kExchangeMethod, testing::kSnapshotMethod}) {
    RawCall call(c.port(), method);
    EXPECT_EQ(EndOf(call).error_code(), grpc::StatusCode::CANCELLED);
  }
}

// However many there are that say nothing, a member gets in, and they do not add up.
class ConnectionFlood : public ::testing::TestWithParam<const char*> {};
TEST_P(ConnectionFlood, KeepsAtMostSixteenUnidentifiedStreams) {
  const testing::SnapshotContent content = testing::RandomContent({10});
  testing::SnapshotStaging staging;
  TestMember a(1);
  TestMember c(3);
  c.options.hello_timeout = std::chrono::seconds(60);  // So that it is not what ends them.
  a.hooks.open_snapshot = testing::Opens(content);
  c.hooks.receive_snapshot = staging.Receives();
  ASSERT_TRUE(a.Start().ok());
  ASSERT_TRUE(c.Start().ok());
  std::vector<std::unique_ptr<RawCall>> calls;
  for (int i = 0; i < 40; ++i) calls.push_back(std::make_unique<RawCall>(c.port(), GetParam()));
  const auto ended = [&calls] {
    return std::ranges::count_if(calls, [](const auto& call) { return call->HasEnded(); });
  };
  EXPECT_TRUE(Eventually([&ended] { return ended() >= 24; }, std::chrono::seconds(8)));
  EXPECT_EQ(ended(), 24);
  a.transport->SetPeers({c.AsPeer()});
  c.transport->SetPeers({a.AsPeer()});
  EXPECT_TRUE(testing::WaitUntilConnected(a, c));
  a.transport->SendSnapshot(c.id(), Term{5});
  EXPECT_TRUE(a.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 1; }));
  EXPECT_EQ(a.recorder.With([](const Seen& seen) { return seen.sent.at(0).second; }), Index{1234});
}
INSTANTIATE_TEST_SUITE_P(Methods, ConnectionFlood,
                         ::testing::Values(testing::kExchangeMethod, testing::kSnapshotMethod));

TEST_F(Hostile, CompressedCallsAreRejected) {
  RawCall call(b_.port(), testing::kExchangeMethod, GRPC_COMPRESS_GZIP);
  call.Write(EncodeFrame({.hello = GoodHello(), .rejected = {}, .messages = {}, .ping = {}, .pong = {}}));
  EXPECT_EQ(EndOf(call).error_code(), grpc::StatusCode::UNIMPLEMENTED);
  ExpectUnharmed();
}

TEST_F(Hostile, UnknownMethodsAreUnimplemented) {
  RawCall call(b_.port(), "/no.such.Service/Method");
  EXPECT_EQ(EndOf(call).error_code(), grpc::StatusCode::UNIMPLEMENTED);
  ExpectUnharmed();
}

// The higher id dials only if there is no stream, so an impostor with that id cannot displace one.
TEST_F(Hostile, AHigherIdThatDials) {
  RawCall call(a_.port(), testing::kExchangeMethod);
  Hello hello = GoodHello();
  hello.member = b_.id();
  hello.receiver = a_.id();
  hello.incarnation = b_.options.incarnation;
  call.Write(EncodeFrame({.hello = hello, .rejected = {}, .messages = {}, .ping = {}, .pong = {}}));
  const grpc::Status status = EndOf(call);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_NE(status.error_message().find("the lower id dials"), std::string::npos);
  ExpectUnharmed();
}

// A peer whose frames arrive damaged: nothing of the frame is delivered, and the stream is made anew.
TEST(Damage, BreaksAnEstablishedStreamAndDeliversNothing) {
  TestMember b(2);
  ASSERT_TRUE(b.Start().ok());
  b.transport->SetPeers({{.id = NodeId{1}, .urls = {}, .incarnation = {}}});
  RawCall call(b.port(), testing::kExchangeMethod);
  const Hello hello{
      .cluster = b.options.cluster, .member = NodeId{1}, .receiver = b.id(), .incarnation = Incarnation{1}};
  ASSERT_TRUE(
      call.Write(EncodeFrame({.hello = hello, .rejected = {}, .messages = {}, .ping = {}, .pong = {}})));
  const auto response = call.Read();
  ASSERT_TRUE(response);
  EXPECT_EQ(DecodeFrame(*response)->hello->member, b.id());
  ASSERT_TRUE(call.Write(
      EncodeFrame({.hello = {}, .rejected = {}, .messages = {Numbered(1, 2000)}, .ping = {}, .pong = {}})));
  ASSERT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 1; }));
  std::string damaged = Flatten(EncodeFrame(
      {.hello = {}, .rejected = {}, .messages = {Numbered(2), Numbered(3, 2000)}, .ping = {}, .pong = {}}));
  damaged.back() = static_cast<char>(damaged.back() ^ 1);
  call.Write(damaged);
  while (call.Read()) {
  }
  EXPECT_EQ(call.Finish().error_code(), grpc::StatusCode::DATA_LOSS);
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("checksum") == 1; }));
  EXPECT_TRUE(b.recorder.WaitFor([](const Seen& seen) { return seen.unreachable.contains(NodeId{1}); }));
  EXPECT_EQ(b.recorder.With([](const Seen& seen) { return seen.messages.size(); }), 1u);
}

// Like a proxy whose own connection is dead, the server responds to HTTP/2's pings and passes nothing on.
TEST(MisbehavingPeer, ASilentStreamGetsKeepalivesAndIsReplaced) {
  testing::RawServer proxy;
  TestMember a(1);
  a.options.silence_timeout = std::chrono::milliseconds(1000);
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = NodeId{2}, .urls = {proxy.url()}, .incarnation = {}}});
  Frame frame;
  frame.hello = Hello{
      .cluster = a.options.cluster, .member = NodeId{2}, .receiver = a.id(), .incarnation = Incarnation{1}};
  // The last two reads are the confirmation and a keepalive. They fail if the stream has timed out already.
  ASSERT_TRUE(Eventually([&] {
    return proxy.Accept() && proxy.Read() && proxy.Write(EncodeFrame(frame)) && proxy.Read() && proxy.Read();
  }));
  EXPECT_TRUE(
      a.recorder.WaitFor([](const Seen& seen) { return seen.NoticesWith("nothing has arrived") >= 1; }));
  EXPECT_TRUE(proxy.Accept() && proxy.Accept());  // The probe and the next stream.
}

// The membership changes between the hello, which was let in, and the frame that confirms it.
class BetweenHelloAndConfirmation : public ::testing::Test {
 protected:
  void SetUp() override {
    b_.hooks.was_removed = [this](NodeId) { return removed_.load(); };
    ASSERT_TRUE(b_.Start().ok());
    b_.transport->SetPeers({Peer()});
  }

  static PeerPort::Peer Peer(std::optional<Incarnation> incarnation = {}) {
    return {.id = NodeId{1}, .urls = {}, .incarnation = incarnation};
  }

  // Introduces itself as member 1 and hears that it was let in.
  void Introduce(RawCall& call) const {
    const Hello hello{.cluster = b_.options.cluster,
                      .member = NodeId{1},
                      .receiver = b_.id(),
                      .incarnation = Incarnation{1}};
    ASSERT_TRUE(
        call.Write(EncodeFrame({.hello = hello, .rejected = {}, .messages = {}, .ping = {}, .pong = {}})));
    const auto response = call.Read();
    ASSERT_TRUE(response);
    ASSERT_TRUE(DecodeFrame(*response)->hello);
  }

  static bool SendFrame(RawCall& call, std::uint64_t number) {
    return call.Write(
        EncodeFrame({.hello = {}, .rejected = {}, .messages = {Numbered(number)}, .ping = {}, .pong = {}}));
  }

  void ExpectTurnedAway(RawCall& call, std::string_view why) {
    SendFrame(call, 1);
    while (call.Read()) {
    }
    const grpc::Status status = call.Finish();
    EXPECT_NE(status.error_code(), grpc::StatusCode::OK);
    EXPECT_NE(status.error_message().find(why), std::string::npos) << status.error_message();
    EXPECT_TRUE(b_.recorder.With([](const Seen& seen) { return seen.messages.empty(); }));
    EXPECT_FALSE(b_.StatsOf(NodeId{1}).connected);
  }

  std::atomic<bool> removed_{false};
  TestMember b_{2};
};

TEST_F(BetweenHelloAndConfirmation, ARemovedMemberStaysOut) {
  RawCall call(b_.port(), testing::kExchangeMethod);
  Introduce(call);
  removed_ = true;
  ExpectTurnedAway(call, "was removed");
}

TEST_F(BetweenHelloAndConfirmation, AnIncarnationThatIsNotTheRightOneStaysOut) {
  RawCall call(b_.port(), testing::kExchangeMethod);
  Introduce(call);
  b_.transport->SetPeers({Peer(Incarnation{2})});
  ExpectTurnedAway(call, "lost its data");
}

// Members 1 and 2 dial each other. The test plays member 2, and chooses which handshake completes first.
class CrossingDials : public ::testing::Test {
 protected:
  void SetUp() override {
    a_.options.hello_timeout = std::chrono::minutes(1);
    a_.options.late_dial_pause = std::chrono::minutes(1);
    ASSERT_TRUE(a_.Start().ok());
    a_.transport->SetPeers({{.id = NodeId{2}, .urls = {port_of_b_.url()}, .incarnation = {}}});
    ASSERT_TRUE(port_of_b_.Accept() && port_of_b_.Read());
    call_of_b_.emplace(a_.port(), testing::kExchangeMethod);
    ASSERT_TRUE(call_of_b_->Write(HelloOfB()) && call_of_b_->Read());
  }

  [[nodiscard]] grpc::ByteBuffer HelloOfB() const {
    Frame frame;
    frame.hello = Hello{.cluster = a_.options.cluster,
                        .member = NodeId{2},
                        .receiver = a_.id(),
                        .incarnation = Incarnation{2}};
    return EncodeFrame(frame);
  }

  static grpc::ByteBuffer Message(std::uint64_t number) {
    return EncodeFrame({.hello = {}, .rejected = {}, .messages = {Numbered(number)}, .ping = {}, .pong = {}});
  }

  bool HasReceived(std::size_t count) {
    return a_.recorder.WaitFor([count](const Seen& seen) { return seen.messages.size() == count; });
  }

  testing::RawServer port_of_b_;
  TestMember a_{1};
  std::optional<RawCall> call_of_b_;
};

TEST_F(CrossingDials, ALateDialKeepsTheWorkingStreamAndFollowsItsEnd) {
  ASSERT_TRUE(call_of_b_->Write(Message(1)) && HasReceived(1));
  ASSERT_TRUE(port_of_b_.Write(HelloOfB()));
  ASSERT_FALSE(port_of_b_.Read()) << "the late dial was confirmed";
  EXPECT_TRUE(call_of_b_->Write(Message(2)) && HasReceived(2));
  EXPECT_EQ(a_.StatsOf(NodeId{2}).streams_opened, 1U);

  call_of_b_.reset();
  // The probe is a call too, but sends no hello.
  const auto is_dial = [this] {
    const auto first = port_of_b_.Accept() ? port_of_b_.Read() : std::nullopt;
    return first && DecodeFrame(*first).ok();
  };
  EXPECT_TRUE(is_dial() || is_dial());
}

TEST_F(CrossingDials, ALateConfirmationOfTheHigherIdKeepsTheWorkingStream) {
  ASSERT_TRUE(port_of_b_.Write(HelloOfB()) && port_of_b_.Read());
  call_of_b_->Write(EncodeFrame(Frame()));
  ASSERT_FALSE(call_of_b_->Read());
  EXPECT_EQ(call_of_b_->Finish().error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_TRUE(port_of_b_.Write(Message(1)) && HasReceived(1));
  EXPECT_EQ(a_.StatsOf(NodeId{2}).streams_opened, 1U);
}

// The peer may send a rejection at any time and leave the call open; this side then ends it.
TEST(MisbehavingPeer, RejectsAnEstablishedStreamAndKeepsItOpen) {
  testing::RawServer b;
  TestMember a(1);
  ASSERT_TRUE(a.Start().ok());
  a.transport->SetPeers({{.id = NodeId{2}, .urls = {b.url()}, .incarnation = {}}});
  ASSERT_TRUE(b.Accept());
  ASSERT_TRUE(b.Read());
  const Hello hello{
      .cluster = a.options.cluster, .member = NodeId{2}, .receiver = a.id(), .incarnation = Incarnation{2}};
  ASSERT_TRUE(b.Write(EncodeFrame({.hello = hello, .rejected = {}, .messages = {}, .ping = {}, .pong = {}})));
  ASSERT_TRUE(b.Read());
  ASSERT_TRUE(
      b.Write(EncodeFrame({.hello = {}, .rejected = "no more", .messages = {}, .ping = {}, .pong = {}})));
  EXPECT_TRUE(b.Accept());  // It dials anew.
  EXPECT_EQ(a.recorder.With([](const Seen& seen) { return seen.NoticesWith("no more"); }), 1);
}

// Calls a test service on b's peer port. Returns the response bytes or the error.
std::string Ask(const TestMember& b, const std::string& method, const std::string& question) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // A connection of its own.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  grpc::GenericStub stub(grpc::CreateCustomChannel(fmt::format("127.0.0.1:{}", b.port()),
                                                   grpc::InsecureChannelCredentials(), arguments));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
  // gRPC may take a connect that is in flight for one that failed (github.com/grpc/grpc/pull/35064).
  context.set_wait_for_ready(true);
  grpc::CompletionQueue queue;
  const grpc::Slice slice(question);
  const auto call = stub.PrepareUnaryCall(&context, method, grpc::ByteBuffer(&slice, 1), &queue);
  call->StartCall();
  grpc::ByteBuffer response;
  grpc::Status status;
  call->Finish(&response, &status, nullptr);
  void* tag = nullptr;
  bool ok = false;
  queue.Next(&tag, &ok);
  if (!status.ok()) return status.error_message();
  grpc::Slice bytes;
  return response.DumpToSingleSlice(&bytes).ok() ? std::string(bytes.begin(), bytes.end()) : "";
}

TEST(PeerPort, ServesUnaryCallsAlongsideStreams) {
  TestMember a(1);
  TestMember b(2);
  std::thread responding;
  b.options.handle_unary = [&responding](UnaryRequest request) {
    if (request.method != "/test/Echo") {
      return request.respond({grpc::StatusCode::NOT_FOUND, "no " + request.method}, {});
    }
    responding = std::thread([request = std::move(request)]() mutable {  // Any thread may respond.
      request.respond(grpc::Status::OK, request.message);
    });
  };
  Connect({&a, &b});
  EXPECT_EQ(Ask(b, "/test/Echo", "hello"), "hello");
  responding.join();
  EXPECT_EQ(Ask(b, "/test/Other", "hello"), "no /test/Other");
}

TEST(PeerPort, TakesABoundedNumberOfUnaryCalls) {
  TestMember a(1);
  TestMember b(2);
  absl::Notification rejected;
  std::vector<std::jthread> responding;
  b.options.handle_unary = [&](UnaryRequest request) {
    responding.emplace_back([&rejected, request = std::move(request)]() mutable {
      rejected.WaitForNotificationWithTimeout(testing::kTimeout);
      request.respond(grpc::Status::OK, {});
    });
  };
  Connect({&a, &b});
  constexpr std::size_t kCalls = 65;  // One more than may wait.
  std::vector<std::string> responses(kCalls);
  {
    std::vector<std::jthread> callers;
    for (std::string& response : responses) {
      callers.emplace_back([&] {
        response = Ask(b, "/test/Slow", "hello");
        if (!response.empty()) rejected.Notify();
      });
    }
  }
  std::ranges::sort(responses, std::greater<>());
  EXPECT_EQ(responses[0], "too many calls at a time");
  EXPECT_EQ(responses[1], "");
}

}  // namespace
}  // namespace cairn::raft
