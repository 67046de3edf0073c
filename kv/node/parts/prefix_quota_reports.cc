#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <variant>

#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/log.h"

namespace cairn::kv::node {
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
  gauge("cairn_quota_live_bytes", "A prefix's bytes without history; with it below cluster version 6.",
        [](const PrefixUsage& usage) { return usage.live_bytes.value_or(usage.bytes); });
  gauge("cairn_quota_limit_bytes", "A prefix's quota.", &PrefixUsage::max_bytes);
  gauge("cairn_quota_used_keys", "Keys below a prefix with a quota.", &PrefixUsage::keys);
  gauge("cairn_quota_limit_keys", "A prefix's limit on keys; 0 without one.", &PrefixUsage::max_keys);
  counter("cairn_quota_requests_total", "This member's KV requests for a prefix with a quota.",
          &PrefixQuota::requests);
  counter("cairn_quota_rejections_total",
          "This member's requests for a prefix that failed for lack of space.", &PrefixQuota::rejections);
}

class PrefixQuotaReports final : public Part {
 public:
  explicit PrefixQuotaReports(const PartContext& member) : member_(member) {
    // The replay of the log has repeated the rejections of the last run.
    for (const auto table = member.database().quotas(); const auto& quota : table->all())
      quota->unreported_rejections = 0;
  }

  void Extend(ApiDependencies& api) override {
    api.prefix_quotas = [&database = member_.database()] { return database.quotas(); };
  }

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
    if (member_.database().quotas()->empty()) return;
    const Settings& settings = member_.settings;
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

  const PartContext& member_;
  std::atomic<std::uint64_t> rejections_ = 0;
  Time next_step_;
  std::map<std::string, LastRejection> full_;  // The prefixes whose last line in the log is the warning.
};

}  // namespace

std::unique_ptr<Part> MakePrefixQuotaReports(const PartContext& member) {
  return std::make_unique<PrefixQuotaReports>(member);
}

}  // namespace cairn::kv::node
