#include "kv/api/services/concurrency/observe_stream.h"

#include <array>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "etcd/v3election.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/services/concurrency/key_watch.h"
#include "kv/api/services/concurrency/queue_key.h"
#include "kv/api/services/internal_request.h"

namespace cairn::kv::api {
namespace {

// Watches the leader's key. When it is deleted, reads the leader at that revision and watches its key from
// there, so every change is reported in order. Skips to the current revision only if compaction overtakes a
// slow client. Buffers one response of the hub.
class ObserveStream final : public StreamDriver {
 public:
  explicit ObserveStream(ServerCall& call) : call_(call), internal_(call), watch_(call, [this] { Pump(); }) {}

  void Start() override { call_.Read(); }

  void OnRead(const Bytes& message) override {
    v3electionpb::LeaderRequest request;
    if (!ParseMessage(message, request)) {
      return call_.Finish(MalformedRequest("LeaderRequest"));
    }
    name_ = std::move(*request.mutable_name());
    internal_.ReadBarrier([this](const absl::StatusOr<KvResult>& result) {
      if (FinishIfFailed(result.status()) ||
          FinishIfFailed(call_.Require(ReadAccessTo(FrontOf(name_, Revision{0})))))
        return;
      ReadFront(Revision{0});
    });
  }

  // Only one message is read, so a half-close means that there was none.
  void OnHalfClosed() override { call_.Finish(RequestMissing()); }

  void OnWritten() override {
    writing_ = false;
    Pump();
  }

  void OnCancelled() override {
    internal_.Abandon();
    ResetWatch();
  }

  [[nodiscard]] bool TryDetach() override { return !internal_.pending() && watch_.MaybeDetach(); }

 private:
  [[nodiscard]] bool FinishIfFailed(const absl::Status& status) {
    if (call_.finished() || call_.done()) return true;
    if (status.ok()) return false;
    call_.Finish(InnerError(status));
    return true;
  }

  // Revision{0} is the current revision.
  void ReadFront(Revision at) {
    ResetWatch();
    internal_.Read([range = FrontOf(name_, at)](
                       Reader& reader, const ReadLimits& limits) { return reader.Range(range, limits); },
                   [this, at](const absl::StatusOr<KvResult>& result) { OnFront(at, result); });
  }

  void OnFront(Revision at, const absl::StatusOr<KvResult>& result) {
    const bool compacted = at != Revision{0} && absl::IsOutOfRange(result.status());
    if (compacted && !FinishIfFailed(absl::OkStatus())) return ReadFront(Revision{0});
    const auto front = DecodeResponse<etcdserverpb::RangeResponse>(result);
    if (FinishIfFailed(front.status())) return;
    const Revision seen = at != Revision{0} ? at : result->revision;
    followed_.clear();
    if (front->kvs().empty()) return Follow(PutsInto(name_, Next(seen)));
    followed_ = front->kvs(0).key();
    Follow(ChangesOf(followed_, Next(seen)));
    Send(front->kvs(0), seen);
  }

  void Follow(const etcdserverpb::WatchCreateRequest& watch) { watch_.Open({&watch, 1}); }

  void ResetWatch() {
    watch_.Close();
    response_.Clear();
    next_event_ = 0;
  }

  void Pump() {
    while (!writing_ && !internal_.pending() && !call_.finished() && !call_.done()) {
      if (next_event_ == response_.events_size()) {
        std::optional<etcdserverpb::WatchResponse> response = watch_.Take();
        if (!response) return;
        if (response->canceled()) return OnCanceled(*response);
        response_ = *std::move(response);
        next_event_ = 0;
      }
      const mvccpb::Event& event = response_.events(next_event_++);
      const Revision revision{event.kv().mod_revision()};
      if (followed_.empty() || event.type() == mvccpb::Event::DELETE) return ReadFront(revision);
      Send(event.kv(), revision);
    }
  }

  void OnCanceled(const etcdserverpb::WatchResponse& response) {
    if (IsCompacted(response)) return ReadFront(Revision{0});
    call_.Finish(absl::UnknownError(response.cancel_reason()));
  }

  void Send(const mvccpb::KeyValue& kv, Revision revision) {
    // After compaction, the current leader may have been sent already.
    if (kv.mod_revision() == sent_revision_ && kv.key() == sent_key_) return;
    sent_revision_ = kv.mod_revision();
    sent_key_ = kv.key();
    v3electionpb::LeaderResponse response;
    FillHeader(call_.backend(), revision, response);
    *response.mutable_kv() = kv;
    writing_ = true;
    call_.Write(EncodeMessage(response));
  }

  ServerCall& call_;
  InternalRequest internal_;
  KeyWatch watch_;

  std::string name_;
  std::string followed_;                  // The leader's key; empty: there is none.
  etcdserverpb::WatchResponse response_;  // Invariant: events before next_event_ were sent.
  int next_event_ = 0;
  std::string sent_key_;
  std::int64_t sent_revision_ = 0;
  bool writing_ = false;
};

}  // namespace

std::unique_ptr<StreamDriver> MakeObserve(ServerCall& call) { return std::make_unique<ObserveStream>(call); }

}  // namespace cairn::kv::api
