#include "cmd/cairnctl/output/space_report.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <vector>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/feature/diagnosis/checks/reports.h"
#include "kv/model/prefix_quota.h"
#include "raft/json/json.h"

namespace cairn::ctl {

std::string DeadBytesText(std::string_view member, const v1::StoreSpace& space) {
  if (space.dead_bytes() < 1'000'000) return "";
  const std::string pinned =
      fmt::format("; {} pins {}", space.pinned_by_archive() ? "the archive" : "a long read",
                  HumanBytes(space.pinned_bytes()));
  return fmt::format("The store of {} has {} on disk, of which {} are dead{}.\n", member,
                     HumanBytes(space.bytes()), HumanBytes(space.dead_bytes()),
                     space.pinned_bytes() > 0 ? pinned : "");
}

nlohmann::ordered_json StoreSpaceJson(const v1::StoreSpace& space) {
  nlohmann::ordered_json json = {
      {"bytes", space.bytes()}, {"dead_bytes", space.dead_bytes()}, {"pinned_bytes", space.pinned_bytes()}};
  if (space.pinned_bytes() > 0) json["pinned_by"] = space.pinned_by_archive() ? "archive" : "read";
  return json;
}

Rows QuotaRows(const PrefixQuotaList& quotas) {
  Rows rows{
      .header = {"bytes", "limit", "used", "keys", "key limit", "requests", "rejected", "live", "prefix"},
      .rows = {}};
  for (const v1::QuotaUsage& quota : quotas) {
    const double share = kv::diagnosis::UsageOf(quota).UsedRatio();
    rows.rows.push_back(
        {(quota.counting() ? "~" : "") + HumanBytes(static_cast<std::uint64_t>(quota.bytes())),
         HumanBytes(static_cast<std::uint64_t>(quota.limit_bytes())), fmt::format("{:.0f}%", 100 * share),
         fmt::to_string(quota.keys()), quota.limit_keys() > 0 ? fmt::to_string(quota.limit_keys()) : "-",
         fmt::to_string(quota.requests()), fmt::to_string(quota.rejections()),
         quota.has_live_bytes() ? HumanBytes(static_cast<std::uint64_t>(quota.live_bytes())) : "-",
         kv::PrefixText(quota.prefix())});
  }
  return rows;
}

std::string QuotaText(const PrefixQuotaList& quotas) {
  const auto line = [](const std::vector<std::string>& cells) {
    std::string text;
    for (std::size_t i = 0; i + 1 < cells.size(); ++i) text += fmt::format("{:>10} ", cells[i]);
    return fmt::format("{} {}\n", text, cells.back());
  };
  const Rows rows = QuotaRows(quotas);
  std::string text = absl::AsciiStrToUpper(line(rows.header));
  for (const auto& row : rows.rows) text += line(row);
  return text;
}

nlohmann::ordered_json QuotaJson(const PrefixQuotaList& quotas) {
  auto json = nlohmann::ordered_json::array();
  for (const v1::QuotaUsage& quota : quotas) {
    json.push_back({{"prefix", kv::PrefixText(quota.prefix())},
                    {"bytes", quota.bytes()},
                    {"limit_bytes", quota.limit_bytes()},
                    {"keys", quota.keys()},
                    {"limit_keys", quota.limit_keys()},
                    {"requests", quota.requests()},
                    {"rejections", quota.rejections()},
                    {"counting", quota.counting()}});
    if (quota.has_live_bytes()) json.back()["live_bytes"] = quota.live_bytes();
  }
  return json;
}

std::string QuotaFields(const PrefixQuotaList& quotas) {
  std::string text;
  for (const auto& quota : QuotaJson(quotas)) {
    for (const auto& field : quota.items())
      text += fmt::format("\"{}\" : {}\n", field.key(), DumpJson(field.value()));
    text += "\n";
  }
  return text;
}

}  // namespace cairn::ctl
