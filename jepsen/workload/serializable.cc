#include <fmt/format.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/txn.h"
#include "jepsen/workload/workloads.h"
#include "kv/client/cache.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr char kSerializablePrefix[] = "serializable/";
constexpr std::uint64_t kSerializableKeys = 4;

class Serializable final : public Workload {
 public:
  explicit Serializable(const WorkloadContext& context)
      : context_(context),
        writers_(context, [this](LoadClient& client) { return Put(client); }),
        readers_(context, [this](LoadClient& client) {
          // Local reads are so fast that they would fill the history.
          std::this_thread::sleep_for(std::chrono::milliseconds(5));
          if (client.number() < caches_.size() && client.rng().Chance(1, 2)) return ReadCache(client);
          return client.rng().Chance(1, 5) ? Status(client) : Read(client);
        }) {}

  void Stop() override {
    writers_.Stop();
    readers_.Stop();
    caches_.clear();
  }

  absl::Status FinalRead() override {
    for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
      LoadClient client(context_, node);
      CAIRN_RETURN_IF_ERROR(Read(client));
    }
    return absl::OkStatus();
  }

 private:
  // It has a client of its own, because the readers' clients end with their threads.
  struct MemberCache {
    std::unique_ptr<kv::client::Client> client;
    std::unique_ptr<kv::client::Cache> cache;
  };

  absl::Status Put(LoadClient& client) {
    pb::PutRequest request;
    request.set_key(prefix_ + fmt::to_string(client.rng().Below(kSerializableKeys)));
    request.set_value(fmt::to_string(++last_value_));
    return client.Invoke(Effect::kWrite, "put", {{"key", request.key()}, {"value", request.value()}},
                         [&](Operation& operation) -> absl::Status {
                           CAIRN_ASSIGN_OR_RETURN(const pb::PutResponse response, client.Put(request));
                           operation.revision = response.header().revision();
                           return absl::OkStatus();
                         });
  }

  // Reads all keys, with a Range request or a read-only transaction.
  absl::StatusOr<pb::RangeResponse> Range(LoadClient& client) const {
    pb::TxnRequest txn;
    pb::RangeRequest& range = *txn.add_success()->mutable_request_range();
    range.set_key(prefix_);
    range.set_range_end(kv::client::PrefixEnd(prefix_));
    range.set_serializable(true);
    if (client.rng().Chance(3, 4)) return client.client().kv().Get(range, client.call_options());
    CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response, Commit(client, txn));
    pb::RangeResponse result;
    if (!response.responses().empty()) result = response.responses(0).response_range();
    *result.mutable_header() = response.header();
    return result;
  }

  absl::Status Read(LoadClient& client) const {
    return client.Invoke(Effect::kRead, "read", {}, [&](Operation& operation) -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response, Range(client));
      operation.revision = response.header().revision();
      operation.fields["kvs"] = SerializableKeysIn(response, context_.prefix);
      return absl::OkStatus();
    });
  }

  absl::Status ReadCache(LoadClient& client) {
    MemberCache& own = caches_[client.number()];
    if (own.cache == nullptr) {
      if (own.client == nullptr)
        own.client = std::make_unique<kv::client::Client>(std::vector{client.endpoint()}, context_.channel);
      CAIRN_ASSIGN_OR_RETURN(own.cache,
                             kv::client::Cache::Open(*own.client, prefix_, {.call = client.call_options()}));
    }
    return client.Invoke(Effect::kRead, "cached", {}, [&](Operation& operation) -> absl::Status {
      CAIRN_RETURN_IF_ERROR(own.cache->status());  // An outage must not count as served.
      const pb::RangeResponse keys = own.cache->List();
      operation.revision = keys.header().revision();
      operation.fields["kvs"] = SerializableKeysIn(keys, context_.prefix);
      return absl::OkStatus();
    });
  }

  static absl::Status Status(LoadClient& client) {
    return client.Invoke(Effect::kRead, "status", {}, [&](Operation& operation) -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(const pb::StatusResponse response,
                             client.client().maintenance().Status(0, client.call_options()));
      operation.revision = response.header().revision();
      return absl::OkStatus();
    });
  }

  const WorkloadContext context_;
  const std::string prefix_ = context_.prefix + kSerializablePrefix;
  std::atomic<std::int64_t> last_value_ = 0;
  // Each belongs to the first reader of its member.
  std::vector<MemberCache> caches_{context_.endpoints.size()};
  // Last: the threads use the other fields. Readers have their own, since a put blocks without a quorum.
  ClientThreads writers_;
  ClientThreads readers_;
};

}  // namespace

std::unique_ptr<Workload> StartSerializable(const WorkloadContext& context) {
  return std::make_unique<Serializable>(context);
}

nlohmann::json SerializableKeysIn(const pb::RangeResponse& state, const std::string& prefix) {
  const std::string ours = prefix + kSerializablePrefix;
  nlohmann::json kvs = nlohmann::json::array();
  for (const mvccpb::KeyValue& kv : state.kvs()) {
    if (kv.key().starts_with(ours)) kvs.push_back({kv.key(), kv.value(), kv.mod_revision()});
  }
  return kvs;
}

}  // namespace cairn::jepsen
