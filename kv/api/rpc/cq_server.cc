#include "kv/api/rpc/cq_server.h"

#include <grpc/byte_buffer.h>
#include <grpc/grpc.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <thread>
#include <utility>

#include "kv/api/net/cut_connections.h"
#include "kv/api/rpc/generic_call.h"
#include "kv/api/rpc/grpc_internals.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

constexpr int kArmedGenericCalls = 16;  // Per poller.

// How long answers may take to leave, and to be read, at the end. Those to a client that reads have been long
// before, on a busy machine too.
constexpr std::chrono::milliseconds kLastAnswers{1000};
constexpr std::chrono::milliseconds kBetweenLooks{2};

// A socket that is closed with something unread in it makes the kernel reset the connection, and a client
// whom that overtakes loses the answers it has not read yet. So we stop sending first, and let the clients
// close.
void AwaitCloses(const std::vector<std::uint16_t>& ports, std::chrono::steady_clock::time_point deadline) {
  while (FinishConnections(ports) > 0 && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(kBetweenLooks);  // The kernel tells nobody but gRPC.
  }
}

std::uint64_t InodeOf(int fd) {
  struct stat status{};
  return ::fstat(fd, &status) == 0 ? status.st_ino : 0;
}

// How long the last answer of a connection may wait for others.
constexpr std::chrono::milliseconds kForTheOthers{200};

// Contract of etcd's clients with keepalive: the library's own limits (five minutes, and two hours without a
// call) would cut their idle watches.
void SetKeepalive(grpc::ServerBuilder& builder, std::chrono::milliseconds ping_interval_min) {
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                             static_cast<int>(ping_interval_min.count()));
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, 7'200'000);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 20'000);
}

// Core compares the limit of a message with its compressed size, and would then unpack it for us. As etcd's,
// we know no compression: a call that uses it is refused before its message is read.
void SwitchCompressionOff(grpc::ServerBuilder& builder) {
  builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_DEFLATE, false);
  builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_GZIP, false);
  builder.AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
}

// gRPC counts its users and tears itself down after the last one, which can take ten seconds when its backup
// poller sleeps in the kernel. A process that serves keeps it up to the end.
void KeepGrpcUp() {
  static const bool kept = [] {
    grpc_init();
    return true;
  }();
  (void)kept;
}

}  // namespace

CqServer::CqServer(Backend& backend, Services services)
    : backend_(backend), hot_service_(std::move(services.hot)), generic_service_(services.make_driver) {}

absl::StatusOr<std::unique_ptr<CqServer>> CqServer::Start(Backend& backend, Services services) {
  auto server = std::unique_ptr<CqServer>(new CqServer(backend, std::move(services)));
  CAIRN_RETURN_IF_ERROR(server->Build());
  return server;
}

int CqServer::PollerCount() const {
  if (backend_.options.pollers > 0) return backend_.options.pollers;
  return std::max(1, static_cast<int>(std::thread::hardware_concurrency() / 2));
}

absl::Status CqServer::Build() {
  KeepGrpcUp();
  grpc::ServerBuilder builder;
  // Messages up to twice the limit are taken and refused by us with the sentence of etcd's library; what is
  // larger still is refused by gRPC while it arrives.
  builder.SetMaxReceiveMessageSize(static_cast<int>(2 * backend_.options.receive_limit()));
  builder.SetMaxSendMessageSize(-1);
  SetKeepalive(builder, backend_.options.ping_interval_min);
  SwitchCompressionOff(builder);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, backend_.options.max_calls_per_connection);
  builder.SetResourceQuota(grpc::ResourceQuota("clients").Resize(backend_.options.grpc_memory_bytes));
  // Later versions of gRPC cancel calls once 1,000 wait for a poller. The two limits above bound them.
  for (const char* name : {"grpc.server.max_pending_requests", "grpc.server.max_pending_requests_hard_limit"})
    builder.AddChannelArgument(name, 1 << 30);
  builder.RegisterService(&hot_service_);
  builder.RegisterAsyncGenericService(&generic_service_.calls);
  acceptor_ = builder.experimental().AddExternalConnectionAcceptor(
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
      grpc::InsecureServerCredentials());
  for (int i = 0; i < PollerCount(); ++i) {
    pollers_.push_back(std::make_unique<Poller>(backend_, builder.AddCompletionQueue()));
    pools_.push_back(std::make_unique<HotCallPool>(*pollers_.back(), hot_service_));
  }
  server_ = builder.BuildAndStart();
  if (server_ == nullptr) return absl::InternalError("gRPC did not start; its log says why");
  for (std::size_t i = 0; i < pollers_.size(); ++i) {
    pools_[i]->ArmAll();
    for (int n = 0; n < kArmedGenericCalls; ++n) GenericCall::Arm(*pollers_[i], generic_service_);
    std::function<void(std::chrono::steady_clock::time_point)> on_tick;
    if (i == 0) {
      on_tick = [this](std::chrono::steady_clock::time_point now) {
        backend_.deps.hub.Tick(now);
        backend_.lease_renewals.Tick(now);
        backend_.leader_wait.Tick(now);
        backend_.requests.Tick();
        backend_.leases = backend_.deps.reader.sizes().leases;
      };
    }
    pollers_[i]->Start(std::move(on_tick));
  }
  return absl::OkStatus();
}

void CqServer::AddConnection(UniqueFd socket, const std::string& first_bytes) {
  const grpc::Slice slice(first_bytes);
  grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters connection;
  {
    const absl::MutexLock lock(&mu_);
    inodes_[socket.get()] = InodeOf(socket.get());
  }
  connection.fd = socket.release();
  connection.listener_fd = connection.fd;  // Unused, but later versions of gRPC reject the default of -1.
  connection.read_buffer = grpc::ByteBuffer(&slice, 1);
  acceptor_->HandleNewConnection(&connection);
}

void CqServer::EndStreams() {
  if (server_ == nullptr) return;
  for (const auto& poller : pollers_) poller->EndStreams();
}

bool CqServer::HasConnections() {
  const absl::MutexLock lock(&mu_);
  std::erase_if(inodes_, [](const auto& socket) { return InodeOf(socket.first) != socket.second; });
  return !inodes_.empty();
}

// A shutdown cancels every call that arrives after it, so clients first get the time to move to another
// member. Responses are held back around the GOAWAY, so that a client's next request goes elsewhere.
void CqServer::SayGoodbye(const std::vector<std::uint16_t>& ports,
                          std::chrono::steady_clock::time_point deadline) {
  if (server_ == nullptr) return;
  backend_.gate.Close();
  std::this_thread::sleep_for(backend_.options.goodbye_pause);
  const bool sent_goaways = TrySendGoaways(server_->c_server());
  if (sent_goaways) {
    LetAnswersGo(ports);
    deadline = std::min(deadline, std::chrono::steady_clock::now() + kLastAnswers);
    while (HasConnections() && std::chrono::steady_clock::now() < deadline)
      std::this_thread::sleep_for(kBetweenLooks);
  }
  goodbye_ = grpc_completion_queue_create_for_next(nullptr);
  grpc_server_shutdown_and_notify(server_->c_server(), goodbye_, this);
  if (!sent_goaways) LetAnswersGo(ports);
}

// After the goodbye gRPC closes a connection as soon as its last answer is written. The kernel may not have
// sent all of them by then: many small ones are more than it sends before it hears from the client's. And if
// the client has said anything that gRPC has not read, closing resets the connection and drops what was not
// sent. So one answer of each connection waits until the others have arrived.
void CqServer::LetAnswersGo(const std::vector<std::uint16_t>& ports) {
  const auto deadline = std::chrono::steady_clock::now() + kForTheOthers;
  std::map<std::string, HeldCall*> last;
  while (true) {
    for (HeldCall* call : backend_.gate.Take()) {
      if (!last.try_emplace(call->Peer(), call).second) call->Release();
    }
    const bool others = backend_.unanswered.value() > last.size() || HaveUnconfirmed(ports);
    if (!others || std::chrono::steady_clock::now() >= deadline) break;
    std::this_thread::sleep_for(kBetweenLooks);
  }
  for (const auto& [peer, call] : last) call->Release();
  for (HeldCall* call : backend_.gate.Open()) call->Release();
}

// gRPC's own way, Shutdown(deadline) and nothing else, is not for us (1.51.1, src/core/lib/surface/server.cc
// and chttp2_transport.cc): it cancels calls that come after it has begun, so clients read that they had
// cancelled them; and it waits for every client to confirm a ping, up to 20 s, so that one silent client
// costs the whole deadline. Cancelling all calls before tells each client that the connection ends, and
// closes it as soon as what is being written is written: never, if the client does not read. So the kernel is
// told as well.
void CqServer::Shutdown(Acceptor& listeners) {
  if (std::exchange(shut_down_, true)) return;
  if (server_ == nullptr) return;
  const auto deadline = std::chrono::steady_clock::now() + kLastAnswers;
  backend_.live_calls.AwaitNone(deadline);
  // First: a relay may still hold responses for the sockets that are shut down next.
  const auto left = deadline - std::chrono::steady_clock::now();
  listeners.CloseTlsConnections(deadline);
  const std::vector<std::uint16_t>& ports = listeners.ports();
  AwaitCloses(ports, std::chrono::steady_clock::now() + left);
  grpc_server_cancel_all_calls(server_->c_server());
  CutConnections(ports);
  server_->Shutdown(std::chrono::system_clock::now());
  if (goodbye_ == nullptr) return;
  // All connections are closed, so its one event is there.
  const grpc_event said = grpc_completion_queue_next(goodbye_, gpr_inf_future(GPR_CLOCK_REALTIME), nullptr);
  CAIRN_ASSERT(said.type == GRPC_OP_COMPLETE, "type={}", static_cast<int>(said.type));
  grpc_completion_queue_shutdown(goodbye_);
  grpc_completion_queue_next(goodbye_, gpr_inf_future(GPR_CLOCK_REALTIME), nullptr);
  grpc_completion_queue_destroy(std::exchange(goodbye_, nullptr));
}

CqServer::~CqServer() {
  CAIRN_ASSERT(shut_down_ || server_ == nullptr, "Shutdown() comes first");
  // A call that waits for Raft must get its answer before its queue may go.
  for (const auto& poller : pollers_) poller->EndWithLastCall();
  if (server_ == nullptr) {  // Never started: nobody polls the queues.
    for (const auto& poller : pollers_) poller->Start({});
  }
  for (const auto& poller : pollers_) poller->Join();
}

}  // namespace cairn::kv::api
