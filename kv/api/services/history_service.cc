// cairn.v1.History: the revision of a moment, and the changes of a range with their times and users.
#include <algorithm>

#include "cairn/history.pb.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/hidden_history.h"
#include "kv/api/services/results.h"
#include "kv/api/services/services.h"
#include "kv/model/errors.h"
#include "kv/store/stamps/resolve_time.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using cairn::v1::ChangesRequest;
using cairn::v1::ChangesResponse;
using cairn::v1::ResolveRequest;

// A page scans and returns about this much, so that no call occupies a worker for long.
constexpr std::size_t kChangesPageBytes = 1 << 20;
constexpr std::size_t kRunsPerStampRead = 64;

absl::StatusOr<KvResult> ResolveOnWorker(Backend& backend, const ResolveRequest& request, Revision hidden) {
  if (std::min({request.revision(), request.unix_ms(), request.ms_ago()}) < 0)
    return absl::InvalidArgumentError("a moment cannot be negative");
  Moment moment = std::chrono::milliseconds(request.ms_ago());
  if (request.revision() != 0) moment = Revision{request.revision()};
  if (request.moment_case() == ResolveRequest::kUnixMs) moment = WallTime{request.unix_ms()};
  Reader& reader = backend.deps.reader;
  CAIRN_ASSIGN_OR_RETURN(const Revision revision,
                         ResolveMoment(reader, moment, backend.options.wall_clock()));
  cairn::v1::ResolveResponse response;
  response.set_revision(revision.value());
  response.set_oldest_revision(std::max({reader.compacted_revision(), hidden, kFirstRevision}).value());
  response.set_max_txn_ops(backend.options.max_txn_ops);
  response.set_max_request_bytes(static_cast<std::int64_t>(backend.options.max_request_bytes));
  response.set_now_unix_ms(backend.options.wall_clock().value());
  CAIRN_ASSIGN_OR_RETURN(const std::vector<StampRun> stamps, reader.ReadStamps(revision, revision, 1));
  if (!stamps.empty()) response.set_revision_unix_ms(stamps.front().stamp.time.value());
  const std::shared_ptr<const Members> members = backend.deps.members();
  for (const MemberInfo& member : members->members) {
    if (member.incarnation) response.add_incarnations(member.incarnation->value());
  }
  return ResultOf(response, reader.current_revision());
}

// Looks up the stamps of ascending revisions.
class StampLookup {
 public:
  StampLookup(Reader& reader, Revision last) : reader_(reader), last_(last) {}

  absl::StatusOr<Stamp> Of(Revision revision) {
    if (revision > covered_) {
      CAIRN_ASSIGN_OR_RETURN(runs_, reader_.ReadStamps(revision, last_, kRunsPerStampRead));
      covered_ = runs_.size() < kRunsPerStampRead ? last_ : runs_.back().last;
    }
    const auto run = std::ranges::lower_bound(runs_, revision, {}, &StampRun::last);
    return run != runs_.end() && run->first <= revision ? run->stamp : Stamp{};
  }

 private:
  Reader& reader_;
  const Revision last_;
  Revision covered_{0};
  std::vector<StampRun> runs_;
};

absl::Status FillChange(const Event& event, const Stamp& stamp, ChangesResponse::Change& change) {
  if (!change.mutable_kv()->ParseFromArray(event.record.bytes().data(),
                                           static_cast<int>(event.record.size())))
    return absl::DataLossError("store: a record is not a key and value");
  change.set_unix_ms(stamp.time.value());
  change.set_user(stamp.user);
  change.set_lease_expiry(stamp.lease_expiry);
  return absl::OkStatus();
}

// Returns where the next page starts. Long user names can fill a page before the chunk ends.
absl::StatusOr<RevisionId> FillChangesPage(const HistoryChunk& chunk, StampLookup stamps,
                                           ChangesResponse& page) {
  std::size_t bytes = 0;
  for (const auto& revision : chunk.revisions) {
    CAIRN_ASSIGN_OR_RETURN(const Stamp stamp, stamps.Of(revision->revision));
    for (const Event& event : revision->events) {
      if (bytes >= kChangesPageBytes) return event.id;
      bytes += event.record.size() + stamp.user.size();
      CAIRN_RETURN_IF_ERROR(FillChange(event, stamp, *page.add_changes()));
    }
  }
  return chunk.next;
}

absl::StatusOr<KvResult> ReadChangesPage(Reader& reader, const ChangesRequest& request, Revision hidden) {
  const Revision current = reader.current_revision();
  const Revision last = request.last_revision() > 0 ? Revision{request.last_revision()} : current;
  if (last > current) return errors::FutureRevision();
  RevisionId from{.main = Revision{request.first_revision()}, .sub = request.first_change()};
  if (request.first_revision() <= 0) from = {.main = std::max(reader.compacted_revision(), hidden)};
  if (from.main < hidden) return errors::Compacted();
  // The oldest revision that the caller can read still has the earlier tenant's changes.
  if (from.main == hidden) from = {.main = Next(hidden)};
  ChangesResponse page;
  if (from.main > last) return ResultOf(page, current);
  const KeyRange range = KeyRange::FromRequest(request.key(), request.range_end());
  const HistoryLimits limits{
      .revisions = SIZE_MAX, .bytes = kChangesPageBytes, .revision_bytes = kChangesPageBytes, .last = last};
  CAIRN_ASSIGN_OR_RETURN(const HistoryChunk chunk, reader.ReadHistory(from, &range, limits));
  CAIRN_ASSIGN_OR_RETURN(const RevisionId next, FillChangesPage(chunk, StampLookup(reader, last), page));
  if (next.main <= last) {
    page.set_next_revision(next.main.value());
    page.set_next_change(static_cast<std::uint32_t>(next.sub));
  }
  if (request.keys_only()) {
    for (ChangesResponse::Change& change : *page.mutable_changes()) change.mutable_kv()->clear_value();
  }
  return ResultOf(page, current);
}

Task ServeResolve(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<ResolveRequest>());
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  const Revision hidden = request->key().empty()
                              ? Revision{0}
                              : HiddenThrough(call.backend(), call.caller(),
                                              KeyRange::FromRequest(request->key(), request->range_end()));
  const auto resolve = [request, hidden](Backend& backend) {
    return ResolveOnWorker(backend, *request, hidden);
  };
  co_return co_await RespondFromWorker(call, call.backend().range_worker, resolve);
}

Task ServeChanges(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<ChangesRequest>());
  if (request->key().empty()) co_return errors::EmptyKey();
  if (!request->serializable() || call.backend().IsUninitialized())
    CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  CAIRN_CO_RETURN_IF_ERROR(call.Authorize([request](const auth::Rights& rights) {
    return rights.Allows(auth::Access::kRead, request->key(), request->range_end());
  }));
  const Revision hidden = HiddenThrough(call.backend(), call.caller(),
                                        KeyRange::FromRequest(request->key(), request->range_end()));
  const auto read = [request, hidden](Backend& backend) {
    return ReadChangesPage(backend.deps.reader, *request, hidden);
  };
  co_return co_await RespondFromWorker(call, call.backend().range_worker, read);
}

}  // namespace

void AddHistoryMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/cairn.v1.History/Resolve",
               .access = kUser,
               .needs = kKeys,
               .json = {"cairn/history/resolve"},
               .reads = true,
               .slow = true,
               .unary = ServeResolve});
  methods.Add({.path = "/cairn.v1.History/Changes",
               .access = kPermission,
               .needs = kKeys,
               .json = {"cairn/history/changes"},
               .keys = KeysIn<ChangesRequest>([](const auto& r, KeyFinder& keys) {
                 keys.AddRange("history", r.key(), r.range_end(), r.first_revision());
               }),
               .reads = true,
               .slow = true,
               .reports_key = true,
               .unary = ServeChanges});
}

}  // namespace cairn::kv::api
