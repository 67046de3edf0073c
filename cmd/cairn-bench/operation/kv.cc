#include <cmath>
#include <string>

#include "cmd/cairn-bench/load/watcher_group.h"
#include "cmd/cairn-bench/operation/kinds.h"
#include "cmd/cairn-bench/operation/rpc_operation.h"
#include "kv/client/proto.h"
#include "raft/base/rng.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

class Get final : public Unary<pb::KV, pb::RangeRequest, pb::RangeResponse, &pb::KV::Stub::AsyncRange> {
 public:
  explicit Get(const OperationEnv& env) : Unary(env) { request().set_serializable(env.options.serializable); }

  bool found() const override { return response().kvs_size() == 1; }

 private:
  void Fill(pb::RangeRequest& request) override {
    const std::string_view key = workload().NextKey();
    request.set_key(key.data(), key.size());
  }
};

}  // namespace

std::unique_ptr<LoadOperation> MakeGet(const OperationEnv& env) { return std::make_unique<Get>(env); }

namespace {

class Put final : public Unary<pb::KV, pb::PutRequest, pb::PutResponse, &pb::KV::Stub::AsyncPut> {
 public:
  explicit Put(const OperationEnv& env) : Unary(env), watched_(env.options.watchers > 0) {
    if (env.options.session) OpenSession(env);
  }

  void SetStartTime(Clock::time_point from) override { from_ = from; }

 private:
  // Runs before the load starts; the puts then keep the session alive.
  void OpenSession(const OperationEnv& env) {
    grpc::ClientContext context;
    AttachToken(env.login, context);
    context.set_deadline(std::chrono::system_clock::now() + env.options.timeout);
    kv::client::v1::OpenSessionRequest request;
    kv::client::v1::OpenSessionResponse opened;
    const auto stub = kv::client::v1::Session::NewStub(env.channel);
    // If this fails, every put fails and reports the reason.
    stub->Open(&context, request, &opened);
    session_ = opened.id();
  }

  void AddMetadata(grpc::ClientContext& context) override {
    if (!session_) return;
    context.AddMetadata("cairn-session", std::to_string(*session_));
    context.AddMetadata("cairn-sequence", std::to_string(++sequence_));
  }

  void Fill(pb::PutRequest& request) override {
    const std::string_view key = workload().NextKey();
    const std::string_view value = workload().NextValue();
    request.set_key(key.data(), key.size());
    request.set_value(value.data(), value.size());
    if (watched_) WatcherGroup::Stamp(*request.mutable_value(), from_);
  }

  const bool watched_;
  Clock::time_point from_;
  std::optional<std::int64_t> session_;
  std::uint64_t sequence_ = 0;
};

}  // namespace

std::unique_ptr<LoadOperation> MakePut(const OperationEnv& env) {
  if (env.options.pipeline > 0) return MakePutPipeline(env);
  return std::make_unique<Put>(env);
}

namespace {

// A get or a put, chosen at random: with a fixed pattern, clients in lockstep would all read at once.
class Mixed final : public LoadOperation {
 public:
  explicit Mixed(const OperationEnv& env)
      : reads_per_million_(static_cast<std::uint64_t>(std::llround(env.options.read_ratio * kMillion))),
        rng_(env.options.seed + env.client * static_cast<std::size_t>(env.options.threads) +
             static_cast<std::size_t>(env.thread)),
        get_(MakeGet(env)),
        put_(MakePut(env)),
        current_(get_.get()) {}

  void Start() override {
    current_ = rng_.Chance(reads_per_million_, kMillion) ? get_.get() : put_.get();
    current_->Start();
  }
  std::optional<Clock::time_point> OnEvent(int step, bool ok) override { return current_->OnEvent(step, ok); }
  const grpc::Status& status() const override { return current_->status(); }
  bool found() const override { return current_->found(); }

 private:
  static constexpr std::uint64_t kMillion = 1'000'000;

  const std::uint64_t reads_per_million_;
  Rng rng_;
  const std::unique_ptr<LoadOperation> get_;
  const std::unique_ptr<LoadOperation> put_;
  LoadOperation* current_;  // get_ or put_, whichever ran last.
};

}  // namespace

std::unique_ptr<LoadOperation> MakeMixed(const OperationEnv& env) { return std::make_unique<Mixed>(env); }

namespace {

// Reads an exact key range. With a limit instead, the server would also count all keys to the range end.
class Range final : public Unary<pb::KV, pb::RangeRequest, pb::RangeResponse, &pb::KV::Stub::AsyncRange> {
 public:
  explicit Range(const OperationEnv& env) : Unary(env), size_(env.options.range_size) {
    request().set_serializable(env.options.serializable);
  }

  bool found() const override { return response().kvs_size() == size_; }

 private:
  void Fill(pb::RangeRequest& request) override {
    const WorkloadRange range = workload().NextRange(size_);
    request.set_key(range.first);
    request.set_range_end(range.end);
  }

  const std::int64_t size_;
};

}  // namespace

std::unique_ptr<LoadOperation> MakeRange(const OperationEnv& env) { return std::make_unique<Range>(env); }

namespace {

// A transaction with one put. The comparison of --compare always holds, so both forms write the same.
class Txn final : public Unary<pb::KV, pb::TxnRequest, pb::TxnResponse, &pb::KV::Stub::AsyncTxn> {
 public:
  explicit Txn(const OperationEnv& env) : Unary(env), put_(*request().add_success()->mutable_request_put()) {
    if (!env.options.compare) return;
    compare_ = request().add_compare();
    compare_->set_target(pb::Compare::VERSION);
    compare_->set_result(pb::Compare::GREATER);
    compare_->set_version(-1);
  }

  bool found() const override { return response().succeeded(); }

 private:
  void Fill(pb::TxnRequest& /*request*/) override {
    const std::string_view key = workload().NextKey();
    const std::string_view value = workload().NextValue();
    put_.set_key(key.data(), key.size());
    put_.set_value(value.data(), value.size());
    if (compare_ != nullptr) compare_->set_key(key.data(), key.size());
  }

  pb::PutRequest& put_;             // Points into the request.
  pb::Compare* compare_ = nullptr;  // Likewise; null without --compare.
};

}  // namespace

std::unique_ptr<LoadOperation> MakeTxn(const OperationEnv& env) { return std::make_unique<Txn>(env); }

}  // namespace cairn::bench
