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
#include "kv/datadir/directory_check.h"
#include "kv/model/errors.h"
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
constexpr std::chrono::milliseconds kBetweenRounds{200};

// Polls until all reachable members report a digest for the same log index.
class MemberComparison {
 public:
  MemberComparison(kv::client::Client& client, const kv::client::CallOptions& options)
      : client_(client), options_(options) {}

  std::vector<MemberState> Run() {
    for (int round = 0; round < kRounds; ++round) {
      if (round > 0) std::this_thread::sleep_for(kBetweenRounds);
      AskForLatest();
      if (AskForOne()) break;
    }
    AskForHistory();
    return states_;
  }

 private:
  void AskForLatest() {
    states_.assign(client_.endpoints().size(), {});
    index_ = std::numeric_limits<std::uint64_t>::max();
    revision_ = std::numeric_limits<std::int64_t>::max();
    for (const v1::DigestResponse& answer : Ask(/*index=*/0)) {
      if (!answer.has_header()) continue;
      index_ = std::min(index_, answer.index());
      revision_ = std::min(revision_, answer.header().revision());
    }
  }

  // Returns whether every member that responded has a digest for `index_`.
  bool AskForOne() {
    const std::vector<v1::DigestResponse> answers = Ask(index_);
    bool all = true;
    for (std::size_t i = 0; i < answers.size(); ++i) {
      if (!answers[i].has_header()) continue;
      states_[i].finding = answers[i].finding();
      if (answers[i].known()) {
        states_[i].digest = answers[i].digest();
      } else {
        all = false;
      }
    }
    return all;
  }

  void AskForHistory() {
    if (revision_ == std::numeric_limits<std::int64_t>::max()) return;  // No member responded.
    std::vector<absl::StatusOr<pb::HashKVResponse>> answers(states_.size());
    AskAll(client_,
           [&](std::size_t i) { answers[i] = client_.maintenance().HashKv(i, revision_, options_); });
    std::int64_t compacted = -1;
    for (const auto& answer : answers) {
      if (answer.ok()) compacted = std::max(compacted, answer->compact_revision());
    }
    for (std::size_t i = 0; i < answers.size(); ++i) {
      const std::string_view failure = MessageOf(answers[i].status());
      states_[i].learner =
          failure.find(MessageOf(kv::errors::NotSupportedForLearner())) != std::string_view::npos;
      if (!states_[i].learner && states_[i].failure.empty()) states_[i].failure = failure;
      // A member that has not applied the last compaction hashes the same history differently.
      if (answers[i].ok() && answers[i]->compact_revision() == compacted)
        states_[i].hash = answers[i]->hash();
    }
  }

  std::vector<v1::DigestResponse> Ask(std::uint64_t index) {
    std::vector<absl::StatusOr<v1::DigestResponse>> answers(states_.size());
    AskAll(client_, [&](std::size_t i) { answers[i] = client_.maintenance().Digest(i, index, options_); });
    std::vector<v1::DigestResponse> given(answers.size());
    for (std::size_t i = 0; i < answers.size(); ++i) {
      states_[i].endpoint = Printable(client_.endpoints().name(i));
      if (answers[i].ok()) {
        given[i] = *std::move(answers[i]);
      } else {
        states_[i].failure = std::string(MessageOf(answers[i].status()));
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

class CheckCommand final : public Command {
 public:
  const Usage& usage() const override { return kCheckUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("cluster", &cluster_, "use all endpoints from the cluster member list")
        .Add("data-dir", &data_directory_, "check the data directory of a member that does not run")
        .Add("wal-dir", &log_directory_, "as cairnd's: the log's directory; the one in --data-dir if empty");
  }

  int Run(Session& session, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty()) return session.Fail(BadArguments("check takes no arguments"));
    return data_directory_.empty() ? CheckMembers(session) : CheckFiles(session);
  }

 private:
  int CheckMembers(Session& session) const {
    if (absl::Status status = session.PrepareClient(); !status.ok()) return session.Fail(status);
    const absl::StatusOr<std::unique_ptr<kv::client::Client>> client = EndpointClient(session, cluster_);
    if (!client.ok()) return session.Fail(client.status());
    const StateVerdict verdict = JudgeStates(MemberComparison(**client, session.call_options()).Run());
    const ExitCode shown = session.Out(PrintableLines(verdict.text));
    if (verdict.damaged) return kDamaged;
    return verdict.equal ? shown : kError;
  }

  int CheckFiles(Session& session) const {
    const absl::StatusOr<node::DirectoryCheck> check = node::CheckDirectory(data_directory_, log_directory_);
    if (!check.ok()) return session.Fail(check.status());
    std::string text;
    for (const std::string& note : check->notes) text += fmt::format("note: {}\n", Printable(note));
    for (const std::string& damage : check->damage) text += fmt::format("damaged: {}\n", Printable(damage));
    text +=
        fmt::format("{} log segments and {} tables read, {}\n", check->segments, check->tables,
                    check->damage.empty() ? "all whole" : fmt::format("{} damaged", check->damage.size()));
    const ExitCode shown = session.Out(text);
    return check->damage.empty() ? shown : kDamaged;
  }

  bool cluster_ = false;
  std::string data_directory_;
  std::string log_directory_;
};

}  // namespace

std::unique_ptr<Command> NewCheckCommand() { return std::make_unique<CheckCommand>(); }

}  // namespace cairn::ctl
