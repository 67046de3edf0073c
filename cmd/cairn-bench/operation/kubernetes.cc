#include <fmt/format.h>

#include "cmd/cairn-bench/kubernetes/control_plane.h"
#include "cmd/cairn-bench/operation/kinds.h"
#include "kv/client/proto.h"
#include "kv/client/response_check.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

// The requests of kube-apiserver's storage layer; docs/reference/benchmarking.md explains the mix. A list or
// a conflicting write takes several calls, which share one deadline.
class Kubernetes final : public LoadOperation {
 public:
  explicit Kubernetes(const OperationEnv& env)
      : plane_(*env.control_plane),
        objects_(plane_.objects()),
        login_(env.login),
        timeout_(env.options.timeout),
        node_leases_(env.options.node_leases),
        queue_(env.queue),
        stub_(pb::KV::NewStub(env.channel)),
        own_object_(objects_.permanent() + env.client * static_cast<std::size_t>(env.options.threads) +
                    static_cast<std::size_t>(env.thread)),
        rng_(env.options.seed + own_object_),
        done_{.client = env.client} {}

  void Start() override {
    const absl::MutexLock lock(&mu_);
    const std::uint64_t number = plane_.NextOperation();
    deadline_ = std::chrono::system_clock::now() + timeout_;
    action_ = node_leases_ ? Action::kUpdate : ActionOf(number);
    object_ = ChooseObject(number);
    switch (action_) {
      case Action::kUpdate:
      case Action::kCreateOrDelete:
        return WriteObject();
      case Action::kEvent:
        return CreateEvent(number);
      case Action::kList:
        return BeginList();
      case Action::kGet:
        range_.Clear();
        range_.set_key(objects_.KeyOf(object_));
        return SendRange();
    }
  }

  std::optional<Clock::time_point> OnEvent(int /*step*/, bool /*ok*/) override {
    const absl::MutexLock lock(&mu_);
    const bool reads = action_ == Action::kList || action_ == Action::kGet;
    status_ = reads ? kv::client::RejectEmpty(status_, range_response_)
                    : kv::client::RejectEmpty(status_, txn_response_);
    const bool writes_object = action_ == Action::kUpdate || action_ == Action::kCreateOrDelete;
    if (writes_object && !FinishWrite()) return std::nullopt;
    if (action_ == Action::kList && !FinishPage()) return std::nullopt;
    if (action_ == Action::kGet && status_.ok() && range_response_.kvs().empty()) {
      status_ = {grpc::StatusCode::NOT_FOUND, "an object is missing"};
    }
    return Clock::now();
  }

  const grpc::Status& status() const override { return status_; }

 private:
  enum class Action { kUpdate, kGet, kCreateOrDelete, kEvent, kList };
  static constexpr std::int64_t kPageSize = 500;

  // A fixed permutation of each thousand: lists are so costly that a random mix would make the rate noisy.
  static Action ActionOf(std::uint64_t number) {
    const std::uint64_t slot = number * 617 % 1000;
    if (slot < 500) return Action::kUpdate;
    if (slot < 800) return Action::kGet;
    if (slot < 900) return Action::kCreateOrDelete;
    return slot < 999 ? Action::kEvent : Action::kList;
  }

  std::size_t ChooseObject(std::uint64_t number) {
    if (node_leases_) return objects_.NodeInTurn(number);
    return action_ == Action::kCreateOrDelete ? own_object_ : rng_.Below(objects_.permanent());
  }

  // Returns the operation to run if `key` still has that revision.
  pb::RequestOp& BeginTxn(const std::string& key, std::int64_t revision) {
    txn_.Clear();
    pb::Compare& compare = *txn_.add_compare();
    compare.set_key(key);
    compare.set_target(pb::Compare::MOD);
    compare.set_result(pb::Compare::EQUAL);
    compare.set_mod_revision(revision);
    txn_.add_failure()->mutable_request_range()->set_key(key);
    return *txn_.add_success();
  }

  void WriteObject() {
    const std::string key = objects_.KeyOf(object_);
    const std::int64_t revision = objects_.revision(object_);
    pb::RequestOp& write = BeginTxn(key, revision);
    if (action_ == Action::kCreateOrDelete && revision != 0) {
      write.mutable_request_delete_range()->set_key(key);
    } else {
      write.mutable_request_put()->set_key(key);
      write.mutable_request_put()->set_value(std::string(objects_.ObjectValue(rng_)));
    }
    SendTxn();
  }

  // Returns false if the write conflicted and was retried.
  bool FinishWrite() {
    if (!status_.ok()) return true;
    if (txn_response_.succeeded()) {
      objects_.revision(object_) = txn_.success(0).has_request_put() ? txn_response_.header().revision() : 0;
      plane_.CountChange();
      return true;
    }
    const auto& responses = txn_response_.responses();
    const bool exists = !responses.empty() && !responses[0].response_range().kvs().empty();
    objects_.revision(object_) = exists ? responses[0].response_range().kvs(0).mod_revision() : 0;
    WriteObject();
    return false;
  }

  void CreateEvent(std::uint64_t number) {
    const std::int64_t lease = plane_.lease();
    const std::string key = fmt::format("{}{:016x}.{}", kEventPrefix, lease, number);
    pb::PutRequest& put = *BeginTxn(key, /*revision=*/0).mutable_request_put();
    put.set_key(key);
    put.set_value(std::string(objects_.EventValue(rng_)));
    put.set_lease(lease);
    SendTxn();
  }

  void BeginList() {
    range_.Clear();
    range_.set_key(objects_.NamespaceOf(object_));
    range_.set_range_end(kv::client::PrefixEnd(range_.key()));
    range_.set_limit(kPageSize);
    SendRange();
  }

  // False: another page was requested.
  bool FinishPage() {
    const bool first = range_.revision() == 0;
    if (!first && status_.error_code() == grpc::StatusCode::OUT_OF_RANGE) {
      BeginList();  // Its revision was compacted.
      return false;
    }
    if (!status_.ok()) return true;
    pb::RangeResponse page;
    page.Swap(&range_response_);  // Else each client would keep megabytes allocated.
    if (first) {
      range_.set_revision(page.header().revision());
      unlisted_ = page.count();
    }
    unlisted_ -= page.kvs_size();
    if (page.more() && !page.kvs().empty()) {
      range_.set_key(page.kvs().rbegin()->key() + '\0');
      SendRange();
      return false;
    }
    if (unlisted_ != 0)
      status_ = {grpc::StatusCode::DATA_LOSS, "the pages of a list do not add up to its count"};
    return true;
  }

  grpc::ClientContext* NewContext() {
    context_.emplace();
    AttachToken(login_, *context_);
    context_->set_deadline(deadline_);
    return &*context_;
  }

  // The readers live in the call's memory, which the context owns.
  void SendTxn() {
    txn_response_.Clear();
    stub_->AsyncTxn(NewContext(), txn_, &queue_)->Finish(&txn_response_, &status_, &done_);
  }
  void SendRange() {
    range_response_.Clear();
    stub_->AsyncRange(NewContext(), range_, &queue_)->Finish(&range_response_, &status_, &done_);
  }

  ControlPlane& plane_;
  ObjectTable& objects_;
  LoadLogin* const login_;
  const std::chrono::milliseconds timeout_;
  const bool node_leases_;
  grpc::CompletionQueue& queue_;
  const std::unique_ptr<pb::KV::Stub> stub_;
  const std::size_t own_object_;  // The object that this client creates and deletes.

  absl::Mutex mu_;  // Guards the rest: a response may arrive while another thread is in Start().
  Rng rng_;
  OperationTag done_;
  Action action_ = Action::kGet;
  std::size_t object_ = 0;
  std::int64_t unlisted_ = 0;
  std::chrono::system_clock::time_point deadline_;
  pb::TxnRequest txn_;
  pb::TxnResponse txn_response_;
  pb::RangeRequest range_;
  pb::RangeResponse range_response_;
  grpc::Status status_;
  std::optional<grpc::ClientContext> context_;
};

}  // namespace

std::unique_ptr<LoadOperation> MakeKubernetes(const OperationEnv& env) {
  return std::make_unique<Kubernetes>(env);
}

}  // namespace cairn::bench
