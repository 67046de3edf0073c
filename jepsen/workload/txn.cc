#include "jepsen/workload/txn.h"

#include <absl/strings/numbers.h>

#include "raft/base/status.h"

namespace cairn::jepsen {

absl::StatusOr<ReadSet> ReadKeys(LoadClient& client, const std::vector<std::string>& keys) {
  ReadSet seen;
  if (keys.empty()) return seen;
  pb::TxnRequest request;
  for (const std::string& key : keys) request.add_success()->mutable_request_range()->set_key(key);
  const absl::StatusOr<pb::TxnResponse> response = client.client().kv().Txn(request, client.call_options());
  if (!response.ok()) return absl::UnavailableError(response.status().message());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const pb::RangeResponse& read = response->responses(static_cast<int>(i)).response_range();
    seen[keys[i]] = read.kvs_size() == 0 ? mvccpb::KeyValue() : read.kvs(0);
  }
  return seen;
}

pb::TxnRequest IfUnchanged(const ReadSet& seen) {
  pb::TxnRequest request;
  for (const auto& [key, state] : seen) {
    pb::Compare& compare = *request.add_compare();
    compare.set_key(key);
    compare.set_target(pb::Compare::MOD);
    compare.set_result(pb::Compare::EQUAL);
    compare.set_mod_revision(state.mod_revision());  // 0 for an absent key.
  }
  return request;
}

absl::StatusOr<pb::TxnResponse> Commit(LoadClient& client, const pb::TxnRequest& request) {
  CAIRN_ASSIGN_OR_RETURN(pb::TxnResponse response, client.client().kv().Txn(request, client.call_options()));
  if (!response.succeeded()) return absl::AbortedError("transaction conflict");
  return response;
}

std::int64_t NumberIn(const std::string& text) {
  std::int64_t number = 0;
  return absl::SimpleAtoi(text, &number) ? number : -1;
}

absl::Status UnlessAborted(const absl::Status& status) {
  return absl::IsAborted(status) ? absl::OkStatus() : status;
}

}  // namespace cairn::jepsen
