#include "kv/telemetry/usage/load_meter.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <string_view>
#include <unordered_map>

namespace cairn::kv::usage {

void HeavyHitters::Add(std::string_view name, const Load& load) {
  name = name.substr(0, ShortName::kMaxBytes);
  const std::size_t hash = std::hash<std::string_view>()(name);
  Set& set = sets_[hash % kSets];
  std::size_t way = 0;
  while (way < kWays && (set.hashes[way] != hash || set.entries[way].name.view() != name)) ++way;
  if (way == kWays) {
    way = static_cast<std::size_t>(std::ranges::min_element(set.weights) - set.weights.begin());
    set.hashes[way] = hash;
    set.entries[way] = {.load = {}, .name = ShortName(name)};
  }
  set.weights[way] += load.weight();
  set.entries[way].load.Add(load);
}

void HeavyHitters::Clear() { sets_.fill(Set()); }

std::vector<HeavyHitters::Entry> HeavyHitters::Entries() const {
  std::vector<Entry> entries;
  for (const Set& set : sets_) {
    for (std::size_t way = 0; way < kWays; ++way) {
      if (set.weights[way] > 0) entries.push_back(set.entries[way]);
    }
  }
  return entries;
}

namespace {

using cairn::v1::LoadRow;

void AddRow(const LoadRow& part, LoadRow& sum) {
  sum.set_requests(sum.requests() + part.requests());
  sum.set_rejected(sum.rejected() + part.rejected());
  sum.set_received_bytes(sum.received_bytes() + part.received_bytes());
  sum.set_sent_bytes(sum.sent_bytes() + part.sent_bytes());
  sum.set_waiting_seconds(sum.waiting_seconds() + part.waiting_seconds());
  sum.set_watch_lag(std::max(sum.watch_lag(), part.watch_lag()));
}

void AddRows(const LoadRows& part, LoadRows& sum) {
  std::unordered_map<std::string_view, LoadRow*> by_name;
  for (LoadRow& row : sum) by_name[row.name()] = &row;
  for (const LoadRow& row : part) {
    if (const auto found = by_name.find(row.name()); found != by_name.end()) {
      AddRow(row, *found->second);
    } else {
      *sum.Add() = row;
    }
  }
}

std::array<LoadRows*, 4> ListsOf(cairn::v1::LoadReport& report) {
  return {report.mutable_users(), report.mutable_clients(), report.mutable_connections(),
          report.mutable_prefixes()};
}

}  // namespace

double WeightOf(const LoadRow& row) {
  return WeightOf(row.requests(), row.received_bytes() + row.sent_bytes(), row.waiting_seconds(),
                  row.watch_lag());
}

double MeanWaitSeconds(const LoadRow& row) {
  return row.requests() > 0 ? row.waiting_seconds() / row.requests() : 0;
}

void AddReport(const cairn::v1::LoadReport& part, cairn::v1::LoadReport& sum) {
  AddRow(part.total(), *sum.mutable_total());
  AddRows(part.users(), *sum.mutable_users());
  AddRows(part.clients(), *sum.mutable_clients());
  AddRows(part.connections(), *sum.mutable_connections());
  AddRows(part.prefixes(), *sum.mutable_prefixes());
}

void KeepHeaviest(cairn::v1::LoadReport& report) {
  for (LoadRows* rows : ListsOf(report)) {
    std::stable_sort(rows->pointer_begin(), rows->pointer_end(),
                     [](const LoadRow* a, const LoadRow* b) { return WeightOf(*a) > WeightOf(*b); });
    if (rows->size() > kMaxLoadRows) rows->DeleteSubrange(kMaxLoadRows, rows->size() - kMaxLoadRows);
  }
}

void WithholdNames(cairn::v1::LoadReport& report) {
  for (LoadRows* rows : ListsOf(report)) rows->Clear();
  for (cairn::v1::LimitShortage& shortage : *report.mutable_shortages()) {
    shortage.clear_user();
    shortage.clear_address();
  }
  report.set_needs_root(true);
}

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
