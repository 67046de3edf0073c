#include <fmt/format.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstring>
#include <deque>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/space_client.h"
#include "jepsen/workload/workloads.h"
#include "kv/client/failure.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// What a turn fills the volumes with.
enum class Filling : std::uint8_t { kSmallKeys, kLargeValues, kLeasedKeys };
constexpr auto kFillingNames = std::to_array<std::string_view>({"small keys", "large values", "leased keys"});

// What the clients do at the limit.
enum class Strain : std::uint8_t {
  kDeleteAll,
  kDeleteAtEachMember,
  kDeleteInTxn,
  kRevoke,
  kCompact,
  kDefragment
};

// A key begins with its position, in four hexadecimal digits after the turn's prefix.
constexpr std::uint64_t kPositions = 0x10000;
// Leased keys below this position are left to expire.
constexpr std::uint64_t kExpiringPositions = kPositions / 4;
// A deletion writes keys again, but not values. Shorter keys would take minutes to fill a volume.
constexpr std::size_t kSpaceKeyBytes = 250;
constexpr int kPutsPerTxn = 128;  // The default of --max-txn-ops.

constexpr int kRoundsAtLimit = 2;  // Of faults, in each turn.
constexpr std::size_t kLargestValue = 1 << 20;
constexpr std::chrono::seconds kStuckAfter{90};  // Without progress, and without new faults.
constexpr std::chrono::milliseconds kRetryPause{100};
constexpr std::size_t kBackupBytesPerMs = 16 << 10;

// Compression must not shrink a value.
std::string RandomValue(std::size_t bytes, Rng& rng) {
  std::string value(bytes + sizeof(std::uint64_t), '\0');
  for (std::size_t at = 0; at < bytes; at += sizeof(std::uint64_t)) {
    const std::uint64_t word = rng.Next();
    std::memcpy(&value[at], &word, sizeof(word));
  }
  value.resize(bytes);
  return value;
}

WorkloadContext WithOneClientPerMember(WorkloadContext context) {
  context.clients_per_node = 1;
  context.max_rate.reset();
  return context;
}

class Space final : public Workload {
 public:
  explicit Space(const WorkloadContext& context);
  ~Space() override { Stop(); }

  bool WantsFaults() const override { return rounds_left_ > 0; }
  void OnRoundEnded() override { --rounds_left_; }
  bool NeedsMoreTime() const override { return needs_time_; }

  void Stop() override {
    stop_ = true;
    driver_.Stop();
    background_.Stop();
  }

  // Ends the turn that Stop() has interrupted.
  absl::Status FinalRead() override {
    stop_ = false;
    return interrupted_ ? Reclaim() : absl::OkStatus();
  }

 private:
  using Clock = std::chrono::steady_clock;

  void Drive();
  absl::Status RunTurn();
  absl::Status Fill(int rejections, Clock::duration timeout);
  pb::TxnRequest NextPuts(Rng& rng) const;
  void StayAtLimit();
  absl::Status Apply(Strain strain);
  absl::Status CompareHashes();
  absl::Status Reclaim();
  absl::Status DeleteByAdvice(std::string_view what,
                              absl::FunctionRef<absl::Status(SpaceClient& client)> deletion);
  absl::Status BackgroundStep(LoadClient& client);

  // Repeats `attempt` until it succeeds, or `progress` has not changed for kStuckAfter.
  absl::Status Insist(std::string_view what, absl::FunctionRef<absl::Status()> attempt,
                      const std::int64_t& progress = 0) const;
  // Runs `work` for all members at once.
  void AtEachMember(absl::FunctionRef<void(SpaceClient& client)> work);
  SpaceClient& AnyClient() { return clients_[rng_.Below(clients_.size())]; }

  KeySpan Span(std::uint64_t from, std::uint64_t to = kPositions) const {
    return {.begin = fmt::format("{}{:04x}", prefix_, from),
            .end = to == kPositions ? prefix_ + "g" : fmt::format("{}{:04x}", prefix_, to)};
  }
  // The first position that the clients delete.
  std::uint64_t first() const { return filling_ == Filling::kLeasedKeys ? kExpiringPositions : 0; }

  const WorkloadContext context_;
  DoubtfulSpans doubtful_;

  // The driver's. The threads of AtEachMember() use one client each, and only read the rest.
  Rng rng_;
  std::deque<SpaceClient> clients_;  // By member.
  Filling filling_ = Filling::kSmallKeys;
  std::string prefix_;
  std::int64_t lease_ = 0;  // Of new keys from first() on.
  bool interrupted_ = false;

  std::atomic<std::int64_t> renewed_lease_ = 0;  // Of new keys below first(); 0 once it is left to expire.
  std::atomic<int> rounds_left_ = 0;
  std::atomic<bool> at_limit_ = false;
  std::atomic<bool> backing_up_ = false;
  std::atomic<bool> needs_time_ = true;
  std::atomic<bool> stop_ = false;
  ClientThreads background_;  // Last: the threads use the other fields.
  Thread driver_;
};

Space::Space(const WorkloadContext& context)
    : context_(WithOneClientPerMember(context)),
      rng_(context.seed),
      background_(context_, [this](LoadClient& client) { return BackgroundStep(client); }) {
  const std::size_t members = context.endpoints.size();
  for (std::size_t i = 0; i < members; ++i) clients_.emplace_back(context_, members + i, doubtful_);
  driver_ = Thread("torture-space", [this] { Drive(); });
}

void Space::Drive() {
  for (std::uint64_t turn = 0; !stop_; ++turn) {
    const std::size_t filling = (context_.seed + turn) % kFillingNames.size();
    filling_ = static_cast<Filling>(filling);
    prefix_ = fmt::format("{}space/{:04}/", context_.prefix, turn);
    const absl::Status status = RunTurn();
    interrupted_ = !status.ok() && stop_;
    if (interrupted_) break;
    AnyClient().Observe(fmt::format("runbook after {}", kFillingNames[filling]), "puts succeed",
                        status.ok() ? "puts succeed" : MessageOf(status));
    if (!status.ok()) break;
    if (turn + 1 == kFillingNames.size()) needs_time_ = false;
  }
  needs_time_ = false;
}

absl::Status Space::RunTurn() {
  lease_ = 0;
  if (filling_ == Filling::kLeasedKeys) {
    doubtful_.Add(Span(0, first()));
    CAIRN_RETURN_IF_ERROR(Insist("granting leases", [&]() -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(lease_, AnyClient().Grant(std::chrono::hours(1)));
      CAIRN_ASSIGN_OR_RETURN(renewed_lease_, AnyClient().Grant(std::chrono::seconds(5)));
      return absl::OkStatus();
    }));
  }
  // The first rejections may end when a flush or a compaction does.
  const absl::Status filled = Fill(/*rejections=*/10, kStuckAfter);
  renewed_lease_ = 0;
  CAIRN_RETURN_IF_ERROR(filled);
  StayAtLimit();
  CAIRN_RETURN_IF_ERROR(Insist("comparing hashes", [&] { return CompareHashes(); }));
  return Reclaim();
}

// Ends when one member has rejected that many puts in a row, or none has accepted one for `timeout`.
absl::Status Space::Fill(int rejections, Clock::duration timeout) {
  std::atomic<bool> full = false;
  std::atomic<Clock::time_point> accepted = Clock::now();
  AtEachMember([&](SpaceClient& client) {
    for (int rejected = 0; !full && !stop_ && Clock::now() - accepted.load() < timeout;) {
      const absl::Status status = client.Put(NextPuts(client.load().rng()));
      rejected = IsNoSpace(status) ? rejected + 1 : 0;
      if (rejected == rejections) full = true;
      if (absl::IsNotFound(status)) renewed_lease_ = 0;  // Its renewals came too late.
      if (status.ok()) {
        accepted = Clock::now();
      } else {
        std::this_thread::sleep_for(kRetryPause);
      }
    }
  });
  return full ? absl::OkStatus() : absl::DeadlineExceededError("puts neither succeed nor lack space");
}

pb::TxnRequest Space::NextPuts(Rng& rng) const {
  const bool large = filling_ == Filling::kLargeValues;
  const std::int64_t renewed = renewed_lease_;
  pb::TxnRequest request;
  for (int i = 0; i < (large ? 1 : kPutsPerTxn); ++i) {
    const std::uint64_t position = rng.Between(renewed != 0 ? 0 : first(), kPositions - 1);
    std::string key = fmt::format("{}{:04x}", prefix_, position);
    while (key.size() < kSpaceKeyBytes) key += fmt::format("{:016x}", rng.Next());
    key.resize(kSpaceKeyBytes);
    pb::PutRequest& put = *request.add_success()->mutable_request_put();
    put.set_key(std::move(key));
    put.set_value(RandomValue(large ? rng.Between(16 << 10, kLargestValue) : 20, rng));
    put.set_lease(position < first() ? renewed : lease_);
  }
  return request;
}

// Lasts until each strain has been applied and the faults have ended. Puts take back what a strain frees.
void Space::StayAtLimit() {
  using enum Strain;
  std::array strains = {kDeleteAll, kDeleteAtEachMember, kDeleteInTxn, kRevoke, kCompact, kDefragment};
  for (std::size_t i = 1; i < strains.size(); ++i) std::swap(strains[i], strains[rng_.Below(i + 1)]);
  at_limit_ = true;
  rounds_left_ = kRoundsAtLimit;
  for (std::size_t i = 0; !stop_ && (i < strains.size() || rounds_left_ > 0); ++i) {
    // Faults may fail any request. The observations are what counts.
    Apply(strains[i % strains.size()]).IgnoreError();
    Fill(/*rejections=*/1, std::chrono::seconds(1)).IgnoreError();
  }
  at_limit_ = false;
}

absl::Status Space::Apply(Strain strain) {
  // Of all sizes, so that some fit, some do not, and some fit only one at a time.
  const std::uint64_t share = (kPositions - first()) / clients_.size();
  const std::uint64_t width = share >> rng_.Below(7);
  const std::uint64_t from = first() + rng_.Below(share - width + 1);
  SpaceClient& client = AnyClient();
  switch (strain) {
    case Strain::kDeleteAll:
      return client.FollowAdvice(client.Delete(Span(first())), Span(first()));
    case Strain::kDeleteAtEachMember:
      AtEachMember([&](SpaceClient& each) {
        const std::uint64_t own = from + (each.load().node() - 1) * share;
        each.Delete(Span(own, own + width)).IgnoreError();
      });
      return absl::OkStatus();
    case Strain::kDeleteInTxn:
      return client.DeleteInTxn(Span(from, from + width));
    case Strain::kRevoke: {
      if (lease_ == 0) return client.DeleteInTxn(Span(first()));
      absl::Status status = client.Revoke(lease_, Span(first()));
      const bool may_be_gone = status.ok() || kv::client::OutcomeOf(status) == kv::client::Outcome::kUnknown;
      if (may_be_gone) lease_ = 0;
      return status;
    }
    case Strain::kCompact:
      return client.Compact();
    case Strain::kDefragment:
      return client.Defragment();
  }
  return absl::OkStatus();
}

// The run's own comparison comes when the keys are gone. A majority suffices here, because a member may lack
// the space to catch up.
absl::Status Space::CompareHashes() {
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse now, AnyClient().Count(Span(0, 1)));
  std::map<std::int64_t, std::uint32_t> hashes;  // By compact revision.
  std::size_t compared = 1;
  for (SpaceClient& client : clients_) {
    if (!client.Count(Span(0, 1)).ok()) continue;  // The read waits until the member has the revision.
    const absl::StatusOr<pb::HashKVResponse> hash = client.Hash(now.header().revision());
    if (!hash.ok()) continue;
    const auto [known, is_first] = hashes.try_emplace(hash->compact_revision(), hash->hash());
    if (is_first) continue;
    client.Observe("equal-hashes", fmt::to_string(known->second), fmt::to_string(hash->hash()));
    ++compared;
  }
  return compared > clients_.size() / 2 ? absl::OkStatus() : absl::UnavailableError("no majority responds");
}

// The runbook's steps.
absl::Status Space::Reclaim() {
  const auto compact = [&] { return Insist("compacting", [&] { return AnyClient().Compact(); }); };
  if (lease_ != 0) {
    CAIRN_RETURN_IF_ERROR(DeleteByAdvice("revoking", [&](SpaceClient& client) {
      const absl::Status status = client.Revoke(lease_, Span(first()));
      return absl::IsNotFound(status) ? absl::OkStatus() : status;  // After an attempt of unknown outcome.
    }));
  }
  CAIRN_RETURN_IF_ERROR(
      DeleteByAdvice("deleting", [&](SpaceClient& client) { return client.Delete(Span(first())); }));
  CAIRN_RETURN_IF_ERROR(compact());
  if (filling_ == Filling::kLeasedKeys) {
    CAIRN_RETURN_IF_ERROR(Insist("waiting for the expiry", [&]() -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse left, AnyClient().Count(Span(0, first())));
      if (left.count() == 0) return absl::OkStatus();
      return absl::UnavailableError(fmt::format("{} keys are left", left.count()));
    }));
    CAIRN_RETURN_IF_ERROR(compact());
  }
  pb::TxnRequest request;
  pb::PutRequest& put = *request.add_success()->mutable_request_put();
  // It sorts before the turns' keys, because the advice for a lease may reach up to the next other key.
  put.set_key(context_.prefix + "space-probe");
  put.set_value(RandomValue(kLargestValue, rng_));
  // The last deletion stays until a later revision is compacted, and a member may lack the space for a
  // snapshot that has it.
  CAIRN_RETURN_IF_ERROR(Insist("putting", [&] { return AnyClient().Put(request); }));
  CAIRN_RETURN_IF_ERROR(compact());
  for (SpaceClient& client : clients_) {
    CAIRN_RETURN_IF_ERROR(
        Insist(fmt::format("putting at n{}", client.load().node()), [&] { return client.Put(request); }));
  }
  return absl::OkStatus();
}

// Repeats a deletion of the keys from first() on, and follows the advice of each rejection.
absl::Status Space::DeleteByAdvice(std::string_view what,
                                   absl::FunctionRef<absl::Status(SpaceClient& client)> deletion) {
  const KeySpan span = Span(first());
  std::int64_t left = 0;
  const auto attempt = [&]() -> absl::Status {
    SpaceClient& client = AnyClient();
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse keys, client.Count(span));
    left = keys.count();
    return client.FollowAdvice(deletion(client), span);
  };
  return Insist(what, attempt, left);
}

absl::Status Space::Insist(std::string_view what, absl::FunctionRef<absl::Status()> attempt,
                           const std::int64_t& progress) const {
  Clock::time_point since = Clock::now();
  while (!stop_) {
    const std::int64_t before = progress;
    const absl::Status status = attempt();
    if (status.ok()) return absl::OkStatus();
    if (progress != before) since = Clock::now();
    if (Clock::now() - since > kStuckAfter) return Annotate(status, fmt::format("stuck {}", what));
    std::this_thread::sleep_for(kRetryPause);
  }
  return absl::CancelledError("stopped");
}

void Space::AtEachMember(absl::FunctionRef<void(SpaceClient& client)> work) {
  std::vector<Thread> threads;
  threads.reserve(clients_.size());
  for (SpaceClient& client : clients_) threads.emplace_back(Thread::kInheritedName, [&] { work(client); });
}

absl::Status Space::BackgroundStep(LoadClient& client) {
  std::this_thread::sleep_for(std::chrono::milliseconds(10));
  if (const std::int64_t lease = renewed_lease_; lease != 0)
    return client.client().lease().KeepAliveOnce(lease, client.call_options()).status();
  if (at_limit_ && client.rng().Chance(1, 50) && !backing_up_.exchange(true)) {
    // Read slowly, so that the backup pins the store's files while keys are deleted and compacted.
    absl::Status status = client.Invoke(Effect::kRead, "snapshot", {{"bytes", 0}}, [&](Operation& operation) {
      std::size_t bytes = 0;
      return client.client().maintenance().Snapshot(0, {}, [&](const pb::SnapshotResponse& part) {
        operation.fields["bytes"] = bytes += part.blob().size();
        std::this_thread::sleep_for(std::chrono::milliseconds(part.blob().size() / kBackupBytesPerMs));
        return stop_ ? absl::CancelledError("stopped") : absl::OkStatus();
      });
    });
    backing_up_ = false;
    return status;
  }
  // Advances the log while puts are rejected, so that a member that is away needs a snapshot.
  pb::DeleteRangeRequest request;
  request.set_key(context_.prefix + "space/absent");
  return client.Invoke(Effect::kWrite, "advance", nlohmann::json::object(), [&](Operation&) {
    return client.client().kv().Delete(request, client.call_options()).status();
  });
}

}  // namespace

std::unique_ptr<Workload> StartSpace(const WorkloadContext& context) {
  return std::make_unique<Space>(context);
}

}  // namespace cairn::jepsen
