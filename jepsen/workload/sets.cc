#include <fmt/format.h>

#include <atomic>
#include <string>
#include <utility>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/txn.h"
#include "jepsen/workload/workloads.h"
#include "kv/client/kv.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::int64_t kElementsPerSet = 200;

class Sets final : public Workload {
 public:
  explicit Sets(const WorkloadContext& context)
      : context_(context), threads_(context, [this](LoadClient& client) { return Step(client); }) {}

  void Stop() override { threads_.Stop(); }
  absl::Status FinalRead() override;

 private:
  absl::Status Step(LoadClient& client) {
    if (client.rng().Below(100) < 20) return Read(client, last_element_ / kElementsPerSet);
    return Add(client, ++last_element_);
  }
  absl::Status Add(LoadClient& client, std::int64_t element);
  absl::Status Read(LoadClient& client, std::int64_t set);

  std::string SetName(std::int64_t set) const { return fmt::format("{}s/{}/", context_.prefix, set); }

  const WorkloadContext context_;
  std::atomic<std::int64_t> last_element_ = 0;
  ClientThreads threads_;  // Last: the threads use the other fields.
};

absl::Status Sets::Add(LoadClient& client, std::int64_t element) {
  const std::string set = SetName(element / kElementsPerSet);
  return client.Invoke(Effect::kWrite, "add", {{"set", set}, {"element", element}},
                       [&](Operation& operation) -> absl::Status {
                         pb::PutRequest request;
                         request.set_key(set + fmt::to_string(element));
                         CAIRN_ASSIGN_OR_RETURN(const pb::PutResponse response,
                                                client.client().kv().Put(request, client.call_options()));
                         operation.revision = response.header().revision();
                         return absl::OkStatus();
                       });
}

absl::Status Sets::Read(LoadClient& client, std::int64_t set) {
  const std::string name = SetName(set);
  return client.Invoke(Effect::kRead, "read", {{"set", name}}, [&](Operation& operation) -> absl::Status {
    pb::RangeRequest request;
    request.set_key(name);
    request.set_range_end(kv::client::PrefixEnd(name));
    request.set_keys_only(true);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response,
                           client.client().kv().Get(request, client.call_options()));
    operation.revision = response.header().revision();
    nlohmann::json elements = nlohmann::json::array();
    for (const mvccpb::KeyValue& found : response.kvs()) {
      elements.push_back(NumberIn(found.key().substr(name.size())));
    }
    operation.fields["elements"] = std::move(elements);
    return absl::OkStatus();
  });
}

// Reads every set, round-robin over the members.
absl::Status Sets::FinalRead() {
  std::vector<std::unique_ptr<LoadClient>> clients;
  for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
    clients.push_back(std::make_unique<LoadClient>(context_, node));
  }
  for (std::int64_t set = 0; set <= last_element_ / kElementsPerSet; ++set) {
    CAIRN_RETURN_IF_ERROR(Read(*clients[static_cast<std::size_t>(set) % clients.size()], set));
  }
  return absl::OkStatus();
}

}  // namespace

std::unique_ptr<Workload> StartSets(const WorkloadContext& context) {
  return std::make_unique<Sets>(context);
}

}  // namespace cairn::jepsen
