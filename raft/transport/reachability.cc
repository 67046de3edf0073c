#include "raft/transport/reachability.h"

#include <grpcpp/channel.h>

#include <utility>

#include "raft/transport/channel.h"

namespace cairn::raft {
namespace {

// Deliberately unimplemented: the error proves that a server is listening.
constexpr char kProbeMethod[] = "/cairn.raft.wire.Peer/AreYouThere";

// A refused connection fails at once. Slower failures are left to Raft's heartbeats.
constexpr std::chrono::milliseconds kPatience{500};

Reachability::Answer Judge(const grpc::Status& status) {
  if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED ||
      status.error_code() == grpc::StatusCode::CANCELLED) {
    return Reachability::Answer::kUnknown;
  }
  if (status.error_code() != grpc::StatusCode::UNAVAILABLE) return Reachability::Answer::kAlive;
  // A DNS failure does not show that the peer is down.
  const bool no_address = status.error_message().find("DNS") != std::string::npos;
  return no_address ? Reachability::Answer::kUnknown : Reachability::Answer::kRefused;
}

}  // namespace

std::shared_ptr<Reachability> Reachability::Ask(const Environment& environment, CompletionLoop& loop,
                                                const std::string& target,
                                                absl::AnyInvocable<void(Answer)> done) {
  std::shared_ptr<Reachability> question(new Reachability(loop));
  question->done_ = std::move(done);
  question->context_.set_wait_for_ready(false);
  question->context_.set_deadline(std::chrono::system_clock::now() + kPatience);
  question->call_ =
      grpc::GenericStub(DialPeer(target, environment.options))
          .PrepareUnaryCall(&question->context_, kProbeMethod, grpc::ByteBuffer(), loop.queue());
  question->keep_ = question;
  question->call_->StartCall();
  question->call_->Finish(&question->response_, &question->status_,
                          static_cast<CompletionTag*>(question.get()));
  return question;
}

Reachability::Reachability(CompletionLoop& loop) : loop_(loop) {
  loop_.Hold();
  loop_.BeginIo();
}

Reachability::~Reachability() {
  loop_.EndIo();
  loop_.Release();
}

void Reachability::Complete(bool /*ok*/) {
  const std::shared_ptr<Reachability> alive = std::exchange(keep_, nullptr);
  const auto turn = loop_.TakeTurn();
  std::exchange(done_, nullptr)(Judge(status_));
}

}  // namespace cairn::raft
