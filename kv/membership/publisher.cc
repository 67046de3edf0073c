#include "kv/membership/publisher.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"

namespace cairn::kv {
namespace {

constexpr std::chrono::milliseconds kRetryPause{500};

}  // namespace

absl::Status Publisher::Step(std::chrono::steady_clock::time_point now) {
  if (done_) return absl::OkStatus();
  {
    absl::MutexLock lock(&progress_->mu);
    if (!progress_->rejected.ok()) return progress_->rejected;
    if (progress_->waiting) return absl::OkStatus();
  }
  if (IsPublished()) {
    done_ = true;
    return absl::OkStatus();
  }
  if (retry_at_ && now < *retry_at_) return absl::OkStatus();
  retry_at_ = now + kRetryPause;
  Propose();
  return absl::OkStatus();
}

bool Publisher::Recheck() {
  if (IsPublished()) return true;
  done_ = false;
  return false;
}

bool Publisher::IsPublished() const {
  const std::shared_ptr<const Members> members = state_.members();
  const auto found = std::find_if(members->members.begin(), members->members.end(),
                                  [&](const MemberInfo& member) { return member.id == self_.id; });
  return state_.version() >= kSupportedClusterVersion && found != members->members.end() &&
         found->name == self_.name && found->client_urls == self_.client_urls &&
         found->incarnation == self_.incarnation;
}

void Publisher::Propose() {
  if (state_.version() < kSupportedClusterVersion) {
    kv::v1::RaiseClusterVersion raise;
    raise.set_version(kSupportedClusterVersion);
    as_root_.Propose(EncodeCommand(CommandKind::kRaiseClusterVersion, raise.SerializeAsString()),
                     [](const auto& /*result*/) {});  // IsPublished() tells.
  }
  kv::v1::PublishMember body;
  body.set_member_id(self_.id.value());
  body.set_name(self_.name);
  for (const std::string& url : self_.client_urls) body.add_client_urls(url);
  for (const std::string& url : self_.peer_urls) body.add_peer_urls(url);
  body.set_incarnation(self_.incarnation->value());
  {
    absl::MutexLock lock(&progress_->mu);
    progress_->waiting = true;
  }
  group_.Propose(EncodeCommand(CommandKind::kPublishMember, body.SerializeAsString()),
                 [progress = progress_](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
                   absl::MutexLock lock(&progress->mu);
                   progress->waiting = false;
                   // Raft errors (no leader, proposal lost) are transient: Step() retries.
                   if (result.ok()) progress->rejected = static_cast<const KvResult&>(**result).status;
                 });
}

}  // namespace cairn::kv
