#include "tests/kv/api/port/http2/port_harness.h"

#include <absl/synchronization/notification.h>

#include <cstring>
#include <functional>

#include "kv/api/async/task.h"
#include "kv/api/rpc/server_call.h"
#include "raft/base/rng.h"

namespace cairn::kv::api {

void FakeCall::Read() {
  reading_ = true;
  stream->Read();
}

void FakeCall::Write(const std::string& message) {
  writing_ = true;
  const std::size_t cut = message.size() / 8;
  stream->Write({Bytes::Own(message.substr(0, cut)), Bytes::Own(message.substr(cut))});
}

void FakeCall::Finish(const absl::Status& status) {
  finished_ = true;
  stream->Finish(status);
}

bool FakeCall::EchoStep() {
  if (stream == nullptr || finished_ || reading_) return false;
  if (echoed_ < messages.size()) {
    if (writing_) return false;
    Write(messages[echoed_++]);
  } else {
    input_end ? Finish(*input_end) : Read();
  }
  return true;
}

void FakeCall::Echo() {
  echoes_ = true;
  while (EchoStep()) {
  }
}

void FakeCall::OnMessage(const Bytes& message) {
  messages.emplace_back(message.view);
  Complete(reading_);
}

void FakeCall::OnBadMessage(const absl::Status& reason) {
  input_end = reason;
  Complete(reading_);
}

void FakeCall::OnWritten() { Complete(writing_); }

void FakeCall::Complete(bool& in_flight) {
  CAIRN_ASSERT(stream != nullptr, "an event after OnClosed()");
  CAIRN_ASSERT(in_flight, "an event that was not requested");
  in_flight = false;
  if (echoes_) Echo();
}

void FakeCall::OnClosed(bool was_cancelled) {
  CAIRN_ASSERT(stream != nullptr, "closed twice");
  if (!finished_) CAIRN_ASSERT(was_cancelled, "completed without a status");
  stream = nullptr;
  cancelled = was_cancelled;
}

FakeHttp::FakeHttp()
    : server({.keeps_body = [](const HttpRequest& request) { return request.method == "POST"; },
              .max_body_bytes = kMaxBodyBytes},
             std::bind_front(&FakeHttp::Handle, this)) {}

void FakeHttp::Handle(const HttpRequest& request, const HttpBody& body, const HttpExchange& exchange) {
  ++served;
  if (request.path == "/never") return;
  if (request.path != "/watch" && request.path != "/stream") {
    return exchange.Respond({.status = body.too_large ? 413 : 200,
                             .body = request.path + body.bytes,
                             .headers = {{"Cache-Control", "no-store"}}});
  }
  exchange.TakeOver([this] { ++disconnects; });
  exchange.Begin({});
  if (request.path == "/stream")
    exchange.Write(Bytes::Own(body.bytes), nullptr, [exchange] { exchange.End("end"); });
}

namespace {

// The harness calls no handler, but a row needs one of its kind.
const MethodTable& HarnessMethods() {
  static const MethodTable* const methods = [] {
    const auto unary = [](UnaryCall& /*call*/) -> Task { return absl::OkStatus(); };
    const auto stream = [](ServerCall& /*call*/) -> std::unique_ptr<StreamDriver> { return nullptr; };
    auto* const table = new MethodTable;
    for (const char* const path : {kManualPath, "/etcdserverpb.KV/Txn"})
      table->Add({.path = path, .access = AccessLevel::kNothing, .unary = unary});
    table->Add(
        {.path = kEchoPath, .access = AccessLevel::kNothing, .type = RpcType::kBidiStream, .stream = stream});
    table->Add({.path = "/etcdserverpb.Lease/LeaseKeepAlive",
                .access = AccessLevel::kNothing,
                .type = RpcType::kBidiStream,
                .urgent = true,
                .stream = stream});
    return table;
  }();
  return *methods;
}

}  // namespace

PortHarness::PortHarness(const PortLimits& limits, std::shared_ptr<FakeHttp> with_http)
    : http(std::move(with_http)),
      files(limits.file_bytes),
      port{.http = limits.for_peers ? nullptr : &http->server,
           .methods = &HarnessMethods(),
           .files = files,
           .rejections = rejections,
           .max_message_bytes = limits.max_message_bytes,
           .max_streams = limits.max_streams,
           .memory_bytes = limits.memory_bytes,
           .ping_interval_min = std::chrono::hours(1),
           .settings_timeout = std::chrono::minutes(30)} {}

PortHarness::~PortHarness() {
  clients.clear();
  Run();
  CAIRN_ASSERT(port.connections == 0, "{} connections remain", port.connections.load());
  CAIRN_ASSERT(port.memory_used == 0, "{} bytes remain", port.memory_used.load());
  CAIRN_ASSERT(files.bytes() == 0, "{} bytes remain in files", files.bytes());
  for (const FakeCall& call : calls) CAIRN_ASSERT(call.stream == nullptr, "a call remains");
}

CallStream::Handler& PortHarness::BeginCall(CallStream& stream, CallContext&& context) {
  FakeCall& call = calls.emplace_back(stream, std::move(context));
  if (call.context.method != HarnessMethods().Find(kManualPath)) call.Echo();
  return call;
}

Http2Client& PortHarness::Connect(const Http2Client::Options& options) {
  Http2Client& client = clients.emplace_back(options);
  // The acceptor has read the start of the preface.
  const std::string first_bytes = client.socket.unsent.substr(0, 16);
  client.socket.unsent.erase(0, first_bytes.size());
  server.Add({.socket = std::move(client.socket.server),
              .first_bytes = first_bytes,
              .serves_http = options.serves_http});
  Run();
  return client;
}

bool PortHarness::StepServer() {
  const bool moved = loop.RunReady() || server.has_turns();
  server.RunTurns();
  return moved;
}

bool PortHarness::Step() {
  bool moved = StepServer();
  for (Http2Client& client : clients) {
    moved |= client.Receive();
    moved |= client.Flush();
  }
  return moved;
}

void PortHarness::Run() {
  do {
    for (int steps = 0; Step(); ++steps) CAIRN_ASSERT(steps < 1'000'000, "a busy loop");
    absl::Notification handled;
    http->server.poster()([&handled] { handled.Notify(); });
    handled.WaitForNotification();
  } while (Step());
}

void PortHarness::Tick(std::chrono::seconds ahead) {
  Run();
  server.Tick(EventLoop::Clock::now() + ahead);
  Run();
}

std::string PortHarness::Await(Http2Client& client, int id) {
  Run();
  return client.Outcome(id);
}

bool PortHarness::Serves(Http2Client& client) {
  const std::string message = GrpcMessage("probe");
  const int id = client.Request(GrpcHead(kEchoPath), message);
  return Await(client, id) == "0" && client.streams[id].body == message;
}

std::string RandomPayload(std::size_t size) {
  Rng rng(size);
  std::string bytes(size, '\0');
  for (std::size_t at = 0; at < size; at += sizeof(std::uint64_t)) {
    const std::uint64_t word = rng.Next();
    std::memcpy(&bytes[at], &word, std::min(sizeof(word), size - at));
  }
  return bytes;
}

}  // namespace cairn::kv::api
