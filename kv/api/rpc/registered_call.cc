#include "kv/api/rpc/registered_call.h"

#include <utility>

namespace cairn::kv::api {

RegisteredService::RegisteredService(std::vector<Entry> entries) : entries_(std::move(entries)) {
  paths_.reserve(entries_.size());
  for (const Entry& entry : entries_) {
    paths_.push_back(Methods()[entry.method].Path());
    AddMethod(new grpc::internal::RpcServiceMethod(paths_.back().c_str(),
                                                   grpc::internal::RpcMethod::NORMAL_RPC, nullptr));
    MarkMethodRaw(static_cast<int>(paths_.size()) - 1);
  }
}

void RegisteredService::Request(std::size_t entry, grpc::ServerContext& context, grpc::ByteBuffer& request,
                                grpc::ServerAsyncResponseWriter<grpc::ByteBuffer>& writer,
                                grpc::ServerCompletionQueue& queue, void* tag) {
  RequestAsyncUnary(static_cast<int>(entry), &context, &request, &writer, &queue, &queue, tag);
}

RegisteredCallPool::~RegisteredCallPool() = default;

void RegisteredCallPool::ArmAll() {
  for (std::size_t entry = 0; entry < service_.entries().size(); ++entry) {
    for (int i = 0; i < service_.entries()[entry].armed; ++i) Arm(entry);
  }
}

void RegisteredCallPool::Arm(std::size_t entry) {
  std::unique_ptr<RegisteredCall> call;
  if (idle_.empty()) {
    call = std::make_unique<RegisteredCall>(poller_, service_, *this);
  } else {
    call = std::move(idle_.back());
    idle_.pop_back();
  }
  call.release()->Arm(entry);  // Now owned by the gRPC queue.
}

void RegisteredCallPool::Recycle(std::unique_ptr<RegisteredCall> call) {
  if (idle_.size() < kMaxIdle) idle_.push_back(std::move(call));
}

void RegisteredCall::Arm(std::size_t entry) {
  poller_.CallPosted();
  entry_ = entry;
  sent_ = false;
  done_ = false;
  context_.emplace();
  writer_.emplace(&*context_);
  context_->AsyncNotifyWhenDone(static_cast<raft::CompletionTag*>(&done_tag_));
  service_.Request(entry, *context_, request_, *writer_, poller_.queue(),
                   static_cast<raft::CompletionTag*>(&arrived_tag_));
}

void RegisteredCall::OnArrived(bool ok) {
  if (!ok) {  // The server shuts down; no other event of this call will come.
    writer_.reset();
    context_.reset();
    poller_.CallUnposted();
    pool_.Recycle(std::unique_ptr<RegisteredCall>(this));
    return;
  }
  poller_.CallBegan();
  poller_.RegisteredCallBegan();
  pool_.Arm(entry_);
  const RegisteredService::Entry& entry = service_.entries()[entry_];
  CompletionPacer& pacer = Methods()[entry.method].reads ? poller_.reads() : poller_.writes();
  call_.emplace(poller_, *this, &pacer, entry.method, entry.handler, *context_, request_);
  request_.Clear();
}

void RegisteredCall::SendAndEnd(const grpc::ByteBuffer& response, const grpc::Status& status) {
  if (response.Length() >= kLargeResponse) poller_.TrackLargeResponse(*context_);
  // A shutdown orders the last responses around its GOAWAY, and must see them leave at once.
  const bool stopping = poller_.backend().gate.closed() || poller_.backend().stopping.load();
  if (status.ok() && response.Length() <= ResponseBatch::kMaxResponseBytes && !stopping) {
    poller_.responses().Add(response_.Prepare(*context_, response));
  } else if (status.ok()) {
    writer_->Finish(response, status, static_cast<raft::CompletionTag*>(&sent_tag_));
  } else {
    writer_->FinishWithError(status, static_cast<raft::CompletionTag*>(&sent_tag_));
  }
}

void RegisteredCall::OnSent(bool /*ok*/) {
  sent_ = true;
  RecycleIfDone();
}

void RegisteredCall::OnDone(bool /*ok*/) {
  done_ = true;
  if (context_->IsCancelled()) {
    call_->Cancel();
    poller_.backend().metrics.CountCancelled();
  }
  RecycleIfDone();
}

void RegisteredCall::RecycleIfDone() {
  if (!sent_ || !done_) return;  // A cancelled call may still be waiting for Raft.
  call_.reset();
  poller_.UntrackResponse(*context_);
  writer_.reset();
  context_.reset();
  poller_.RegisteredCallEnded();
  poller_.CallEnded();
  pool_.Recycle(std::unique_ptr<RegisteredCall>(this));
}

}  // namespace cairn::kv::api
