#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/apply/auth_effects.h"
#include "kv/apply/kv_result.h"
#include "kv/integrity/digest_court.h"
#include "kv/lease/lease_counts.h"
#include "kv/model/alarm.h"
#include "kv/model/command.h"
#include "kv/model/message_writer.h"
#include "kv/store/range/range_query.h"
#include "kv/store/writer.h"
#include "proto/etcd/rpc_fwd.h"

// Every kind of request, one source each. A function applies one request to the writer and answers it: what
// the client did wrong is in the result's status, and the state is unchanged; an error of the function itself
// means that this node cannot go on.
namespace cairn::kv {

// What a request is applied with.
struct ApplyContext {
  Writer& writer;
  raft::Index index;  // The entry's, as the next.
  ClusterTime time;
  LeaseCounts& leases;
  std::vector<DigestReport>& digests_heard;
  raft::Term term;
  AuthEffects& auth_effects;
  Principal principal = {};
  bool answer = false;                   // Somebody waits for the body.
  std::size_t answer_bytes = 0;          // The largest body.
  std::size_t session_answer_bytes = 0;  // As in DatabaseOptions.
  std::size_t pin_bytes = 0;
  std::size_t keep_bytes = SIZE_MAX;  // A larger body is measured, and then dropped.
  AnswerShare share = {};             // What is collected for the answer.
  // Set in a session. `exceeded` also tells of a body above its `bytes`.
  std::optional<ReplicatedSort> session_limit = std::nullopt;
  bool answer_too_large = false;  // Nothing more is collected, the effects go on.
  bool body_dropped = false;

  [[nodiscard]] MessageWriter NewBody() const { return MessageWriter(pin_bytes, keep_bytes); }
  // In a session the size of the body is needed even if there is no space for it.
  [[nodiscard]] bool collects() const {
    return answer && !answer_too_large && (session_limit.has_value() || share.failure().ok());
  }
};

// A client's mistake, apart from errors of our own: OK if there is none.
struct Refusal {
  absl::Status status;
};

template <typename Request>
std::optional<Request> ParseBody(std::string_view body) {
  Request request;
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) return std::nullopt;
  return request;
}

inline ClusterTime DeadlineAfter(ClusterTime time, std::int64_t ttl_seconds) {
  return ClusterTime{time.value() + static_cast<std::uint64_t>(ttl_seconds) * 1000};
}

using ApplyRequest = absl::StatusOr<std::unique_ptr<KvResult>> (*)(ApplyContext& context,
                                                                   std::string_view body);

absl::StatusOr<std::unique_ptr<KvResult>> ApplyPut(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyDeleteRange(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyTxn(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyCompact(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyPublishMember(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyUpdateMember(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyAlarm(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyReportDisk(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyReportDigest(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyReportFitness(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyLeaseGrant(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyLeaseRevoke(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyLeaseRenew(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyLeaseExpire(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplySessionOpen(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplySessionClose(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplySessionRenew(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyInSession(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyAsUser(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyAuthChange(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyLogin(ApplyContext& context, std::string_view body);
absl::StatusOr<std::unique_ptr<KvResult>> ApplyRaiseClusterVersion(ApplyContext& context,
                                                                   std::string_view body);

// Any of them, by the command's kind, if the alarms allow it. FailedPrecondition for one that this program
// does not know.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyAny(ApplyContext& context, const Command& command);

// Whether the alarms that are on forbid what a command of this kind does. A transaction under NOSPACE is
// looked at where it is applied: it may have nothing to put.
absl::Status CheckAlarms(const Writer& writer, CommandKind kind);
// Whether the cluster version allows a command of this kind.
absl::Status CheckClusterVersion(const Writer& writer, CommandKind kind);
// Whether the context's principal may execute the command at this point of the log.
absl::StatusOr<Refusal> Authorize(ApplyContext& context, const Command& command);
// Whether nothing may grow: NOSPACE is on, or the disks are low.
bool NoSpaceIn(const Writer& writer);

// --- Parts that a transaction shares with the requests of their own ---

struct PutFields {
  std::string_view key;
  std::string_view value;
  LeaseId lease{};
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
};

// PutRequest by hand: parsing it with protobuf would copy the value. What protobuf takes for an unknown field
// is passed over, a known number with another wire type too. Nothing if it is not an encoded message; groups,
// which no encoder of ours or of etcd's clients writes, are none.
std::optional<PutFields> DecodePut(std::string_view body);

// Whether the put may be applied to the state at writer.before().
absl::StatusOr<Refusal> MayPut(const Writer& writer, const PutFields& put);
// Appends the PutResponse's fields but the header. REQUIRES: MayPut().
absl::Status ExecutePut(ApplyContext& context, const PutFields& put, MessageWriter& out);

// Appends the DeleteRangeResponse's fields but the header.
absl::Status ExecuteDeleteRange(ApplyContext& context, std::string_view key, std::string_view range_end,
                                bool prev_kv, MessageWriter& out);

// Appends the record `info` stands for as field `field`, if the context collects an answer.
absl::Status AppendRecord(ApplyContext& context, std::uint32_t field, const VersionInfo& info,
                          MessageWriter& out);

// --- Results ---

std::unique_ptr<KvResult> RefusedResult(const ApplyContext& context, absl::Status status);
// For a request that took effect, and whose body exceeds `bytes`. Sessions store this text.
absl::Status TookEffectButTooLarge(Revision revision, std::size_t bytes);
// With `out` as its body if somebody waits for it. The request took effect: an answer that cannot be given is
// replaced by an error that says why and leaves no doubt about the effect.
std::unique_ptr<KvResult> FinishResult(ApplyContext& context, MessageWriter&& out);

}  // namespace cairn::kv
