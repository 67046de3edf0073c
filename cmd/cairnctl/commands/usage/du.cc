#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>

#include "cairn/usage.grpc.pb.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/usage/usage_calls.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/space_report.h"
#include "kv/model/text.h"
#include "kv/telemetry/usage/size_table.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

constexpr Usage kDuUsage = {
    .path = "du",
    .arguments = "[prefix]",
    .summary = "Lists the key prefixes that take the most space",
    .details =
        "Counts keys, live bytes and history bytes, before compression. Slashes separate the levels.\n"
        "A member reads all values below the prefix and the whole history, and sends only sums.\n"
        "It also reports its dead bytes, which hold compacted history, and who pins them.\n"
        "With authentication, needs read permission for the prefix.",
    .examples =
        "cairnctl du\n"
        "cairnctl du /registry/ --depth 2\n"
        "cairnctl du --limit 0 -w json",
};

constexpr std::size_t kMaxDuPrefixes = 100'000;
constexpr std::int64_t kMaxDuDepth = 128;

std::string DuLine(const v1::PrefixSize& size, std::string_view name) {
  return fmt::format("{:>10} {:>9} {:>9}  {}\n", size.keys(), HumanBytes(size.live_bytes()),
                     HumanBytes(size.history_bytes()), kv::EscapeUnprintable(name));
}

std::string DuText(const v1::SizeReport& report) {
  std::string text = fmt::format("{:>10} {:>9} {:>9}  PREFIX\n", "KEYS", "LIVE", "HISTORY");
  v1::PrefixSize rest = report.total();
  for (const v1::PrefixSize& size : report.largest()) {
    text += DuLine(size, size.prefix());
    rest.set_keys(rest.keys() - size.keys());
    rest.set_live_bytes(rest.live_bytes() - size.live_bytes());
    rest.set_history_bytes(rest.history_bytes() - size.history_bytes());
  }
  if (kv::usage::BytesOf(rest) > 0) text += DuLine(rest, "(others)");
  return text + DuLine(report.total(), "(total)");
}

std::string DuJson(const v1::SizeReport& report, const v1::PrefixSizesResponse& last_page) {
  using nlohmann::ordered_json;
  const auto figures = [](const v1::PrefixSize& size) -> ordered_json {
    return {
        {"keys", size.keys()}, {"live_bytes", size.live_bytes()}, {"history_bytes", size.history_bytes()}};
  };
  ordered_json json = {{"total", figures(report.total())},
                       {"approximate", report.approximate()},
                       {"prefixes", ordered_json::array()}};
  for (const v1::PrefixSize& size : report.largest())
    json["prefixes"].emplace_back(figures(size))["name"] = kv::EscapeInvalidUtf8(size.prefix());
  if (last_page.has_store()) json["store"] = StoreSpaceJson(last_page.store());
  return DumpJson(json, {.ascii = true}) + "\n";
}

std::string DuProgress(const v1::PrefixSize& total, const v1::ScanPosition& next) {
  if (next.revision() > 0)
    return fmt::format("Scanning the history: revision {} of {}\n", next.revision(), next.last_revision());
  return fmt::format("Scanning keys: {} so far, {}\n", total.keys(), HumanBytes(total.live_bytes()));
}

// Returns the last page.
absl::StatusOr<v1::PrefixSizesResponse> ScanSizes(CommandContext& context, v1::PrefixSizesRequest request,
                                                  kv::usage::SizeTable& table) {
  for (auto shown = std::chrono::steady_clock::now();;) {
    CAIRN_ASSIGN_OR_RETURN(auto page, CallForUsage(context, kv::client::CallKind::kRead,
                                                   &v1::Space::Stub::PrefixSizes, request));
    for (const v1::PrefixSize& size : page.sizes()) table.Add(size);
    if (!page.has_next()) return page;
    *request.mutable_from() = page.next();
    if (const auto now = std::chrono::steady_clock::now(); now - shown >= std::chrono::seconds(1)) {
      shown = now;
      context.Err(DuProgress(table.total(), page.next()));
    }
  }
}

struct DuFlags {
  std::int64_t depth = 0;
  std::int64_t limit = 30;

  void AddTo(FlagSet& flags) {
    flags.Add("depth", &depth, "levels below the prefix; 0 means 1, or 2 without a prefix");
    flags.Add("limit", &limit, "maximum number of prefixes listed; 0 for all");
  }
};

absl::Status RunDu(CommandContext& context, const Arguments& arguments, const DuFlags& flags) {
  if (arguments.size() > 1) return BadArguments("du takes at most one prefix");
  if (flags.depth < 0 || flags.depth > kMaxDuDepth)
    return BadArguments(fmt::format("--depth must be from 0 to {}", kMaxDuDepth));
  if (flags.limit < 0) return BadArguments("--limit cannot be negative");
  const bool json = context.options().format == "json";
  if (!json && context.options().format != "simple")
    return BadFeature("du supports the output formats simple and json");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());

  v1::PrefixSizesRequest request;
  if (!arguments.empty()) request.set_prefix(arguments.front());
  request.set_depth(static_cast<std::uint32_t>(flags.depth));
  kv::usage::SizeTable table(kMaxDuPrefixes);
  CAIRN_ASSIGN_OR_RETURN(const v1::PrefixSizesResponse last_page, ScanSizes(context, request, table));
  const v1::SizeReport report =
      table.Largest(flags.limit == 0 ? kMaxDuPrefixes : static_cast<std::size_t>(flags.limit));
  if (report.approximate())
    context.Err(
        fmt::format("Over {} prefixes: only the total is exact. Lower --depth or give a longer prefix.\n",
                    kMaxDuPrefixes));
  if (json) return context.Write(DuJson(report, last_page));
  absl::Status shown = context.Out(DuText(report));
  // On stderr, so that the table still ends with the total.
  context.Err(DeadBytesText(fmt::format("member {:x}", last_page.header().member_id()), last_page.store()));
  return shown;
}

}  // namespace

constexpr CliCommand kDuCommand = {kDuUsage, WithFlags<DuFlags, RunDu>};

}  // namespace cairn::ctl
