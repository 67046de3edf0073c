#include "kv/feature/quota/parts.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <variant>

#include "kv/apply/prefix_quota.h"
#include "kv/feature/quota/precheck.h"
#include "kv/feature/quota/service.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"
#include "raft/thread/job.h"

namespace cairn::kv::quota {
namespace {

// The leader recounts the quotas that are new, or that a compaction has passed.
class PrefixQuotaRecount final : public node::Part {
 public:
  explicit PrefixQuotaRecount(const node::PartContext& member) : member_(member) {}

  absl::Status Step(const Tick& /*tick*/) override {
    const std::shared_ptr<const PrefixQuotaTable> table = member_.database().quotas();
    if (table->empty() || running_ || Clock::now() < next_urgent_ || !member_.replica.status().is_leader() ||
        !member_.Runs(api::Needs::kNone))
      return absl::OkStatus();
    // An earlier recount would return space that is still in use, and its snapshot would keep that on disk.
    const Revision removed = member_.database().removed_revision();
    // A tenant that is short of space does not wait for that, since the removal depends on its neighbours.
    const Revision urgent_at = member_.database().reader().compacted_revision();
    const auto is_due = [&](bool urgent) {
      return std::ranges::any_of(table->all(), [&](const auto& quota) {
        return quota->NeedsRecount(urgent ? urgent_at : removed) && IsUrgent(*quota) == urgent;
      });
    };
    const bool all = Clock::now() >= next_of_all_ && is_due(false);
    if (!all && !is_due(true)) return absl::OkStatus();
    running_ = true;
    job_ = Job(std::bind_front(&PrefixQuotaRecount::Run, this, all));
    return absl::OkStatus();
  }

  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kServing) job_.RequestStop();
    if (stage == Stage::kClientsDrained) job_.Stop();
  }

 private:
  using Clock = std::chrono::steady_clock;

  static bool IsUrgent(const PrefixQuota& quota) {
    return quota.counted_at.load() == PrefixQuota::kNeverCounted ||
           quota.live == PrefixQuota::Live::kUncounted || quota.bytes >= quota.max_bytes / 2;
  }

  // Urgent recounts take at most half of one core, and the others a twentieth.
  Job::Pause Run(bool all, const std::stop_token& stop) {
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
    return std::nullopt;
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

  const node::PartContext& member_;
  LimitedWarning failed_{"cannot recount the quotas"};
  std::atomic<bool> running_ = false;  // While this flag is set, the two times belong to `job_`.
  Clock::time_point next_urgent_;
  Clock::time_point next_of_all_;
  Job job_;
};

}  // namespace

std::unique_ptr<node::Part> MakeRecount(const node::PartContext& member) {
  return std::make_unique<PrefixQuotaRecount>(member);
}

namespace {

void AddMetricsByPrefix(const PrefixQuotaTable& table, api::MetricFamilies& out) {
  const auto gauge = [&](const char* name, const std::string& help, const auto& figure) {
    out.Begin(name, help + " Needs --quota-metrics.", prometheus::MetricType::Gauge);
    for (const auto& quota : table.all())
      out.AddGauge(std::max(0.0, static_cast<double>(std::invoke(figure, quota->usage()))),
                   {{"prefix", PrefixText(quota->prefix)}});
  };
  const auto counter = [&](const char* name, const std::string& help,
                           std::atomic<std::uint64_t> PrefixQuota::* field) {
    out.Begin(name, help + " Needs --quota-metrics.", prometheus::MetricType::Counter);
    for (const auto& quota : table.all())
      out.AddCounter((*quota).*field, {{"prefix", PrefixText(quota->prefix)}});
  };
  gauge("cairn_quota_used_ratio", "The used part of a prefix's tightest limit: live data, history or keys.",
        &PrefixUsage::UsedRatio);
  gauge("cairn_quota_used_bytes", "Bytes that count for a prefix's quota, with history.",
        &PrefixUsage::bytes);
  gauge("cairn_quota_live_bytes", "A prefix's bytes without history.",
        [](const PrefixUsage& usage) { return usage.live_bytes.value_or(usage.bytes); });
  gauge("cairn_quota_limit_bytes", "A prefix's quota.", &PrefixUsage::max_bytes);
  gauge("cairn_quota_used_keys", "Keys below a prefix with a quota.", &PrefixUsage::keys);
  gauge("cairn_quota_limit_keys", "A prefix's limit on keys; 0 without one.", &PrefixUsage::max_keys);
  counter("cairn_quota_requests_total", "This member's KV requests for a prefix with a quota.",
          &PrefixQuota::requests);
  counter("cairn_quota_rejections_total",
          "This member's requests for a prefix that failed for lack of space.", &PrefixQuota::rejections);
}

class QuotaService final : public node::Part {
 public:
  explicit QuotaService(const node::PartContext& member) : member_(member) {
    // The replay of the log has repeated the rejections of the last run.
    for (const auto table = member.database().quotas(); const auto& quota : table->all())
      quota->unreported_rejections = 0;
  }

  void Extend(ApiDependencies& api) override { api.write_policy = &precheck_; }
  void Register(api::Backend& backend) override { AddQuotaMethods(backend.methods); }

  absl::Status Step(const Tick& tick) override {
    if (tick.now < next_step_) return absl::OkStatus();
    next_step_ = tick.now + std::chrono::seconds(1);
    const std::shared_ptr<const PrefixQuotaTable> table = member_.database().quotas();
    for (const auto& quota : table->all()) NoteRejections(*quota, tick.now);
    std::erase_if(full_, [&](const auto& each) {
      if (!HasRecovered(table->Find(each.first), each.second, tick.now)) return false;
      LogInfo("a prefix has space in its quota again", {{"prefix", PrefixText(each.first)}});
      return true;
    });
    return absl::OkStatus();
  }

  void Describe(cairn::v1::MemberDetails& details) const override {
    const Settings& settings = member_.settings;
    if (member_.database().quotas()->empty()) return;
    details.set_keeps_all_history(
        std::holds_alternative<KeepAll>(settings.retention) ||
        (settings.retention_is_default && member_.database().WasConvertedFromEtcd().value_or(false)));
  }

  void AddMetrics(api::MetricFamilies& out) override {
    const std::shared_ptr<const PrefixQuotaTable> table = member_.database().quotas();
    double fullest = 0;
    for (const auto& quota : table->all()) fullest = std::max(fullest, quota->usage().UsedRatio());
    out.Gauge("cairn_prefix_quota_max_used_ratio",
              "The used part of the fullest prefix quota; 0 without one.", fullest);
    out.Counter("cairn_prefix_quota_rejections_total",
                "Writes that this member has rejected for a prefix quota.", rejections_);
    // Tenants reach the client port, and must not learn of each other if monitoring has a port of its own.
    const Settings& settings = member_.settings;
    const bool named = settings.quota_metrics &&
                       (out.port() == api::HttpPort::kMetrics || settings.listen_metrics_urls.empty());
    const PrefixQuotaTable none;
    AddMetricsByPrefix(named ? *table : none, out);
  }

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct LastRejection {
    Time time;
    double used_ratio = 0;
  };

  void NoteRejections(const PrefixQuota& quota, Time now) {
    const std::uint64_t count = quota.unreported_rejections.exchange(0);
    if (count == 0) return;
    rejections_ += count;
    const PrefixUsage usage = quota.usage();
    if (!full_.insert_or_assign(quota.prefix, LastRejection{.time = now, .used_ratio = usage.UsedRatio()})
             .second)
      return;
    LogWarning("a prefix's quota rejects writes: delete keys, or raise it with 'cairnctl quota set'",
               {{"prefix", PrefixText(quota.prefix)},
                {"limit_bytes", std::to_string(usage.max_bytes)},
                {"live_bytes", usage.live_bytes ? std::to_string(*usage.live_bytes) : "unknown"},
                {"bytes_with_history", std::to_string(usage.bytes)},
                {"keys", std::to_string(usage.keys)}});
  }

  // The delay keeps a tenant at its limit from flooding the log.
  static bool HasRecovered(const PrefixQuota* quota, const LastRejection& last, Time now) {
    if (now - last.time < std::chrono::seconds(10)) return false;
    return quota == nullptr ||
           quota->usage().UsedRatio() < std::clamp(last.used_ratio, PrefixUsage::kNearlyFull, 1.0);
  }

  const node::PartContext& member_;
  Precheck precheck_{member_.database()};
  std::atomic<std::uint64_t> rejections_ = 0;
  Time next_step_;
  std::map<std::string, LastRejection> full_;  // The prefixes whose last line in the log is the warning.
};

}  // namespace

std::unique_ptr<node::Part> MakeService(const node::PartContext& member) {
  return std::make_unique<QuotaService>(member);
}

}  // namespace cairn::kv::quota
