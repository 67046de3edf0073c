#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <thread>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/commands/diagnose/state_verdict.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/server_error.h"
#include "kv/datadir/directory_check.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kCheckUsage = {
    .path = "check",
    .arguments = "",
    .summary = "Checks that members have the same data, or that a stopped member's data is intact",
    .details =
        "Asks all members for the digest of their state after the same entry, and for the hash of the "
        "history up "
        "to the\n"
        "same revision. With --data-dir it works offline: every file of a stopped member "
        "is\n"
        "read and compared with its checksums, and damage is reported by file and offset.\n"
        "Exit code 0: no problem found; 6: members differ, or something is damaged; 1: it could not be "
        "checked.",
    .examples =
        "cairnctl check --cluster\n"
        "cairnctl check --data-dir /var/lib/cairn",
};

// Retries are needed because members lag, and a restarted member has no earlier digests.
constexpr int kRounds = 10;
constexpr std::chrono::milliseconds kRoundInterval{200};

// Polls until all reachable members report a digest for the same log index.
class MemberComparison {
 public:
  MemberComparison(kv::client::Client& client, const kv::client::CallOptions& options)
      : client_(client), options_(options) {}

  std::vector<MemberState> Run() {
    for (int round = 0; round < kRounds; ++round) {
      if (round > 0) std::this_thread::sleep_for(kRoundInterval);
      FindCommonIndex();
      if (CollectDigests()) break;
    }
    CollectHashes();
    return states_;
  }

 private:
  void FindCommonIndex() {
    states_.assign(client_.endpoints().size(), {});
    index_ = std::numeric_limits<std::uint64_t>::max();
    revision_ = std::numeric_limits<std::int64_t>::max();
    for (const v1::DigestResponse& response : FetchDigests(/*index=*/0)) {
      if (!response.has_header()) continue;
      index_ = std::min(index_, response.index());
      revision_ = std::min(revision_, response.header().revision());
    }
  }

  // Returns whether every member that responded has a digest for `index_`.
  bool CollectDigests() {
    const std::vector<v1::DigestResponse> responses = FetchDigests(index_);
    bool all = true;
    for (std::size_t i = 0; i < responses.size(); ++i) {
      if (!responses[i].has_header()) continue;
      states_[i].digest_only = responses[i].blinded();
      states_[i].finding = responses[i].finding();
      states_[i].unconfirmed_copy = responses[i].unconfirmed_copy();
      if (responses[i].known()) {
        states_[i].digest = responses[i].digest();
      } else {
        all = false;
      }
    }
    return all;
  }

  void CollectHashes() {
    if (revision_ == std::numeric_limits<std::int64_t>::max()) return;  // No member responded.
    if (std::ranges::any_of(states_, &MemberState::digest_only)) return;
    std::vector<absl::StatusOr<pb::HashKVResponse>> responses(states_.size());
    ForEachEndpoint(
        client_, [&](std::size_t i) { responses[i] = client_.maintenance().HashKv(i, revision_, options_); });
    std::int64_t compacted = -1;
    for (const auto& response : responses) {
      if (response.ok()) compacted = std::max(compacted, response->compact_revision());
    }
    for (std::size_t i = 0; i < responses.size(); ++i) {
      const std::string_view failure = MessageOf(responses[i].status());
      states_[i].digest_only = IsError(responses[i].status(), kv::client::ServerError::kLearner);
      if (!states_[i].digest_only && states_[i].failure.empty()) states_[i].failure = failure;
      // A member that has not applied the last compaction hashes the same history differently.
      if (responses[i].ok() && responses[i]->compact_revision() == compacted)
        states_[i].hash = responses[i]->hash();
    }
  }

  std::vector<v1::DigestResponse> FetchDigests(std::uint64_t index) {
    std::vector<absl::StatusOr<v1::DigestResponse>> responses(states_.size());
    ForEachEndpoint(client_,
                    [&](std::size_t i) { responses[i] = client_.maintenance().Digest(i, index, options_); });
    std::vector<v1::DigestResponse> given(responses.size());
    for (std::size_t i = 0; i < responses.size(); ++i) {
      states_[i].endpoint = Printable(client_.endpoints().name(i));
      if (responses[i].ok()) {
        given[i] = *std::move(responses[i]);
      } else {
        states_[i].failure = std::string(MessageOf(responses[i].status()));
      }
    }
    return given;
  }

  kv::client::Client& client_;
  const kv::client::CallOptions options_;
  std::vector<MemberState> states_;
  std::uint64_t index_ = 0;
  std::int64_t revision_ = 0;
};

struct CheckFlags {
  bool cluster = false;
  std::string data_directory;
  std::string log_directory;

  void AddTo(FlagSet& flags) {
    flags.Add("cluster", &cluster, "use all endpoints from the cluster member list")
        .Add("data-dir", &data_directory, "check the data directory of a member that does not run")
        .Add("wal-dir", &log_directory, "as cairnd's: the log's directory; the one in --data-dir if empty");
  }
};

absl::Status CheckMembers(CommandContext& context, const CheckFlags& flags) {
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<kv::client::Client> client,
                         EndpointClient(context, flags.cluster));
  const StateVerdict verdict = CompareStates(MemberComparison(*client, context.call_options()).Run());
  absl::Status shown = context.Out(PrintableLines(verdict.text));
  if (verdict.damaged) return ExitWith(kDamaged);
  return verdict.equal ? shown : ExitWith(kError);
}

absl::Status CheckFiles(CommandContext& context, const CheckFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const kv::DirectoryCheck check,
                         kv::CheckDirectory(flags.data_directory, flags.log_directory));
  std::string text;
  if (const auto& last = check.last_entry)
    text +=
        fmt::format("note: the log ends with entry {} of term {}\n", last->index.value(), last->term.value());
  for (const std::string& note : check.notes) text += fmt::format("note: {}\n", Printable(note));
  for (const std::string& damage : check.damage) text += fmt::format("damaged: {}\n", Printable(damage));
  text += fmt::format("{} log segments and {} tables read, {}\n", check.segments, check.tables,
                      check.damage.empty() ? "all whole" : fmt::format("{} damaged", check.damage.size()));
  absl::Status shown = context.Out(text);
  return check.damage.empty() ? shown : ExitWith(kDamaged);
}

absl::Status RunCheck(CommandContext& context, const Arguments& arguments, const CheckFlags& flags) {
  if (!arguments.empty()) return BadArguments("check takes no arguments");
  return flags.data_directory.empty() ? CheckMembers(context, flags) : CheckFiles(context, flags);
}

}  // namespace

constexpr CliCommand kCheckCommand = {kCheckUsage, WithFlags<CheckFlags, RunCheck>};

}  // namespace cairn::ctl
