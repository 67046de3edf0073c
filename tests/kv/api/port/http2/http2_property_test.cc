#include <gtest/gtest.h>

#include "kv/api/port/http/gzip.h"
#include "raft/base/rng.h"
#include "tests/kv/api/port/http2/port_harness.h"

namespace cairn::kv::api {
namespace {

// Echo calls whose clients, handlers and server advance in a random order.
class RandomTraffic {
 public:
  RandomTraffic(std::uint64_t seed, std::map<std::string, int>& seen) : rng_(seed), seen_(seen) {
    for (int i = 0; i < 3; ++i)
      harness_.Connect({.window = 500 + Size(18), .frame_bytes = 500 + Size(13), .padding = Size(8)});
  }

  void Step() {
    Http2Client& client = Pick(harness_.clients);
    if (rng_.Chance(1, 15)) Begin(client);
    if (rng_.Chance(1, 50)) client.options.reads = !client.options.reads;
    client.Flush(1 + Size(20));
    client.Receive(1 + Size(20));
    if (rng_.Chance(1, 2)) harness_.StepServer();
    if (rng_.Chance(1, 50)) harness_.server.Tick(now_ += std::chrono::milliseconds(400));
    if (harness_.files.bytes() > 0) ++seen_["spilled"];
    if (harness_.calls.empty()) return;
    FakeCall& call = Pick(harness_.calls);
    call.EchoStep();
    if (call.stream == nullptr || !rng_.Chance(1, 80)) return;
    Sent& sent = sent_.at(std::stoul(call.context.metadata.token));
    sent.cancelled = true;
    rng_.Chance(1, 2) ? call.stream->Cancel() : sent.client->Cancel(sent.id);
  }

  // Without a tick, which could hide a lost wake-up.
  void DrainAndCheck() {
    for (Http2Client& client : harness_.clients) client.options.reads = true;
    harness_.Run();
    for (FakeCall& call : harness_.calls) call.Echo();
    harness_.Run();
    for (const Sent& sent : sent_) {
      const std::string outcome = sent.client->Outcome(sent.id);
      const std::string& body = sent.client->streams[sent.id].body;
      ++seen_[outcome];
      EXPECT_TRUE(outcome == "0" ? body == sent.echo : sent.echo.starts_with(body)) << outcome;
      EXPECT_TRUE(outcome == "0" || outcome == "reset 7" || outcome == "2: etcdserver: too many requests" ||
                  (sent.cancelled && outcome == "reset 8"))
          << outcome;
    }
    EXPECT_EQ(harness_.port.memory_used, 0U);
    // Nothing is left in the delivery queues.
    for (Http2Client& client : harness_.clients) {
      const std::string body = GrpcMessage(std::string(kLimit, 'a'));
      EXPECT_EQ(harness_.Await(client, client.Request(GrpcHead(kEchoPath), body)), "0");
    }
  }

 private:
  static constexpr std::size_t kLimit = 270'000;
  struct Sent {
    Http2Client* client;
    int id;
    std::string echo = {};
    bool cancelled = false;
  };

  std::size_t Size(std::uint64_t max_bits) {
    return rng_.Below(std::uint64_t{1} << rng_.Between(0, max_bits));
  }
  template <class Item>
  Item& Pick(std::deque<Item>& items) {
    return items[rng_.Below(items.size())];
  }

  void Begin(Http2Client& client) {
    const HeaderList metadata = {{"grpc-encoding", "gzip"}, {"token", std::to_string(sent_.size())}};
    Sent sent{.client = &client,
              .id = client.Open(GrpcHead(rng_.Chance(1, 2) ? kEchoPath : kManualPath, metadata))};
    for (std::uint64_t left = rng_.Below(5); left > 0; --left) {
      std::string message = RandomPayload(rng_.Chance(1, 4) ? rng_.Below(150'000) : Size(14));
      const bool compressed = message.size() < 20'000 && rng_.Chance(1, 6);
      if (compressed) message.append(rng_.Below(100'000), 'a');
      client.Send(sent.id, compressed ? GrpcMessage(Gzip(message), 1) : GrpcMessage(message));
      sent.echo += GrpcMessage(message);
    }
    client.End(sent.id);
    sent_.push_back(std::move(sent));
  }

  Rng rng_;
  std::map<std::string, int>& seen_;
  PortHarness harness_{{.max_message_bytes = kLimit, .memory_bytes = rng_.Between(400'000, 1'000'000)}};
  EventLoop::Clock::time_point now_ = EventLoop::Clock::now();
  std::vector<Sent> sent_;
};

void CheckRandomTraffic(int seeds) {
  std::map<std::string, int> seen;
  for (int seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RandomTraffic traffic(static_cast<std::uint64_t>(seed), seen);
    for (int i = 0; i < 800; ++i) traffic.Step();
    traffic.DrainAndCheck();
  }
  EXPECT_GT(seen["0"], 25 * seeds);
  for (const char* event : {"spilled", "reset 8"}) EXPECT_GT(seen[event], 0) << event;
}

TEST(Http2Property, MessagesArriveIntactAndNothingStallsOrLeaks) { CheckRandomTraffic(8); }

TEST(Http2Property, MessagesArriveIntactAndNothingStallsOrLeaksWithMoreSeeds) { CheckRandomTraffic(40); }

}  // namespace
}  // namespace cairn::kv::api
