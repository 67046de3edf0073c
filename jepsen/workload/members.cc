#include <absl/hash/hash.h>
#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/workloads.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;

// Membership changes commit one at a time.
constexpr std::chrono::milliseconds kMemberPause{10};
// Kept small, since the leader keeps dialing every learner.
constexpr std::size_t kMaxLearners = 5;

// A learner's number is encoded in its address, as an offset from 127.64.0.0.
constexpr std::int64_t kNumbers = 1 << 22;
constexpr int kFirstNet = 64;

std::string UrlOf(std::int64_t number) {
  return fmt::format("http://127.{}.{}.{}:1", kFirstNet + (number >> 16), number >> 8 & 255, number & 255);
}

// Returns nullopt for a real member.
std::optional<std::int64_t> NumberOf(const pb::Member& member) {
  int net = 0;
  int high = 0;
  int low = 0;
  if (member.peerurls().empty() ||
      std::sscanf(member.peerurls(0).c_str(), "http://127.%d.%d.%d:1", &net, &high, &low) != 3 ||
      net < kFirstNet) {
    return std::nullopt;
  }
  return (net - kFirstNet) << 16 | high << 8 | low;
}

struct Learner {
  std::int64_t number = 0;
  std::uint64_t id = 0;
};

class MembersWorkload final : public Workload {
 public:
  explicit MembersWorkload(const WorkloadContext& context)
      : context_(context),
        // Avoids the numbers of learners left by another run.
        first_(context.prefix.empty()
                   ? 0
                   : static_cast<std::int64_t>(absl::HashOf(context.prefix) % (kNumbers / 2))),
        last_(first_),
        seen_(context.clients_per_node * context.endpoints.size()),
        threads_(context, [this](LoadClient& client) {
          std::this_thread::sleep_for(kMemberPause);
          return Step(client, seen_[client.number()]);
        }) {}

  void OnNewCluster(const NewCluster& recovery) override {
    context_.recorder->Write({.process = context_.recorder->NewProcess(),
                              .f = "new-cluster",
                              .start = recovery.start,
                              .end = recovery.end,
                              .outcome = CallOutcome::kOk});
  }
  void Stop() override { threads_.Stop(); }
  absl::Status FinalRead() override;

 private:
  // `seen` holds the learners of the client's last list, and may be stale.
  absl::Status Step(LoadClient& client, std::vector<Learner>& seen);
  absl::Status Add(LoadClient& client);
  absl::Status List(LoadClient& client, std::vector<Learner>& seen);
  absl::Status Promote(LoadClient& client, const Learner& member);
  absl::Status Remove(LoadClient& client, const Learner& member);

  const WorkloadContext context_;
  const std::int64_t first_;
  std::atomic<std::int64_t> last_;
  std::vector<std::vector<Learner>> seen_;  // By client; used by its thread.
  ClientThreads threads_;                   // Last: the threads use the other fields.
};

absl::Status MembersWorkload::Step(LoadClient& client, std::vector<Learner>& seen) {
  const std::uint64_t dice = client.rng().Below(100);
  if (dice < 50) return List(client, seen);
  if (dice < 70 && seen.size() < kMaxLearners) return Add(client);
  if (seen.empty()) return List(client, seen);
  const auto member = seen.begin() + static_cast<std::ptrdiff_t>(client.rng().Below(seen.size()));
  if (dice < 75) return Promote(client, *member);
  const Learner removed = *member;
  seen.erase(member);
  return Remove(client, removed);
}

absl::Status MembersWorkload::Add(LoadClient& client) {
  const std::int64_t number = ++last_;
  if (number >= kNumbers) return absl::ResourceExhaustedError("no numbers are left for further members");
  return client.Invoke(
      Effect::kWrite, "add", {{"member", number}}, [&](Operation& operation) -> absl::Status {
        CAIRN_ASSIGN_OR_RETURN(const pb::MemberAddResponse response,
                               client.client().cluster().MemberAdd(
                                   {UrlOf(number)}, kv::client::MemberKind::kLearner, client.call_options()));
        operation.fields["id"] = response.member().id();
        return absl::OkStatus();
      });
}

absl::Status MembersWorkload::List(LoadClient& client, std::vector<Learner>& seen) {
  return client.Invoke(Effect::kRead, "list", {}, [&](Operation& operation) -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const pb::MemberListResponse response,
                           client.client().cluster().MemberList(client.call_options()));
    seen.clear();
    nlohmann::json members = nlohmann::json::array();
    for (const pb::Member& member : response.members()) {
      const std::optional<std::int64_t> number = NumberOf(member);
      if (!number || *number <= first_ || *number > last_) continue;
      seen.push_back({.number = *number, .id = member.id()});
      members.push_back({*number, member.id(), !member.islearner()});
    }
    operation.fields["members"] = std::move(members);
    return absl::OkStatus();
  });
}

absl::Status MembersWorkload::Promote(LoadClient& client, const Learner& member) {
  const absl::Status status =
      client.Invoke(Effect::kWrite, "promote", {{"member", member.number}}, [&](Operation&) -> absl::Status {
        return client.client().cluster().MemberPromote(member.id, client.call_options()).status();
      });
  // The rejection is expected, so do not back off.
  return absl::IsFailedPrecondition(status) ? absl::OkStatus() : status;
}

absl::Status MembersWorkload::Remove(LoadClient& client, const Learner& member) {
  return client.Invoke(
      Effect::kWrite, "remove", {{"member", member.number}}, [&](Operation& operation) -> absl::Status {
        absl::Status status =
            client.client().cluster().MemberRemove(member.id, client.call_options()).status();
        if (!status.ok() && !absl::IsNotFound(status)) return status;
        operation.fields["removed"] = status.ok();
        return absl::OkStatus();
      });
}

// Lists the members at each endpoint, then removes the remaining learners.
absl::Status MembersWorkload::FinalRead() {
  std::vector<Learner> left;
  for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
    LoadClient client(context_, node);
    CAIRN_RETURN_IF_ERROR(List(client, left));
  }
  LoadClient client(context_, 0);
  for (const Learner& member : left) CAIRN_RETURN_IF_ERROR(Remove(client, member));
  return absl::OkStatus();
}

}  // namespace

std::unique_ptr<Workload> StartMembers(const WorkloadContext& context) {
  return std::make_unique<MembersWorkload>(context);
}

}  // namespace cairn::jepsen
