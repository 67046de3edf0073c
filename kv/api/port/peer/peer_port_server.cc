#include "kv/api/port/peer/peer_port_server.h"

#include <future>
#include <utility>

#include "kv/api/port/peer/peer_call.h"
#include "kv/api/port/peer/peer_loop.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

// A member needs one peer stream and a few unary calls.
constexpr std::uint32_t kMaxPeerStreams = 64;
// Enough for the largest message from each of nine members at once, in buffers of twice its size. Nothing
// moves to files, since the thread that carries heartbeats must not wait for a disk.
std::size_t PeerMemoryFor(std::size_t max_message_bytes) { return (64 << 20) + 18 * max_message_bytes; }

class Http2PeerServer final : public PeerPortServer, private CallReceiver {
 public:
  Http2PeerServer(Options options, std::unique_ptr<Acceptor> acceptor)
      : options_(std::move(options)), acceptor_(std::move(acceptor)) {
    acceptor_->Start(
        [this](AcceptedConnection accepted) {
          loop_.Run(
              [this, accepted = std::move(accepted)]() mutable { loop_.http2().Add(std::move(accepted)); });
        },
        [](const AcceptedConnection& /*http1*/) {});
  }
  ~Http2PeerServer() override { Close(); }

  void Close() final {
    acceptor_->Stop();
    std::packaged_task<void()> report([] {});
    const std::future<void> closed = report.get_future();
    loop_.Run([this, &report] {
      loop_.http2().RunTurns();  // Sends what is ready.
      loop_.http2().CloseAll();
      loop_.Defer(std::move(report));
    });
    closed.wait();
  }

  [[nodiscard]] const std::vector<std::uint16_t>& ports() const override { return acceptor_->ports(); }

 private:
  CallStream::Handler& BeginCall(CallStream& stream, CallContext&& context) override {
    const std::shared_ptr<PeerCall> call = PeerCall::Begin(loop_, stream, std::move(context));
    loop_.Defer([this, call] {
      if (absl::Status status = options_.accept(call); !status.ok()) call->Reject(std::move(status));
    });
    return *call;
  }

  const Options options_;
  const std::unique_ptr<Acceptor> acceptor_;
  SpillFiles no_files_{0};
  RejectionRecord rejections_;
  Http2Port port_{.http = nullptr,
                  .files = no_files_,
                  .rejections = rejections_,
                  .max_message_bytes = options_.max_message_bytes,
                  .max_streams = kMaxPeerStreams,
                  .memory_bytes = PeerMemoryFor(options_.max_message_bytes),
                  .ping_interval_min = {},
                  .keepalive_interval = options_.keepalive_interval,
                  .keepalive_timeout = options_.keepalive_timeout};
  PeerLoop loop_{port_, *this};
};

}  // namespace

absl::StatusOr<std::unique_ptr<PeerPortServer>> PeerPortServer::Start(Options options) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<Acceptor> acceptor, Acceptor::Bind(options.acceptor));
  return std::make_unique<Http2PeerServer>(std::move(options), std::move(acceptor));
}

}  // namespace cairn::kv::api
