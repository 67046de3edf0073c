#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/apply/auth_effects.h"
#include "kv/apply/divergence_detector.h"
#include "kv/apply/kv_result.h"
#include "kv/lease/lease_state.h"
#include "kv/model/alarm.h"
#include "kv/model/command.h"
#include "kv/model/message_writer.h"
#include "kv/store/range/range_query.h"
#include "kv/store/reader.h"
#include "kv/store/writer.h"
#include "proto/etcd/rpc_fwd.h"

// The command handlers, and what they share. They run on the applier.
namespace cairn::kv {

// The inputs and response state for applying one entry.
struct ApplyContext {
  Writer& writer;
  raft::Index index;
  ClusterTime time;
  LeaseCounts& leases;
  OperationCounts& operation_counts;
  std::vector<DigestReport>& digest_reports;
  const DiskReportListener& on_disk_report;  // May be empty.
  raft::Term term;
  AuthEffects& auth_effects;
  Principal principal = {};
  bool wants_response = false;  // The response body must be built.
  std::size_t max_response_bytes = 0;
  std::size_t max_session_response_bytes = 0;  // As in DatabaseOptions.
  std::size_t pin_bytes = 0;
  bool allow_overlapping_writes = false;  // As in DatabaseOptions.
  std::size_t keep_bytes = SIZE_MAX;      // A larger body is measured but not kept.
  ResponseReservation reservation = {};   // Accounts for the response's memory.
  // Set in a session. `exceeded` is also set if the body is larger than `bytes`.
  std::optional<ReplicatedSort> session_limit = std::nullopt;
  bool response_too_large = false;  // Stops building the response; writes continue.
  bool body_dropped = false;
  KeyOperations operations = {};  // Executed since the last CountOperations().

  void CountOperations() { operation_counts.Add(std::exchange(operations, {})); }
  [[nodiscard]] MessageWriter NewBody() const { return MessageWriter(pin_bytes, keep_bytes); }
  // In a session the size of the body is needed even if there is no space for it.
  [[nodiscard]] bool builds_response() const {
    return wants_response && !response_too_large && (session_limit.has_value() || reservation.failure().ok());
  }
};

// A client error, as opposed to an internal one. OK if the request is accepted.
struct Rejection {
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

// Applies one command. A client error is returned in the result's status and leaves the state unchanged; an
// error of the handler itself is fatal for the member.
using CommandHandler = absl::StatusOr<std::unique_ptr<KvResult>>(ApplyContext& context,
                                                                 std::string_view body);

CommandHandler ApplyPut;
CommandHandler ApplyDeleteRange;
CommandHandler ApplyTxn;
CommandHandler ApplyCompact;
CommandHandler ApplyPublishMember;
CommandHandler ApplyDeclareSize;
CommandHandler ApplyChangeQuota;
CommandHandler ApplyCorrectQuotaUsage;
CommandHandler ApplyUpdateMember;
CommandHandler ApplyLeaseGrant;
CommandHandler ApplyLeaseRevoke;
CommandHandler ApplyLeaseRenew;
CommandHandler ApplyLeaseExpire;
CommandHandler ApplyAsUser;
CommandHandler ApplyInSession;
CommandHandler ApplyAuthChange;
CommandHandler ApplyLogin;
CommandHandler ApplySessionOpen;
CommandHandler ApplySessionClose;
CommandHandler ApplySessionRenew;
CommandHandler ApplyAlarm;
CommandHandler ApplyReportDisk;
CommandHandler ApplyReportDigest;
CommandHandler ApplyReportCorruptionState;
CommandHandler ApplyRaiseClusterVersion;
CommandHandler ApplyFollowState;
CommandHandler ApplySourceChanges;
CommandHandler ApplySourcePart;
CommandHandler ApplySourceLeases;
CommandHandler ApplySourceAuth;

// Checks the command against its row of the table, then calls its handler. Returns
// FailedPrecondition for an unknown kind or version.
absl::StatusOr<std::unique_ptr<KvResult>> DispatchCommand(ApplyContext& context, const Command& command);

// Checks the principal's permission for the command against the auth state at this log index.
absl::StatusOr<Rejection> Authorize(ApplyContext& context, const Command& command);
// Whether NOSPACE is raised or no majority of voters has free disk space.
bool IsOutOfSpace(const Writer& writer);

// --- Operations shared by transactions and standalone requests ---

struct PutFields {
  std::string_view key;
  std::string_view value;
  LeaseId lease{};
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
};

// Parses a PutRequest without copying the value. Like protobuf, skips unknown fields and fields with the
// wrong wire type. Returns nullopt for malformed input and for groups, which no etcd client writes.
std::optional<PutFields> DecodePut(std::string_view body);

// Whether the put may be applied to the state at writer.before().
absl::StatusOr<Rejection> CheckPutAgainstState(const Writer& writer, const PutFields& put);
// Applies the put and appends a PutResponse without header. REQUIRES: CheckPutAgainstState() passed.
absl::Status ExecutePut(ApplyContext& context, const PutFields& put, MessageWriter& out);

// Applies the deletion and appends a DeleteRangeResponse without header.
absl::Status ExecuteDeleteRange(ApplyContext& context, std::string_view key, std::string_view range_end,
                                bool prev_kv, MessageWriter& out);

// Appends the record of `info` as field `field`, if a response is being built.
absl::Status AppendRecord(ApplyContext& context, std::uint32_t field, const VersionInfo& info,
                          MessageWriter& out);

// --- Results ---

std::unique_ptr<KvResult> RejectedResult(const ApplyContext& context, absl::Status status);
// The error for an applied request whose response exceeds `bytes`. Sessions store this text.
absl::Status TookEffectButTooLarge(Revision revision, std::size_t bytes);
// Builds the result of an applied request, with body `out` if a response is wanted. A response that is too
// large or finds no space is replaced by an error stating that the request took effect.
std::unique_ptr<KvResult> FinishResult(ApplyContext& context, MessageWriter&& out);

}  // namespace cairn::kv
