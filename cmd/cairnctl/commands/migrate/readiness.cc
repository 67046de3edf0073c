#include "cmd/cairnctl/commands/migrate/readiness.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/server_error.h"
#include "kv/feature/etcd/compare/rows.h"
#include "kv/model/text.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

const char* SeverityOf(const MigrationFinding& finding) {
  constexpr const char* kNames[] = {"critical", "warning", "note"};
  return kNames[static_cast<int>(finding.severity)];
}

const char* EtcdRoleOf(const kv::etcd::compare::EtcdMemberInfo& member) {
  if (member.learner) return "learner";
  if (!member.failure.ok()) return "unreachable";
  return member.status.leader() == member.id ? "leader" : "follower";
}

std::uint64_t DatabaseBytes(const kv::etcd::compare::EtcdMemberInfo& member) {
  return static_cast<std::uint64_t>(member.status.dbsize());
}

constexpr std::uint64_t kRecordOverhead = 140;  // Besides a copy of the key.

absl::StatusOr<std::int64_t> OldestEtcdRevision(const kv::etcd::compare::Connection& member,
                                                std::int64_t current) {
  etcdserverpb::RangeRequest request;
  request.set_key("health");
  request.set_count_only(true);
  std::int64_t compacted = 0;
  std::int64_t readable = current;
  while (readable - compacted > 1) {
    request.set_revision(compacted + (readable - compacted) / 2);
    absl::Status status = member.Read(&etcdserverpb::KV::Stub::Range, request, {}).status();
    if (!status.ok() && !IsError(status, kv::client::ServerError::kCompacted)) return status;
    (status.ok() ? readable : compacted) = request.revision();
  }
  return readable;
}

// The overhead of the records that the revisions from `first` to `last` wrote.
absl::StatusOr<std::uint64_t> OverheadOfRevisions(const kv::etcd::compare::Connection& member,
                                                  std::int64_t first, std::int64_t last) {
  etcdserverpb::WatchRequest request;
  etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(std::string(1, '\0'));
  create.set_range_end(create.key());
  create.set_start_revision(first);
  create.set_fragment(true);
  std::uint64_t bytes = 0;
  const auto watch = [&](const std::shared_ptr<grpc::Channel>& channel,
                         grpc::ClientContext& context) -> grpc::Status {
    const auto stub = etcdserverpb::Watch::NewStub(channel);
    const auto stream = stub->Watch(&context);
    stream->Write(request);
    bytes = 0;
    bool complete = false;
    for (etcdserverpb::WatchResponse response;
         !complete && stream->Read(&response) && !response.canceled();) {
      for (const auto& event : response.events()) {
        if (event.kv().mod_revision() <= last) bytes += kRecordOverhead + event.kv().key().size();
        complete = event.kv().mod_revision() >= last && !response.fragment();
      }
    }
    context.TryCancel();
    stream->Finish();
    return complete ? grpc::Status() : grpc::Status(grpc::StatusCode::FAILED_PRECONDITION, "the watch ended");
  };
  CAIRN_RETURN_IF_ERROR(member.etcd->caller().CallOnChannel(kv::client::CallKind::kRead, member.call, watch));
  return bytes;
}

// Extrapolates from the latest revisions, because etcd loads all that a watch has missed into memory.
absl::StatusOr<double> OverheadOfHistory(const kv::etcd::compare::Connection& member) {
  constexpr std::int64_t kSampledRevisions = 100;
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t current, kv::etcd::compare::ReadRevision(member, {}));
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t oldest, OldestEtcdRevision(member, current));
  const std::int64_t sampled = std::min(current - oldest, kSampledRevisions);
  if (sampled == 0) return 0.0;
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t bytes,
                         OverheadOfRevisions(member, current - sampled + 1, current));
  return static_cast<double>(bytes) * static_cast<double>(current - oldest) / static_cast<double>(sampled);
}

}  // namespace

// The rates are those of "Migration" in docs/reference/performance.md.
MigrationEstimate EstimateMigration(const kv::etcd::compare::EtcdMemberList& cluster,
                                    const kv::etcd::compare::Comparison& comparison) {
  constexpr std::uint64_t kSpareBytes = 256 << 20;
  std::uint64_t file = 0;
  for (const kv::etcd::compare::EtcdMemberInfo& member : cluster.members)
    file = std::max(file, DatabaseBytes(member));
  // A record takes at least 35 bytes and its key in etcd's file. That bounds a skewed or failed sample.
  const double bound = 4 * static_cast<double>(file);
  const auto history = static_cast<std::uint64_t>(
      std::min(OverheadOfHistory(comparison.groups.front().front()->connection).value_or(bound), bound));
  const std::uint64_t store =
      file + kRecordOverhead * comparison.keys + comparison.key_bytes + history + kSpareBytes;
  const std::uint64_t megabytes = file / 1'000'000;
  const std::uint64_t passes = cluster.members.size() > 1 ? 2 : 1;  // The others copy the store.
  return {.swap_bytes = store,
          .swap_outage_ms = passes * (1000 + 6 * megabytes),
          .live_bytes = store + file,
          .live_load_ms = 1000 + 60 * megabytes + comparison.leases / 4,
          .live_pause_ms = 35 + comparison.leases / 250};
}

bool Readiness::ready() const {
  return std::ranges::all_of(findings, [](const MigrationFinding& each) {
    return each.severity == MigrationFinding::Severity::kNote && !each.skipped;
  });
}

bool Readiness::complete() const { return std::ranges::none_of(findings, &MigrationFinding::skipped); }

std::string Readiness::Text() const {
  std::string text;
  for (const kv::etcd::compare::EtcdMemberInfo& member : cluster.members) {
    text += fmt::format("{:>16x}  {:<11}  {:<7}  {:>7}  {}\n", member.id, EtcdRoleOf(member),
                        kv::EscapeUnprintable(member.status.version()),
                        member.found() ? HumanBytes(DatabaseBytes(member)) : "",
                        kv::EscapeUnprintable(member.name));
  }
  text += fmt::format(
      "\nMembers compared: {} (keys: {}, leases: {}, differences: {})\n"
      "Swap: about {} of free space on each member, and an outage of {} s plus the restart\n"
      "Live: about {} on each new member, {} s to load, and a pause of {} ms in writes\n",
      comparison.compared(), comparison.keys, comparison.leases, comparison.differences,
      HumanBytes(estimate.swap_bytes), estimate.swap_outage_ms / 1000, HumanBytes(estimate.live_bytes),
      estimate.live_load_ms / 1000, estimate.live_pause_ms);
  for (const MigrationFinding& finding : findings) {
    text +=
        fmt::format("\n{} [{}{}] {}\n", absl::AsciiStrToUpper(SeverityOf(finding)), finding.check,
                    finding.way == "both" ? "" : ", " + finding.way, kv::EscapeUnprintable(finding.cause));
    if (!finding.advice.empty()) text += fmt::format("  advice: {}\n", kv::EscapeUnprintable(finding.advice));
  }
  if (!complete()) return text + "\nThe check is incomplete: the findings say what was left out.\n";
  return ready() ? text + "\nNo problems found.\n" : text;
}

std::string Readiness::Json() const {
  using Object = nlohmann::ordered_json;
  Object json = {{"ready", ready()},
                 {"complete", complete()},
                 {"members", Object::array()},
                 {"keys", comparison.keys},
                 {"leases", comparison.leases},
                 {"differences", comparison.differences},
                 {"swap", {{"free_bytes", estimate.swap_bytes}, {"outage_ms", estimate.swap_outage_ms}}},
                 {"live",
                  {{"free_bytes", estimate.live_bytes},
                   {"load_ms", estimate.live_load_ms},
                   {"pause_ms", estimate.live_pause_ms}}},
                 {"findings", Object::array()}};
  for (const kv::etcd::compare::EtcdMemberInfo& member : cluster.members) {
    json["members"].push_back({{"id", fmt::format("{:x}", member.id)},
                               {"name", member.name},
                               {"role", EtcdRoleOf(member)},
                               {"version", member.status.version()},
                               {"db_bytes", DatabaseBytes(member)}});
  }
  for (const MigrationFinding& finding : findings) {
    json["findings"].push_back({{"check", finding.check},
                                {"severity", SeverityOf(finding)},
                                {"way", finding.way},
                                {"cause", finding.cause},
                                {"advice", finding.advice}});
  }
  return DumpJson(json) + "\n";
}

}  // namespace cairn::ctl
