#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <span>
#include <thread>

#include "kv/apply/quota.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/limited_warning.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

// The leader recounts the quotas that are new, or that a compaction has passed.
class Quotas final : public Part {
 public:
  explicit Quotas(const PartContext& member) : member_(member) {}

  void Extend(ApiDependencies& api) override {
    api.prefix_quotas = [&database = member_.database()] { return database.quotas(); };
  }

  absl::Status Step(const Tick& /*tick*/) override {
    const std::shared_ptr<const QuotaTable> table = member_.database().quotas();
    if (table->empty() || running_ || Clock::now() < next_urgent_ || !member_.replica.status().is_leader() ||
        !member_.Runs(api::BackgroundJob::kSpaceChecks))
      return absl::OkStatus();
    // An earlier recount would return space that is still in use, and its snapshot would keep that on disk.
    const Revision removed = member_.database().removed_revision();
    const auto is_due = [&](bool urgent) {
      return std::ranges::any_of(table->all(), [&](const auto& quota) {
        return quota->NeedsRecount(removed) && IsUrgent(*quota) == urgent;
      });
    };
    const bool all = Clock::now() >= next_of_all_ && is_due(false);
    if (!all && !is_due(true)) return absl::OkStatus();
    running_ = true;
    thread_ = std::jthread([this, all](const std::stop_token& stop) { Run(all, stop); });
    return absl::OkStatus();
  }

  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kServing) thread_.request_stop();
    if (stage == Stage::kClientsDrained) thread_ = {};
  }

  void AddMetrics(api::MetricFamilies& out) override;

 private:
  using Clock = std::chrono::steady_clock;

  static bool IsUrgent(const PrefixQuota& quota) {
    return quota.counted_at.load() == PrefixQuota::kNeverCounted || quota.bytes >= quota.max_bytes / 2;
  }

  // Urgent recounts take at most half of one core, and the others a twentieth.
  void Run(bool all, const std::stop_token& stop) {
    pthread_setname_np(pthread_self(), "cairn-recount");
    const Clock::time_point began = Clock::now();
    absl::Status status = Recount(IsUrgent, stop);
    const Clock::time_point urgent_ended = Clock::now();
    if (all && status.ok()) status = Recount([](const PrefixQuota& /*quota*/) { return true; }, stop);
    const Clock::time_point now = Clock::now();
    next_urgent_ =
        status.ok() ? urgent_ended + (urgent_ended - began) : now + (now - began) + std::chrono::seconds(1);
    if (all && status.ok()) next_of_all_ = now + 19 * (now - began);
    if (!status.ok() && !absl::IsCancelled(status)) failed_.Log(std::string(MessageOf(status)));
    running_ = false;
  }

  absl::Status Recount(bool (*selects)(const PrefixQuota&), const std::stop_token& stop) const {
    constexpr std::size_t kPerEntry = 256;
    CAIRN_ASSIGN_OR_RETURN(const auto corrections, member_.database().RecountQuotas(selects, stop));
    for (std::size_t at = 0; at < corrections.size(); at += kPerEntry) {
      const auto some = std::span(corrections).subspan(at, std::min(kPerEntry, corrections.size() - at));
      CAIRN_RETURN_IF_ERROR(member_.ProposeAndWait(EncodeQuotaCorrections(some), stop));
    }
    return absl::OkStatus();
  }

  const PartContext& member_;
  LimitedWarning failed_{"cannot recount the quotas"};
  std::atomic<bool> running_ = false;  // While it is set, the two times belong to `thread_`.
  Clock::time_point next_urgent_;
  Clock::time_point next_of_all_;
  std::jthread thread_;
};

void Quotas::AddMetrics(api::MetricFamilies& out) {
  const auto table =
      member_.settings.quota_metrics ? member_.database().quotas() : std::make_shared<const QuotaTable>();
  const auto gauge = [&](const char* name, const char* help, std::atomic<std::int64_t> PrefixQuota::* field) {
    out.Begin(name, help, prometheus::MetricType::Gauge);
    for (const auto& quota : table->all())
      out.AddGauge(static_cast<double>(std::max<std::int64_t>(0, (*quota).*field)),
                   {{"prefix", PrefixText(quota->prefix)}});
  };
  const auto counter = [&](const char* name, const char* help,
                           std::atomic<std::uint64_t> PrefixQuota::* field) {
    out.Begin(name, help, prometheus::MetricType::Counter);
    for (const auto& quota : table->all())
      out.AddCounter((*quota).*field, {{"prefix", PrefixText(quota->prefix)}});
  };
  gauge("cairn_quota_used_bytes",
        "Bytes that count for a prefix's quota, with history. Needs --quota-metrics.", &PrefixQuota::bytes);
  gauge("cairn_quota_limit_bytes", "A prefix's quota. Needs --quota-metrics.", &PrefixQuota::max_bytes);
  gauge("cairn_quota_used_keys", "Keys below a prefix with a quota. Needs --quota-metrics.",
        &PrefixQuota::keys);
  gauge("cairn_quota_limit_keys", "A prefix's limit on keys; 0 without one. Needs --quota-metrics.",
        &PrefixQuota::max_keys);
  counter("cairn_quota_requests_total",
          "This member's KV requests for a prefix with a quota. Needs --quota-metrics.",
          &PrefixQuota::requests);
  counter("cairn_quota_rejections_total",
          "This member's requests for a prefix that failed for lack of space. Needs --quota-metrics.",
          &PrefixQuota::rejections);
}

}  // namespace

std::unique_ptr<Part> MakeQuotas(const PartContext& member) { return std::make_unique<Quotas>(member); }

}  // namespace cairn::kv::node
