#include "kv/client/recipes/job_queue.h"

#include <absl/memory/memory.h>

#include <algorithm>
#include <cstdlib>

#include "kv/client/recipes/waiting.h"
#include "raft/base/status.h"

namespace cairn::kv::client::recipes {
namespace {

using std::chrono::milliseconds;

constexpr int kAttemptsMax = 100;  // One transaction reads the heads of all lists.
constexpr std::int64_t kDeadLetterPage = 50;
constexpr milliseconds kRecoveryInterval{1000};
constexpr char kNotOldest[] = "the dead letter is not the oldest one; list them again";

std::int64_t UnixMilliseconds() {
  return std::chrono::system_clock::now().time_since_epoch() / milliseconds(1);
}

pb::RequestOp DeletePrefixOp(const std::string& prefix) { return DeleteOp(prefix, PrefixEnd(prefix)); }

std::string ClaimEnded(const std::string& id) {
  return fmt::format("the claim on job {} has ended: its lease expired or the job was settled", id);
}

// A long error must not make the request too large. Cuts between UTF-8 characters.
std::string Shortened(std::string_view error) {
  std::size_t size = 1024;
  if (error.size() <= size) return std::string(error);
  while (size > 0 && (static_cast<unsigned char>(error[size]) & 0xc0) == 0x80) --size;
  return fmt::format("{}...", error.substr(0, size));
}

}  // namespace

// The result of one attempt to claim: a job, a conflict, or what to wait for.
struct JobQueue::Search {
  std::optional<Job> job = {};
  bool conflict = false;
  std::int64_t revision = 0;
  milliseconds next_due = kRecoveryInterval;
};

absl::StatusOr<std::unique_ptr<JobQueue>> JobQueue::Open(Client& client, std::string_view name,
                                                         const JobQueueOptions& options) {
  constexpr std::chrono::days kYear{366};
  if (name.empty()) return absl::InvalidArgumentError("the queue name is empty");
  if (options.max_attempts < 1 || options.max_attempts > kAttemptsMax) {
    return absl::InvalidArgumentError(fmt::format("max_attempts must be 1 to {}", kAttemptsMax));
  }
  if (options.backoff.count() < 0 || options.backoff > options.backoff_max || options.backoff_max > kYear) {
    return absl::InvalidArgumentError("backoff must be 0 to backoff_max, and that at most a year");
  }
  if (options.deduplication_window.count() < 1 || options.deduplication_window > kYear) {
    return absl::InvalidArgumentError("deduplication_window must be a second to a year");
  }
  return absl::WrapUnique(new JobQueue(client, options.prefix + EscapeName(name) + "/", options));
}

absl::StatusOr<ReadSet> JobQueue::Read(const std::vector<pb::RequestOp>& ranges) const {
  return ReadSet::Read(client_, ranges, options_.call);
}

absl::Status JobQueue::Append(int list, const std::string& id, const GuardedWrite& write,
                              const std::string& rejection) {
  const std::string tail_key = keys_.Tail(list);
  std::vector<pb::RequestOp> reads = {GetOp(tail_key)};
  for (const pb::Compare& guard : write.guards) {
    reads.emplace_back(GetOp(guard.key())).mutable_request_range()->set_keys_only(true);
  }
  return RetryConflicts(options_.call, [&]() -> absl::StatusOr<bool> {
    CAIRN_ASSIGN_OR_RETURN(const ReadSet found, Read(reads));
    for (const pb::Compare& guard : write.guards) {
      if (found.At(guard.key()).mod_revision() != guard.mod_revision()) return absl::AbortedError(rejection);
    }
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t tail, found.Number(tail_key));
    GuardedWrite all = write;
    all.guards.push_back(found.Unchanged(tail_key));
    all.ops.push_back(PutOp(tail_key, std::to_string(tail + 1)));
    all.ops.push_back(PutOp(keys_.Entry(list, tail) + "id", id));
    if (list > JobKeys::kNewList)
      all.ops.push_back(PutOp(keys_.Entry(list, tail) + "time", std::to_string(UnixMilliseconds())));
    CAIRN_ASSIGN_OR_RETURN(const auto response, TryWrite(client_, all, options_.call));
    return response.has_value();
  });
}

absl::StatusOr<Enqueued> JobQueue::Enqueue(const std::string& id, const std::string& payload) {
  if (id.empty() || id.size() > 1024) return absl::InvalidArgumentError("a job ID must have 1 to 1024 bytes");
  const GuardedWrite write{.guards = {ModifiedAt(keys_.Payload(id), 0), ModifiedAt(keys_.Done(id), 0)},
                           .ops = {PutOp(keys_.Payload(id), payload)}};
  const std::string duplicate = "the job exists";
  const absl::Status status = Append(JobKeys::kNewList, id, write, duplicate);
  if (status == absl::AbortedError(duplicate)) return Enqueued::kDuplicate;
  CAIRN_RETURN_IF_ERROR(status);
  return Enqueued::kAdded;
}

absl::StatusOr<std::optional<Job>> JobQueue::Claim(const Session& session, const WaitOptions& options) {
  const Wait wait(options, &session);
  Search search;
  const auto claim = [&]() -> absl::StatusOr<bool> {
    if (options.cancel.stop_requested() || !session.status().ok()) return wait.WhyToStop();
    CAIRN_RETURN_IF_ERROR(MaybeRecoverLostClaims());
    CAIRN_ASSIGN_OR_RETURN(search, TryClaim(session.lease()));
    return !search.conflict;
  };
  while (true) {
    CAIRN_RETURN_IF_ERROR(RetryConflicts(options_.call, claim));
    if (search.job) return std::move(search.job);
    const WatchOptions watch{.key = keys_.Counters(),
                             .range_end = PrefixEnd(keys_.Counters()),
                             .start_revision = search.revision + 1};
    CAIRN_ASSIGN_OR_RETURN(const bool again, WaitForChange(client_, watch, wait, search.next_due));
    if (!again) return std::nullopt;
  }
}

absl::StatusOr<JobQueue::Search> JobQueue::TryClaim(std::int64_t lease) {
  const std::string claim = keys_.Claim(lease);
  CAIRN_ASSIGN_OR_RETURN(const ReadSet state, Read({GetPrefixOp(keys_.Counters()), GetPrefixOp(claim)}));
  if (state.Has(claim + "lease")) {
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t attempt, state.Number(claim + "attempt"));
    return WithPayload({.id = state.At(claim + "id").value(),
                        .attempt = static_cast<int>(attempt),
                        .lease = lease,
                        .token = state.At(claim + "lease").mod_revision()});
  }
  if (state.Has(claim + "id")) return absl::NotFoundError("the session's lease has ended");

  // Retries come first, or a backlog of new jobs would add to their backoff.
  std::vector<std::pair<int, std::string>> entries;
  std::vector<pb::RequestOp> reads = {GetPrefixOp(keys_.Heads())};
  for (int list = kAttemptsMax; list >= JobKeys::kNewList; --list) {
    if (!state.Has(keys_.Tail(list))) continue;
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t head, state.Number(keys_.Head(list)));
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t tail, state.Number(keys_.Tail(list)));
    if (head < tail) reads.push_back(GetPrefixOp(entries.emplace_back(list, keys_.Entry(list, head)).second));
  }
  Search idle{.revision = state.revision()};
  if (entries.empty()) return idle;
  CAIRN_ASSIGN_OR_RETURN(const ReadSet heads, Read(reads));
  for (const auto& [list, entry] : entries) {
    if (heads.At(keys_.Head(list)).mod_revision() > state.revision()) return Search{.conflict = true};
    if (!heads.Has(entry + "id")) return absl::DataLossError(fmt::format("{}id is missing", entry));
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t appended_at, heads.Number(entry + "time"));
    const milliseconds left = BackoffLeft(list, appended_at);
    if (left.count() <= 0) return TakeHead(state, list, heads.At(entry + "id").value(), lease);
    idle.next_due = std::min(idle.next_due, left);
  }
  return idle;
}

absl::StatusOr<JobQueue::Search> JobQueue::TakeHead(const ReadSet& counters, int list, const std::string& id,
                                                    std::int64_t lease) {
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t head, counters.Number(keys_.Head(list)));
  // Guards the heads of all lists, so that a delayed request cannot overwrite a later claim of this session.
  pb::Compare no_claim_since = ModifiedAt(keys_.Heads(), counters.revision() + 1);
  no_claim_since.set_range_end(PrefixEnd(keys_.Heads()));
  no_claim_since.set_result(pb::Compare::LESS);
  const std::string claim = keys_.Claim(lease);
  const GuardedWrite write{
      .guards = {no_claim_since},
      .ops = {PutOp(keys_.Head(list), std::to_string(head + 1)), DeletePrefixOp(keys_.Entry(list, head)),
              PutOp(claim + "id", id), PutOp(claim + "attempt", std::to_string(list)),
              PutOp(claim + "lease", "", lease)}};
  CAIRN_ASSIGN_OR_RETURN(const auto response, TryWrite(client_, write, options_.call));
  if (!response) return Search{.conflict = true};
  return WithPayload({.id = id, .attempt = list, .lease = lease, .token = response->header().revision()});
}

absl::StatusOr<JobQueue::Search> JobQueue::WithPayload(Job job) {
  const std::string lease_key = keys_.Claim(job.lease) + "lease";
  const std::string payload_key = keys_.Payload(job.id);
  CAIRN_ASSIGN_OR_RETURN(const ReadSet held, Read({GetOp(payload_key), GetOp(lease_key)}));
  if (held.At(lease_key).mod_revision() != job.token) return Search{.conflict = true};
  if (!held.Has(payload_key)) {
    CAIRN_RETURN_IF_ERROR(Fail(job, "the job's payload key was deleted"));
    return Search{.conflict = true};
  }
  job.payload = held.At(payload_key).value();
  return Search{.job = std::move(job)};
}

milliseconds JobQueue::BackoffLeft(int attempt, std::int64_t appended_at) const {
  if (attempt == JobKeys::kNewList) return milliseconds(0);
  milliseconds backoff = options_.backoff;
  for (int i = 2; i < attempt; ++i) backoff = std::min(2 * backoff, options_.backoff_max);
  // The absolute value keeps a writer whose clock is far ahead from blocking the list.
  return backoff - milliseconds(std::abs(UnixMilliseconds() - appended_at));
}

absl::Status JobQueue::MaybeRecoverLostClaims() {
  const SteadyTime now = std::chrono::steady_clock::now();
  if (now < next_recovery_.load()) return absl::OkStatus();
  next_recovery_ = now + kRecoveryInterval;
  CAIRN_ASSIGN_OR_RETURN(const ReadSet claims, Read({GetPrefixOp(keys_.Claims())}));
  for (const std::string& name : claims.NamesBelow(keys_.Claims())) {
    const std::string claim = keys_.Claims() + name.substr(0, name.find('/') + 1);
    if (!name.ends_with("/id") || claims.Has(claim + "lease")) continue;
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t attempt, claims.Number(claim + "attempt"));
    const GuardedWrite write{.guards = {claims.Unchanged(claim + "id")}, .ops = {DeletePrefixOp(claim)}};
    const absl::Status status =
        RetryOrDeadLetter(claims.At(claim + "id").value(), attempt, "the worker's lease ended", write);
    if (!absl::IsAborted(status)) CAIRN_RETURN_IF_ERROR(status);  // Aborted: another worker recovered it.
  }
  return absl::OkStatus();
}

absl::StatusOr<GuardedWrite> JobQueue::EndClaim(const Job& job) const {
  if (job.token <= 0 || job.attempt < 1 || job.attempt > kAttemptsMax) {
    return absl::InvalidArgumentError("the job was not returned by Claim()");
  }
  const std::string claim = keys_.Claim(job.lease);
  return GuardedWrite{.guards = {ModifiedAt(claim + "lease", job.token)}, .ops = {DeletePrefixOp(claim)}};
}

absl::StatusOr<pb::TxnResponse> JobQueue::Complete(const Job& job, const pb::TxnRequest& txn) {
  CAIRN_ASSIGN_OR_RETURN(GuardedWrite write, EndClaim(job));
  const std::string done = keys_.Done(job.id);
  const std::string token = std::to_string(job.token);
  write.ops.insert(write.ops.end(),
                   {DeleteOp(keys_.Payload(job.id)), DeleteOp(keys_.Error(job.id)), PutOp(done, token)});
  absl::StatusOr<std::optional<pb::TxnResponse>> response;
  for (int tries = 0; tries < 2; ++tries) {
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease, LeaseForRecord());
    write.ops.back().mutable_request_put()->set_lease(lease);
    response = TryWrite(client_, write, options_.call, txn);
    if (!absl::IsNotFound(response.status()) || IsSessionLost(response.status())) break;
    const absl::MutexLock lock(&mu_);
    record_lease_ = {};  // The lease may have been revoked.
  }
  CAIRN_RETURN_IF_ERROR(response.status());
  if (response->has_value()) return **std::move(response);
  CAIRN_ASSIGN_OR_RETURN(const ReadSet record, Read({GetOp(done)}));
  if (record.At(done).value() != token) return absl::AbortedError(ClaimEnded(job.id));
  return absl::AlreadyExistsError(fmt::format("job {} was already completed with this claim", job.id));
}

absl::StatusOr<std::int64_t> JobQueue::LeaseForRecord() {
  constexpr int kRecordsPerLease = 1000;  // Bounds the work of one expiry.
  const SteadyTime now = std::chrono::steady_clock::now();
  {
    const absl::MutexLock lock(&mu_);
    if (now < record_lease_.use_until && record_lease_.uses_left-- > 0) return record_lease_.id;
  }
  const std::chrono::seconds period = options_.deduplication_window / 10;
  const auto ttl =
      options_.deduplication_window + period + std::chrono::ceil<std::chrono::seconds>(options_.call.timeout);
  CAIRN_ASSIGN_OR_RETURN(const pb::LeaseGrantResponse granted,
                         client_.lease().Grant(ttl, /*id=*/0, options_.call));
  const absl::MutexLock lock(&mu_);
  record_lease_ = {.id = granted.id(), .uses_left = kRecordsPerLease - 1, .use_until = now + period};
  return granted.id();
}

absl::Status JobQueue::Fail(const Job& job, std::string_view error) {
  CAIRN_ASSIGN_OR_RETURN(GuardedWrite write, EndClaim(job));
  return RetryOrDeadLetter(job.id, job.attempt, error, std::move(write));
}

absl::Status JobQueue::Release(const Job& job) {
  CAIRN_ASSIGN_OR_RETURN(const GuardedWrite write, EndClaim(job));
  return Append(job.attempt, job.id, write, ClaimEnded(job.id));
}

absl::Status JobQueue::RetryOrDeadLetter(const std::string& id, std::int64_t attempt, std::string_view error,
                                         GuardedWrite write) {
  write.ops.push_back(PutOp(keys_.Error(id), Shortened(error)));
  const int list = attempt < options_.max_attempts ? static_cast<int>(attempt) + 1 : JobKeys::kDeadList;
  return Append(list, id, write, ClaimEnded(id));
}

absl::StatusOr<std::vector<DeadLetter>> JobQueue::DeadLetters(std::int64_t from) {
  const std::string head_key = keys_.Head(JobKeys::kDeadList);
  const auto entry = [&](std::int64_t position) { return keys_.Entry(JobKeys::kDeadList, position); };
  std::vector<DeadLetter> letters;
  std::int64_t page = kDeadLetterPage;
  const auto list = [&]() -> absl::StatusOr<bool> {
    letters.clear();
    CAIRN_ASSIGN_OR_RETURN(const ReadSet counters, Read({GetPrefixOp(keys_.Counters())}));
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t head, counters.Number(head_key));
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t tail, counters.Number(keys_.Tail(JobKeys::kDeadList)));
    const std::int64_t first = std::max(from, head);
    if (first >= tail) return true;
    const std::int64_t end = std::min(tail, first + page);
    CAIRN_ASSIGN_OR_RETURN(const ReadSet entries, Read({GetOp(entry(first), entry(end))}));
    std::vector<pb::RequestOp> reads = {GetOp(head_key)};
    for (std::int64_t position = first; position < end; ++position) {
      const std::string id = entries.At(entry(position) + "id").value();
      letters.push_back({.position = position, .id = id});
      reads.insert(reads.end(), {GetOp(keys_.Payload(id)), GetOp(keys_.Error(id))});
    }
    CAIRN_ASSIGN_OR_RETURN(const ReadSet details, Read(reads));
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t head_now, details.Number(head_key));
    std::erase_if(letters, [&](const DeadLetter& letter) { return letter.position < head_now; });
    for (DeadLetter& letter : letters) {
      letter.payload = details.At(keys_.Payload(letter.id)).value();
      letter.error = details.At(keys_.Error(letter.id)).value();
    }
    return !letters.empty();
  };
  absl::Status status = RetryConflicts(options_.call, list);
  while (HalveIfTooLarge(status, page)) status = RetryConflicts(options_.call, list);
  CAIRN_RETURN_IF_ERROR(status);
  return letters;
}

absl::StatusOr<GuardedWrite> JobQueue::PopDeadLetter(const DeadLetter& letter) const {
  const std::string head_key = keys_.Head(JobKeys::kDeadList);
  const std::string id_key = keys_.Entry(JobKeys::kDeadList, letter.position) + "id";
  CAIRN_ASSIGN_OR_RETURN(const ReadSet found, Read({GetOp(head_key), GetOp(id_key)}));
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t head, found.Number(head_key));
  if (head != letter.position || !found.Has(id_key) || found.At(id_key).value() != letter.id) {
    return absl::AbortedError(kNotOldest);
  }
  return GuardedWrite{
      .guards = {found.Unchanged(head_key)},
      .ops = {PutOp(head_key, std::to_string(head + 1)), DeleteOp(id_key), DeleteOp(keys_.Error(letter.id))}};
}

absl::Status JobQueue::Redrive(const DeadLetter& letter) {
  CAIRN_ASSIGN_OR_RETURN(const GuardedWrite write, PopDeadLetter(letter));
  return Append(JobKeys::kNewList, letter.id, write, kNotOldest);
}

absl::Status JobQueue::Discard(const DeadLetter& letter) {
  CAIRN_ASSIGN_OR_RETURN(GuardedWrite write, PopDeadLetter(letter));
  write.ops.push_back(DeleteOp(keys_.Payload(letter.id)));
  CAIRN_ASSIGN_OR_RETURN(const auto response, TryWrite(client_, write, options_.call));
  return response ? absl::OkStatus() : absl::AbortedError(kNotOldest);
}

}  // namespace cairn::kv::client::recipes
