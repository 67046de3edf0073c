#include "cmd/cairnctl/commands/usage/top_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/model/text.h"
#include "kv/telemetry/diagnosis/reports.h"
#include "kv/telemetry/usage/load_report.h"

namespace cairn::ctl {
namespace {

// The name comes last, so that its width does not matter.
constexpr std::string_view kTopColumns = "{:>9} {:>8} {:>8} {:>8} {:>8} {:>9}  {}\n";

struct TopList {
  const char* heading;
  const char* field;
  const kv::usage::LoadRows& rows;
};

std::array<TopList, 4> TopLists(const v1::LoadReport& load) {
  return {{{"USER", "users", load.users()},
           {"CLIENT", "clients", load.clients()},
           {"CONNECTION", "connections", load.connections()},
           {"PREFIX", "prefixes", load.prefixes()}}};
}

// Empty if the member has reported its load.
std::string WhyNoLoad(const v1::MemberReport& member) {
  if (member.details().has_load()) return "";
  if (member.has_status() || (member.has_version() && member.error().empty()))
    return "it runs an older release";
  return member.error().empty() ? "no response" : member.error();
}

std::string TopHeading(std::string_view name) {
  return fmt::format(kTopColumns, "REQ/S", "REJECT/S", "IN/S", "OUT/S", "WAIT MS", "WATCH LAG", name);
}

std::string TopLine(const v1::LoadRow& row, std::string_view name) {
  const auto decimal = [](double value) { return fmt::format("{:.1f}", value); };
  const auto bytes = [](double value) { return HumanBytes(static_cast<std::uint64_t>(value)); };
  return fmt::format(kTopColumns, decimal(row.requests()), decimal(row.rejected()),
                     bytes(row.received_bytes()), bytes(row.sent_bytes()),
                     decimal(1000 * kv::usage::MeanWaitSeconds(row)), row.watch_lag(),
                     kv::EscapeUnprintable(name.empty() ? "(none)" : name));
}

nlohmann::ordered_json TopObject(const v1::LoadRow& row, std::string_view name) {
  return {{"name", kv::EscapeInvalidUtf8(name)},       {"requests_per_second", row.requests()},
          {"rejected_per_second", row.rejected()},     {"received_bytes_per_second", row.received_bytes()},
          {"sent_bytes_per_second", row.sent_bytes()}, {"mean_wait_seconds", kv::usage::MeanWaitSeconds(row)},
          {"watch_lag_revisions", row.watch_lag()}};
}

}  // namespace

std::string TopText(const v1::DiagnoseResponse& cluster, int limit) {
  std::string text = TopHeading("MEMBER");
  std::string missing;
  for (const v1::MemberReport& member : cluster.members()) {
    const std::string name = kv::diagnosis::DisplayName(member);
    if (const std::string why = WhyNoLoad(member); why.empty()) {
      text += TopLine(member.details().load().total(), name);
    } else {
      missing += kv::EscapeUnprintable(fmt::format("Without {}: {}", name, why)) + "\n";
    }
  }
  text += TopLine(cluster.load().total(), "(total)") + missing;
  for (const TopList& list : TopLists(cluster.load())) {
    text += "\n" + TopHeading(list.heading);
    for (int i = 0; i < std::min(limit, list.rows.size()); ++i)
      text += TopLine(list.rows[i], list.rows[i].name());
  }
  return text;
}

std::string TopJson(const v1::DiagnoseResponse& cluster, int limit) {
  using nlohmann::ordered_json;
  ordered_json json = {{"total", TopObject(cluster.load().total(), "")},
                       {"members", ordered_json::array()},
                       {"missing", ordered_json::array()}};
  json["total"].erase("name");
  for (const v1::MemberReport& member : cluster.members()) {
    const std::string name = kv::diagnosis::DisplayName(member);
    if (const std::string why = WhyNoLoad(member); why.empty()) {
      json["members"].push_back(TopObject(member.details().load().total(), name));
    } else {
      json["missing"].push_back(
          {{"name", kv::EscapeInvalidUtf8(name)}, {"error", kv::EscapeInvalidUtf8(why)}});
    }
  }
  for (const TopList& list : TopLists(cluster.load())) {
    ordered_json& rows = json[list.field] = ordered_json::array();
    for (int i = 0; i < std::min(limit, list.rows.size()); ++i)
      rows.push_back(TopObject(list.rows[i], list.rows[i].name()));
  }
  return json.dump(-1, ' ', /*ensure_ascii=*/true) + "\n";
}

}  // namespace cairn::ctl
