#include <absl/strings/escaping.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "cairn/quiet_ranges.pb.h"
#include "kv/api/protocol/peer_messages.h"
#include "kv/datadir/checksummed_file.h"
#include "kv/membership/peer_caller.h"
#include "kv/node/parts/parts.h"
#include "kv/watch/quiet_ranges.h"
#include "raft/thread/thread.h"

namespace cairn::kv::node {
namespace {

constexpr char kQuietRangesFile[] = "quiet-ranges";
constexpr char kShareQuietRangesPath[] = "/cairn.kv.v1.Watches/ShareQuietRanges";

// Keeps a member's QuietRanges where its clients resume after its crash: at its peers, and in a file. All of
// it may fail or come late, which costs no more than a cancelled watch. It stays out of the log, so that
// earlier releases need not understand it.
class QuietRangeExchange final : public Part {
 public:
  QuietRangeExchange(const PartContext& member, QuietRanges& ranges) : member_(member), ranges_(ranges) {
    std::string bytes;
    v1::QuietRangeList list;
    // Revisions mean the same only within one cluster, and a forced one gets another ID.
    if (absl::Base64Unescape(ReadFields(directory(), kQuietRangesFile).value_or(""), &bytes) &&
        list.ParseFromString(bytes) && list.cluster() == identity().cluster.value() &&
        list.incarnation() == identity().incarnation.value())
      ranges_.Merge(list);
    due_ = ranges_.versions();
  }

  void Start() override {
    thread_ = Thread("cairn-watches", [this, done = due_](const std::stop_token& stop) { Run(done, stop); });
  }

  absl::Status Step(const Tick& /*tick*/) override {
    const QuietRanges::Versions versions = ranges_.versions();
    const std::lock_guard lock(mu_);
    if (std::exchange(due_, versions) != versions) changed_.notify_one();
    return absl::OkStatus();
  }

  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kClientsDrained) thread_.Stop();
  }

  bool ServePeer(raft::UnaryRequest& request) override {
    if (request.method != kShareQuietRangesPath) return false;
    v1::QuietRangeList list;
    if (!ParsePeerRequest(request, list, 2 * QuietRanges::kMaxBytes)) return true;
    const std::shared_ptr<const Members> members = member_.database().members();
    const MemberInfo* const sender = members->Find(raft::NodeId{list.member()});
    if (list.cluster() != identity().cluster.value() || sender == nullptr ||
        sender->incarnation != raft::Incarnation{list.incarnation()}) {
      request.respond({grpc::StatusCode::FAILED_PRECONDITION, "the sender is not a member"}, {});
      return true;
    }
    ranges_.Merge(list);
    request.respond(grpc::Status::OK, api::ToByteBuffer(v1::ShareQuietRangesResponse()));
    return true;
  }

 private:
  static constexpr std::chrono::seconds kCallTimeout{10};
  static constexpr std::chrono::seconds kRetryPause{5};
  static constexpr std::size_t kBytesPerMillisecond = 50;  // However often clients compact.

  [[nodiscard]] const std::string& directory() const { return member_.storage.directory().path(); }
  [[nodiscard]] const DirectoryOwner& identity() const { return member_.storage.identity(); }

  void Run(QuietRanges::Versions done, const std::stop_token& stop) {
    std::set<raft::NodeId> informed;
    for (bool retries = false; !stop.stop_requested();) {
      const QuietRanges::Versions due = AwaitChange(done, retries, stop);
      const QuietRanges::Versions before = std::exchange(done, due);
      if (stop.stop_requested() || member_.storage.corruption_state().is_corrupt()) continue;
      v1::QuietRangeList list;
      list.set_cluster(identity().cluster.value());
      list.set_member(member_.self().value());
      list.set_incarnation(identity().incarnation.value());
      ranges_.AppendTo(list);
      if (due.all != before.all) {
        WriteFields(directory(), kQuietRangesFile, absl::Base64Escape(list.SerializeAsString()))
            .IgnoreError();
      }
      if (due.own != before.own) informed = {member_.self()};
      retries = !informed.empty() && !Send(list, informed, stop);
      SleepUnlessStopped(stop, std::chrono::milliseconds(list.ByteSizeLong() / kBytesPerMillisecond));
    }
  }

  QuietRanges::Versions AwaitChange(QuietRanges::Versions done, bool retries, const std::stop_token& stop) {
    std::unique_lock lock(mu_);
    const auto has_changed = [&] { return due_ != done; };
    retries ? changed_.wait_for(lock, stop, kRetryPause, has_changed)
            : changed_.wait(lock, stop, has_changed);
    return due_;
  }

  // Returns whether all members have the list now. An earlier release has no use for it.
  bool Send(const v1::QuietRangeList& list, std::set<raft::NodeId>& informed, const std::stop_token& stop) {
    const std::shared_ptr<const Members> members = member_.database().members();
    std::set<std::string> urls;
    for (const MemberInfo& each : members->members) {
      if (!informed.contains(each.id)) urls.insert(each.peer_urls.begin(), each.peer_urls.end());
    }
    if (urls.empty()) return true;
    const auto results =
        PeerCaller(member_.tls.outbound(), stop)
            .CallAll<v1::ShareQuietRangesResponse>(
                urls, {.path = kShareQuietRangesPath, .message = list, .timeout = kCallTimeout});
    const auto has_responded = [&results](const std::string& url) {
      return results.at(url).ok() || absl::IsUnimplemented(results.at(url).status());
    };
    bool is_complete = true;
    for (const MemberInfo& each : members->members) {
      if (informed.contains(each.id)) continue;
      if (std::ranges::any_of(each.peer_urls, has_responded)) {
        informed.insert(each.id);
      } else {
        is_complete = false;
      }
    }
    return is_complete;
  }

  const PartContext& member_;
  QuietRanges& ranges_;
  std::mutex mu_;
  std::condition_variable_any changed_;
  QuietRanges::Versions due_;  // Guarded by `mu_`.
  Thread thread_;
};

}  // namespace

std::unique_ptr<Part> MakeQuietRangeExchange(const PartContext& member, QuietRanges& ranges) {
  return std::make_unique<QuietRangeExchange>(member, ranges);
}

}  // namespace cairn::kv::node
