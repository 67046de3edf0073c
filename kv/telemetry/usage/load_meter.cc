#include "kv/telemetry/usage/load_meter.h"

#include <memory>

#include "kv/telemetry/usage/load_report.h"

namespace cairn::kv::usage {
namespace {

cairn::v1::LoadRow RatesOf(std::string_view name, const Load& load, double seconds) {
  cairn::v1::LoadRow row;
  row.set_name(std::string(name));
  row.set_requests(static_cast<double>(load.requests) / seconds);
  row.set_rejected(static_cast<double>(load.rejected) / seconds);
  row.set_received_bytes(static_cast<double>(load.received_bytes) / seconds);
  row.set_sent_bytes(static_cast<double>(load.sent_bytes) / seconds);
  row.set_waiting_seconds(load.waiting.count() / seconds);
  row.set_watch_lag(load.watch_lag);
  return row;
}

LoadRows RatesOf(const HeavyHitters& sketch, double seconds) {
  LoadRows rows;
  for (const auto& [load, name] : sketch.Entries()) rows.Add(RatesOf(name.view(), load, seconds));
  return rows;
}

}  // namespace

void LoadMeter::Shard::Add(const Origin& origin, const Load& load, Time now) {
  const std::int64_t number = (now - start_) / kPeriod;
  const absl::MutexLock lock(&mu_);
  Period& period = periods_[static_cast<std::size_t>(number) % periods_.size()];
  if (period.number < number) {
    period.number = number;
    period.total = {};
    for (HeavyHitters* sketch : {&period.users, &period.clients, &period.connections, &period.prefixes})
      sketch->Clear();
  }
  period.total.Add(load);
  period.users.Add(origin.user, load);
  period.clients.Add(origin.address.substr(0, origin.address.rfind(':')), load);
  period.connections.Add(origin.address, load);
  // etcd's clients begin a range over all keys at the key "\0".
  const bool all_keys = origin.prefix.size() == 1 && origin.prefix.front() == '\0';
  if (!origin.prefix.empty()) period.prefixes.Add(all_keys ? "(all keys)" : origin.prefix, load);
}

void LoadMeter::Shard::AddTo(cairn::v1::LoadReport& report, Time now) const {
  const std::int64_t first = std::max<std::int64_t>((now - start_) / kPeriod - 1, 0);
  const double seconds = std::max(1.0, std::chrono::duration<double>(now - start_ - first * kPeriod).count());
  const auto periods = std::make_unique<std::array<Period, 2>>();
  {
    const absl::MutexLock lock(&mu_);
    *periods = periods_;
  }
  for (const Period& period : *periods) {
    if (period.number < first) continue;
    cairn::v1::LoadReport part;
    *part.mutable_total() = RatesOf("", period.total, seconds);
    *part.mutable_users() = RatesOf(period.users, seconds);
    *part.mutable_clients() = RatesOf(period.clients, seconds);
    *part.mutable_connections() = RatesOf(period.connections, seconds);
    *part.mutable_prefixes() = RatesOf(period.prefixes, seconds);
    AddReport(part, report);
  }
}

LoadMeter::Shard& LoadMeter::NewShard(Time now) {
  const absl::MutexLock lock(&mu_);
  return shards_.emplace_back(now);
}

cairn::v1::LoadReport LoadMeter::Report(Time now) const {
  cairn::v1::LoadReport report;
  const absl::MutexLock lock(&mu_);
  for (const Shard& shard : shards_) shard.AddTo(report, now);
  KeepHeaviest(report);
  return report;
}

}  // namespace cairn::kv::usage
