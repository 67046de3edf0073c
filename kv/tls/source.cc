#include "kv/tls/source.h"

#include <utility>

#include "raft/base/status.h"

namespace cairn::kv::tls {
namespace {

// At startup a damaged block is skipped, as in etcd. New damage is rejected as a probable partial write.
absl::StatusOr<std::shared_ptr<const Credentials>> ParseReloaded(const Credentials& before,
                                                                 const FileContents& files) {
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<const Credentials> next, Credentials::Parse(before.policy(), files));
  for (const auto& [path, count] : next->damaged_blocks()) {
    const auto known = before.damaged_blocks().find(path);
    if (known == before.damaged_blocks().end() || count > known->second)
      return absl::InvalidArgumentError(path + ": a PEM block is truncated or damaged");
  }
  return next;
}

}  // namespace

absl::StatusOr<std::shared_ptr<CredentialsSource>> CredentialsSource::Open(std::string port,
                                                                           const Policy& policy,
                                                                           Report report) {
  CAIRN_ASSIGN_OR_RETURN(const FileContents files, ReadPolicyFiles(policy));
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<const Credentials> first, Credentials::Parse(policy, files));
  return std::shared_ptr<CredentialsSource>(
      new CredentialsSource(std::move(port), std::move(report), files, std::move(first)));
}

std::shared_ptr<const Credentials> CredentialsSource::current() const {
  const absl::MutexLock lock(&mu_);
  return current_;
}

absl::StatusOr<bool> CredentialsSource::Reload() {
  const std::shared_ptr<const Credentials> before = current();
  const absl::StatusOr<FileContents> previous = std::exchange(last_read_, ReadPolicyFiles(before->policy()));
  if (last_read_ != previous || last_read_ == last_tried_) return false;
  last_tried_ = last_read_;
  absl::StatusOr<std::shared_ptr<const Credentials>> parsed =
      last_read_.ok() ? ParseReloaded(*before, *last_read_) : last_read_.status();
  reload_failing_ = !parsed.ok();
  if (!parsed.ok()) return parsed.status();
  const absl::MutexLock lock(&mu_);
  current_ = *std::move(parsed);
  return true;
}

void CredentialsSource::RecordFailure(std::string peer, std::string_view cause,
                                      std::chrono::steady_clock::time_point now) {
  ++failures_;
  HandshakeFailure failure{.peer = std::move(peer), .cause = std::string(cause)};
  {
    const absl::MutexLock lock(&mu_);
    if (now >= window_end_) {
      window_end_ = now + kReportWindow;
      reports_left_ = kReportsPerWindow;
    }
    if (reports_left_ == 0) {
      ++suppressed_;
      return;
    }
    --reports_left_;
    failure.suppressed = std::exchange(suppressed_, 0);
  }
  report_(failure);
}

}  // namespace cairn::kv::tls
