#include "raft/transport/reachability_probe.h"

#include <grpcpp/channel.h>

#include <utility>

#include "raft/transport/channel.h"

namespace cairn::raft {
namespace {

// Deliberately unimplemented: the error proves that a server is listening.
constexpr char kProbeMethod[] = "/cairn.raft.wire.Peer/AreYouThere";

// A refused connection fails at once. Slower failures are left to Raft's heartbeats.
constexpr std::chrono::milliseconds kProbeTimeout{500};

ReachabilityProbe::Result ClassifyProbe(const grpc::Status& status) {
  if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED ||
      status.error_code() == grpc::StatusCode::CANCELLED) {
    return ReachabilityProbe::Result::kUnknown;
  }
  if (status.error_code() != grpc::StatusCode::UNAVAILABLE) return ReachabilityProbe::Result::kAlive;
  // A DNS failure does not show that the peer is down.
  const bool no_address = status.error_message().find("DNS") != std::string::npos;
  return no_address ? ReachabilityProbe::Result::kUnknown : ReachabilityProbe::Result::kRefused;
}

}  // namespace

std::shared_ptr<ReachabilityProbe> ReachabilityProbe::Start(const Environment& environment,
                                                            CompletionLoop& loop, const std::string& target,
                                                            absl::AnyInvocable<void(Result)> done) {
  std::shared_ptr<ReachabilityProbe> probe(new ReachabilityProbe(loop));
  probe->done_ = std::move(done);
  probe->context_.set_wait_for_ready(false);
  probe->context_.set_deadline(std::chrono::system_clock::now() + kProbeTimeout);
  probe->call_ = grpc::GenericStub(DialPeer(target, environment.options))
                     .PrepareUnaryCall(&probe->context_, kProbeMethod, grpc::ByteBuffer(), loop.queue());
  probe->keep_ = probe;
  probe->call_->StartCall();
  probe->call_->Finish(&probe->response_, &probe->status_, static_cast<CompletionTag*>(probe.get()));
  return probe;
}

ReachabilityProbe::ReachabilityProbe(CompletionLoop& loop) : loop_(loop) {
  loop_.Hold();
  loop_.BeginIo();
}

ReachabilityProbe::~ReachabilityProbe() {
  loop_.EndIo();
  loop_.Release();
}

void ReachabilityProbe::Complete(bool /*ok*/) {
  std::shared_ptr<ReachabilityProbe> alive;  // Releases the loop only after the turn.
  const auto turn = loop_.TakeTurn();
  alive.swap(keep_);
  std::exchange(done_, nullptr)(ClassifyProbe(status_));
}

}  // namespace cairn::raft
