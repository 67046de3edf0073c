#include "cmd/cairn-bench/lean/lean_requests.h"

#include <string>

#include "cmd/cairn-bench/kubernetes/control_plane.h"
#include "cmd/cairn-bench/load/workload.h"
#include "kv/client/proto.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

template <typename Response>
absl::Status ParseResponse(std::string_view bytes, Response& response) {
  if (!response.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return absl::InternalError("the response cannot be parsed");
  return response.header().revision() > 0 ? absl::OkStatus()
                                          : absl::InternalError("the response has no revision");
}

class LeanPuts final : public LeanRequests {
 public:
  explicit LeanPuts(const LoopConfig& config) : workload_(config.options, config.thread, config.sequence) {}

  [[nodiscard]] std::string_view method() const override { return "/etcdserverpb.KV/Put"; }
  std::int64_t ChooseKey() override { return workload_.NextKeyNumber(); }
  const google::protobuf::MessageLite& Request(std::int64_t key) override {
    *request_.mutable_key() = workload_.KeyOf(key);
    *request_.mutable_value() = workload_.NextValue();
    return request_;
  }
  absl::StatusOr<Outcome> Check(std::int64_t /*key*/, std::string_view response) override {
    CAIRN_RETURN_IF_ERROR(ParseResponse(response, response_));
    return Outcome::kDone;
  }

 private:
  WorkloadGenerator workload_;
  pb::PutRequest request_;
  pb::PutResponse response_;
};

class LeanGets final : public LeanRequests {
 public:
  explicit LeanGets(const LoopConfig& config) : workload_(config.options, config.thread, config.sequence) {
    request_.set_serializable(config.options.serializable);
  }

  [[nodiscard]] std::string_view method() const override { return "/etcdserverpb.KV/Range"; }
  std::int64_t ChooseKey() override { return workload_.NextKeyNumber(); }
  const google::protobuf::MessageLite& Request(std::int64_t key) override {
    *request_.mutable_key() = workload_.KeyOf(key);
    return request_;
  }
  absl::StatusOr<Outcome> Check(std::int64_t key, std::string_view response) override {
    CAIRN_RETURN_IF_ERROR(ParseResponse(response, response_));
    if (response_.kvs().empty()) return Outcome::kNotFound;
    if (response_.kvs_size() == 1 && response_.kvs(0).key() == workload_.KeyOf(key)) return Outcome::kDone;
    return absl::InternalError("the response has another key");
  }

 private:
  WorkloadGenerator workload_;
  pb::RangeRequest request_;
  pb::RangeResponse response_;
};

class LeanNodeLeases final : public LeanRequests {
 public:
  explicit LeanNodeLeases(const LoopConfig& config)
      : plane_(*config.control_plane), rng_(config.options.seed + static_cast<std::uint64_t>(config.thread)) {
    compare_.set_target(pb::Compare::MOD);
    compare_.set_result(pb::Compare::EQUAL);
  }

  [[nodiscard]] std::string_view method() const override { return "/etcdserverpb.KV/Txn"; }
  std::int64_t ChooseKey() override {
    return static_cast<std::int64_t>(plane_.objects().NodeInTurn(plane_.NextOperation()));
  }
  const google::protobuf::MessageLite& Request(std::int64_t key) override {
    ObjectTable& objects = plane_.objects();
    compare_.set_key(objects.KeyOf(static_cast<std::size_t>(key)));
    compare_.set_mod_revision(objects.revision(static_cast<std::size_t>(key)));
    put_.set_key(compare_.key());
    *put_.mutable_value() = objects.ObjectValue(rng_);
    get_.set_key(compare_.key());
    return request_;
  }
  absl::StatusOr<Outcome> Check(std::int64_t key, std::string_view response) override {
    CAIRN_RETURN_IF_ERROR(ParseResponse(response, response_));
    if (response_.responses_size() != 1) return absl::InternalError("a transaction lacks responses");
    std::atomic<std::int64_t>& revision = plane_.objects().revision(static_cast<std::size_t>(key));
    if (!response_.succeeded()) {
      const auto& found = response_.responses(0).response_range().kvs();
      revision = found.empty() ? 0 : found[0].mod_revision();
      return Outcome::kRetry;
    }
    revision = response_.header().revision();
    plane_.CountChange();
    return Outcome::kDone;
  }

 private:
  ControlPlane& plane_;
  Rng rng_;
  pb::TxnRequest request_;
  pb::Compare& compare_ = *request_.add_compare();
  pb::PutRequest& put_ = *request_.add_success()->mutable_request_put();
  pb::RangeRequest& get_ = *request_.add_failure()->mutable_request_range();
  pb::TxnResponse response_;
};

}  // namespace

std::unique_ptr<LeanRequests> LeanRequests::Make(const LoopConfig& config) {
  if (config.options.node_leases) return std::make_unique<LeanNodeLeases>(config);
  if (config.options.operation == "get") return std::make_unique<LeanGets>(config);
  return std::make_unique<LeanPuts>(config);
}

}  // namespace cairn::bench
