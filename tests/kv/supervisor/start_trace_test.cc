// Runs traces/*.trace, one for each row of the manual's table "What a start does". CAIRN_REWRITE_TRACES=1
// writes what was seen into the files, to be reviewed like code. The commands are those of RunCommand().

#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "kv/supervisor/joiner.h"
#include "raft/base/files.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "tests/kv/supervisor/supervisors.h"
#include "tests/raft/core/trace_file.h"
#include "tests/source_root.h"

namespace cairn::kv::supervisor {
namespace {

std::set<std::string> StartTraceFiles() {
  std::set<std::string> paths;
  for (const auto& file : std::filesystem::directory_iterator(SourceRoot() + "/tests/kv/supervisor/traces"))
    paths.insert(file.path().string());
  return paths;
}

std::string TextOfFile(const std::string& path) { return files::ReadHead(path, 1 << 20).bytes; }

// A host has a name, a disk and at most one process, which listens at http://NAME unless it is given a `url`.
class StartTrace : public Supervisors, public testing::WithParamInterface<std::string> {
 protected:
  std::string RunCommand(const std::string& line) {
    words_ = absl::StrSplit(line, ' ');
    const std::string& command = words_[0];
    if (command == "pass") return PassAndReport(std::stoi(words_.at(1)));
    if (command == "doctor") return Doctor();
    if (command == "cluster") {
      Found();
    } else if (command == "start") {
      StartMember(words_.at(1));
    } else if (command == "wait") {
      StartWaiting(words_.at(1));
    } else if (command == "stop") {
      Stop(hosts_.at(words_.at(1)));
    } else if (command == "copy") {
      const Host& from = hosts_.at(words_.at(1));
      Host& to = hosts_[words_.at(2)];
      to = {.member = from.member, .disk = from.process != nullptr ? from.process->disk() : from.disk};
    } else if (command == "write") {
      Append();
    } else if (command == "elect") {
      leader_ = IndexOf(1);
    } else if (command == "cut") {
      cut_.emplace(IndexOf(1), IndexOf(2));
    } else if (command == "resolve") {  // For the first host, the name of the second leads to the third.
      all_[IndexOf(1)].hosts[UrlOf(words_.at(2))] = &all_[IndexOf(3)];
    } else if (command == "update" || command == "remove" || command == "replace") {
      ChangeMember(command);
    } else {
      ADD_FAILURE() << "no command " << command;
    }
    return "";
  }

  absl::StatusOr<v1::PeerReport> CallWaiting(const std::string& url, const v1::PeerReport& request) override {
    for (auto& [name, host] : hosts_) {
      if (!host.joiner || host.joiner->own().peer_urls(0) != url) continue;
      host.joiner->OnCall(request.probe());
      v1::PeerReport response;
      *response.mutable_probe() = host.joiner->own();
      return response;
    }
    return absl::UnavailableError("no response");
  }

 private:
  struct Host {
    std::uint64_t member = 0;
    Disk disk = {};
    Process* process = nullptr;
    std::optional<Joiner> joiner = {};
    Timing::Duration waited = {};
    std::string shown = {};
  };

  static std::string UrlOf(const std::string& name) { return "http://" + name; }
  [[nodiscard]] bool Has(const std::string& word) const { return std::ranges::count(words_, word) > 0; }
  [[nodiscard]] std::string Value(const std::string& key, const std::string& otherwise) const {
    for (const std::string& word : words_) {
      if (word.starts_with(key + "=")) return word.substr(key.size() + 1);
    }
    return otherwise;
  }
  [[nodiscard]] std::size_t IndexOf(std::size_t word) const {
    return hosts_.at(words_.at(word)).process->options.run.value() - 1;
  }

  // Three members, of which n1 leads. With `new`, none of them has ever run.
  void Found() {
    self_managed_ = Has("self-managed");
    Members members = *members_;
    members.declared_size = self_managed_ ? 3 : 0;
    for (MemberInfo& member : members.members) {
      hosts_[member.name] = {
          .member = member.id.value(),
          .disk = {.cluster = raft::ClusterId{1}, .last = raft::Index{100}, .lineage = {}}};
      if (Has("new")) member.incarnation.reset();
    }
    members_ = std::make_shared<const Members>(std::move(members));
    for (auto& [name, host] : hosts_) {
      StartMember(name);
      if (Has("new")) Stop(host);
    }
    PassAndReport(2);
  }

  void StartMember(const std::string& name) {
    Host& host = hosts_.at(name);
    Options options = OptionsOf(host.member);
    options.name = Value("name", options.name);
    options.peer_urls = {UrlOf(Value("url", name))};
    options.token_checksum = std::stoul(Value("token", "1"));
    options.self_managed = self_managed_;
    options.founders = {{"http://n1"}, {"http://n2"}, {"http://n3"}};
    if (Has("empty")) {
      host.disk = {};
      options.incarnation = raft::Incarnation{100 + all_.size()};
    }
    host.disk.cluster = raft::ClusterId{std::stoul(Value("cluster", "1"))};
    host.process = &Start(host.member, options, host.disk);
    host.process->is_hidden = Has("unreachable");
    host.process->dials = !Has("slow-to-dial");
    names_[host.process] = name;
  }

  void StartWaiting(const std::string& name) {
    Joiner::Options options{.own = {}, .own_clusters = {raft::ClusterId{std::stoul(Value("cluster", "1"))}}};
    options.own.set_state(Has("with-files") ? v1::MemberProbe::FORMER : v1::MemberProbe::EMPTY);
    options.own.set_name(Value("name", name));
    options.own.add_peer_urls(UrlOf(name));
    options.own.set_secret_fingerprint(Has("secret") ? 7 : 0);
    if (!Has("existing") && !Has("late")) options.own.set_cluster(options.own_clusters.begin()->value());
    if (Has("late")) options.missed_deadline = "2026-03-01T18:00:00Z";
    if (Has("restore-without-deadline"))
      options.may_found =
          absl::InvalidArgumentError("no member has data, and --restore-from needs --found-before");
    if (!Has("lists-only-itself")) options.listed = {"http://n1", "http://n2", "http://n3"};
    options.listed.erase(UrlOf(name));
    Host& host = hosts_[name];
    host.joiner.emplace(std::move(options));
    host.waited = {};
    host.shown.clear();
  }

  // After `power-off`, calls to the host hang, and its peers keep their streams.
  void Stop(Host& host) const {
    host.joiner.reset();
    host.shown.clear();
    if (host.process == nullptr) return;
    host.disk = host.process->disk();
    host.process->runs = false;
    host.process->streams_last = Has("power-off");
    host.process->is_paused = Has("power-off") || Has("silent");
    host.process = nullptr;
  }

  // `update` and `replace` take the new host. With `by-itself`, no operator has made the change.
  void ChangeMember(const std::string& command) {
    Members members = *members_;
    const auto member = std::ranges::find(members.members, words_.at(1), &MemberInfo::name);
    if (command != "update") {
      members.removed.push_back(member->id);
      std::erase(members.config.voters, member->id);
      if (!Has("by-itself")) members.retired.push_back(*member);
    }
    if (command == "replace") member->id = members.config.voters.emplace_back(member->id.value() + 10);
    if (command == "remove") {
      members.members.erase(member);
    } else {
      member->peer_urls = {UrlOf(words_.at(2))};
    }
    std::ranges::sort(members.config.voters);
    std::ranges::sort(members.removed);
    std::ranges::sort(members.members, {}, &MemberInfo::id);
    members_ = std::make_shared<const Members>(std::move(members));
  }

  std::string Decide(Host& host) {
    v1::PeerReport request;
    *request.mutable_probe() = host.joiner->own();
    ProbeRound round;
    for (const std::string& url : host.joiner->urls()) {
      absl::StatusOr<v1::PeerReport> response = CallWaiting(url, request);
      for (Process& each : all_) {
        if (each.runs && each.options.peer_urls.front() == url)
          response = each.supervisor.Respond(each.facts, request);
      }
      round[url] = response.ok() ? absl::StatusOr<v1::MemberProbe>(response->probe()) : response.status();
    }
    const absl::StatusOr<Joiner::Plan> plan = host.joiner->Decide(round, host.waited += Timing::kTick, {});
    if (!plan.ok())
      return fmt::format("{}: {}", absl::IsPermissionDenied(plan.status()) ? "exits" : "waits",
                         MessageOf(plan.status()));
    if (plan->leader_urls.empty()) return "founds: " + plan->evidence;
    const v1::MemberProbe& own = request.probe();
    const auto enrollment = all_[leader_].supervisor.PlanEnrollment(
        all_[leader_].facts,
        {.member = {.id = raft::NodeId{99},
                    .name = own.name(),
                    .peer_urls = {own.peer_urls(0)},
                    .incarnation = raft::Incarnation{99}},
         .removed_member = raft::NodeId{own.state() == v1::MemberProbe::FORMER ? host.member : 0}});
    if (!enrollment.ok()) return fmt::format("waits: {}", MessageOf(enrollment.status()));
    host.joiner.reset();
    return "joins: " + enrollment->evidence;
  }

  [[nodiscard]] std::string StateOfProcess(const Process& process) const {
    const State& state = process.supervisor.state();
    if (const auto* const stopped = std::get_if<Stopped>(&state)) return "stopped: " + stopped->evidence;
    std::set<std::string> peers;
    for (const Process* peer : process.connected)
      peers.insert(names_.at(peer) + (peer->runs ? "" : " (dead)"));
    const Rejected* const rejected = std::get_if<Rejected>(&state);
    raft::VoteRequest own;
    own.last_log.index = process.last;
    return fmt::format("{} [{}]{}",
                       rejected != nullptr                      ? "rejected"
                       : std::holds_alternative<Serving>(state) ? "serving"
                                                                : "starting",
                       JoinText(peers, ", "), process.lineage.MayElect(own) ? "" : ", cannot lead") +
           (rejected != nullptr ? ": " + rejected->evidence : "");
  }

  // Shows each change of a state, with the peers that the process has a stream with, and each warning.
  std::string PassAndReport(int seconds) {
    std::string report;
    for (int tick = 1; tick <= 4 * seconds; ++tick) {
      Tick();
      for (auto& [name, host] : hosts_) {
        if (!host.joiner && host.process == nullptr) continue;
        const auto show = [&, &name = name](const std::string& text) {
          report += fmt::format("{:.2f} {} {}\n", tick / 4.0, name, text.substr(0, text.find(". ")));
        };
        const std::string state = host.joiner ? Decide(host) : StateOfProcess(*host.process);
        if (std::exchange(host.shown, state) != state) show(state);
        if (host.process == nullptr) continue;
        for (const SupervisorEvent& event : std::exchange(host.process->events, {})) {
          if (event.is_warning) show("warns: " + event.text);
        }
      }
    }
    return report;
  }

  std::string Doctor() {
    std::set<std::string> findings;
    for (const auto& [name, host] : hosts_) {
      if (host.process == nullptr) continue;
      const cairn::v1::MemberDetails details = Describe(*host.process);
      for (const auto& stranger : details.strangers()) findings.insert("a stranger at " + stranger.url());
      if (!details.address_problem().empty()) findings.insert(details.address_problem());
    }
    return fmt::format("findings: [{}]\n", JoinText(findings, "; "));
  }

  std::vector<std::string> words_;  // Of the current command.
  std::map<std::string, Host> hosts_;
  std::map<const Process*, std::string> names_;
  bool self_managed_ = false;
};

TEST_P(StartTrace, MatchesExpectedOutput) {
  raft::CheckTrace(GetParam(), [this](const std::string& line) { return RunCommand(line); });
}

INSTANTIATE_TEST_SUITE_P(Rows, StartTrace, testing::ValuesIn(StartTraceFiles()),
                         [](const auto& each) { return std::filesystem::path(each.param).stem().string(); });

TEST(StartTraces, CoverEachRowOfTheManualsTable) {
  const std::string page = TextOfFile(SourceRoot() + "/docs/operating/crashes.md");
  std::set<int> rows;
  for (int row = 1; page.find(fmt::format("\n| {} |", row)) != std::string::npos; ++row) rows.insert(row);
  std::set<int> traced;
  for (const std::string& path : StartTraceFiles())
    traced.insert(std::stoi(std::filesystem::path(path).stem().string()));
  EXPECT_EQ(traced, rows);
  EXPECT_LE(rows.size(), 12u);
}

}  // namespace
}  // namespace cairn::kv::supervisor
