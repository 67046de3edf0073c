#pragma once

#include <atomic>
#include <deque>

#include "kv/api/port/http/http_server.h"
#include "kv/api/port/http2/http2_server.h"
#include "tests/kv/api/port/http2/http2_client.h"

namespace cairn::kv::api {

inline constexpr const char* kEchoPath = "/etcdserverpb.Watch/Watch";
inline constexpr const char* kManualPath = "/etcdserverpb.KV/Put";  // The test drives its FakeCall.

// Records a call's events, and asserts the promises of CallStream.
struct FakeCall final : CallStream::Handler {
  FakeCall(CallStream& with_stream, CallContext with_context)
      : stream(&with_stream), context(std::move(with_context)) {}

  void Read();
  void Write(const std::string& message);
  void Finish(const absl::Status& status = absl::OkStatus());
  bool EchoStep();  // False if it must wait.
  void Echo();      // From now on.

  CallStream* stream;  // Null once closed.
  CallContext context;
  std::vector<std::string> messages;
  std::optional<absl::Status> input_end;
  bool cancelled = false;

 private:
  void OnMessage(const Bytes& message) override;
  void OnHalfClosed() override { OnBadMessage(absl::OkStatus()); }
  void OnBadMessage(const absl::Status& reason) override;
  void OnWritten() override;
  void OnClosed(bool was_cancelled) override;
  void Complete(bool& in_flight);

  std::size_t echoed_ = 0;
  bool echoes_ = false;
  bool reading_ = false;
  bool writing_ = false;
  bool finished_ = false;
};

// Responds with the path and the body, except on /never, /stream and /watch.
struct FakeHttp {
  static constexpr std::size_t kMaxBodyBytes = 200'000;

  FakeHttp();

  std::atomic<int> served = 0;
  std::atomic<int> disconnects = 0;
  HttpServer server;

 private:
  void Handle(const HttpRequest& request, const HttpBody& body, const HttpExchange& exchange);
};

struct PortLimits {
  std::size_t max_message_bytes = 2 << 20;
  std::uint32_t max_streams = 65536;
  std::size_t memory_bytes = 64 << 20;
  std::uint64_t file_bytes = 1 << 30;
  bool for_peers = false;
};

// An Http2Server and its clients, on the caller's thread. Only Tick() makes a timeout expire.
class PortHarness final : private CallReceiver {
 public:
  explicit PortHarness(const PortLimits& limits = {},
                       std::shared_ptr<FakeHttp> with_http = std::make_shared<FakeHttp>());
  ~PortHarness();  // Disconnects the clients, and asserts that this releases everything.

  Http2Client& Connect(const Http2Client::Options& options = {});
  bool StepServer();
  void Run();  // Until nothing moves.
  void Tick(std::chrono::seconds ahead);
  std::string Await(Http2Client& client, int id);  // Runs, and returns the outcome.
  bool Serves(Http2Client& client);

  const std::shared_ptr<FakeHttp> http;
  SpillFiles files;
  RejectionRecord rejections;
  Http2Port port;
  EventLoop loop;
  std::deque<FakeCall> calls;
  std::deque<Http2Client> clients;
  Http2Server server{port, loop, *this};

 private:
  CallStream::Handler& BeginCall(CallStream& stream, CallContext&& context) override;
  bool Step();
};

// Incompressible, and different for each size.
std::string RandomPayload(std::size_t size);

}  // namespace cairn::kv::api
