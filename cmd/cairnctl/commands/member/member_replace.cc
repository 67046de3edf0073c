#include <absl/synchronization/mutex.h>
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <thread>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/cli/suggested_command.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"
#include "cmd/cairnctl/commands/member/new_member.h"
#include "cmd/cairnctl/commands/member/replace_planner.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr Usage kMemberReplaceUsage = {
    .path = "member replace",
    .arguments = "<memberID or name> <new peer URL>",
    .summary = "Puts a new member in the place of an old one",
    .details =
        "Adds the new member as a learner, shows how to start it, waits until it has the data, and swaps\n"
        "the two in one change: the number of voters never drops. The old one may be dead, lead, or\n"
        "have lost its disk; in that case the new one may have its URL. Stop it at any time: called again\n"
        "with the same arguments it resumes.",
    .examples =
        "cairnctl member replace n3 http://n4.example:2380\n"
        "cairnctl member replace 8e9e05c52164694d http://n3.example:2380 --timeout 2h   its disk was lost",
};

// Each awaited step takes seconds at least.
constexpr milliseconds kReplacePollInterval{500};
constexpr milliseconds kReplaceProgressInterval{2000};
// For auxiliary calls to members that may be down.
constexpr milliseconds kMemberProbeTimeout{1000};

// Executes the steps that ReplacePlanner chooses, and prints progress.
class Replacer {
 public:
  // `name` is the new member's; if it is empty, the old member's name is reused.
  Replacer(CommandContext& context, const std::string& old_member, std::string url, std::string name)
      : context_(context),
        planner_(old_member, url, ConnectionFlagsOf(context.options())),
        old_member_(old_member),
        url_(std::move(url)),
        name_(std::move(name)) {}

  // Runs until the replacement is complete or `timeout` passes. Returns the output.
  absl::StatusOr<std::string> Run(milliseconds timeout) {
    const steady_clock::time_point deadline = steady_clock::now() + timeout;
    while (true) {
      const absl::StatusOr<Next> next = Advance();
      if (!next.ok()) {
        // If the cluster has never responded, the endpoints are probably wrong.
        if (!reached_ || !ReplacePlanner::IsRetryable(next.status())) return next.status();
        PrintIfChanged(last_error_, fmt::format("not yet: {}", MessageOf(next.status())));
      } else if (*next == Next::kNever) {
        return output_;
      }
      if (steady_clock::now() >= deadline) {
        return absl::DeadlineExceededError(fmt::format(
            "not done within {}: the same command resumes the replacement", DurationText(timeout)));
      }
      if (!next.ok() || *next == Next::kLater) std::this_thread::sleep_for(kReplacePollInterval);
    }
  }

 private:
  enum class Next { kNow, kLater, kNever };  // When to poll again.

  absl::StatusOr<Next> Advance() {
    kv::client::Cluster& cluster = context_.client().cluster();
    CAIRN_ASSIGN_OR_RETURN(const pb::MemberListResponse members, cluster.MemberList(context_.call_options()));
    reached_ = true;
    CAIRN_ASSIGN_OR_RETURN(const ReplacePlan plan, planner_.Next(members, [this](const pb::Member& member) {
      return IsHealthy(member);
    }));
    // A missing name must be found before the membership changes.
    if (plan.step == ReplaceStep::kFreeUrl || plan.step == ReplaceStep::kAddLearner)
      CAIRN_RETURN_IF_ERROR(NameFor(plan).status());
    switch (plan.step) {
      case ReplaceStep::kFreeUrl:
        PrintIfChanged(step_, fmt::format("{} gives up its URL {}", NameAndId(plan.old_member), url_));
        CAIRN_RETURN_IF_ERROR(cluster
                                  .MemberUpdate(plan.old_member.id(),
                                                {ReplacePlanner::PlaceholderUrl(plan.old_member)},
                                                context_.call_options())
                                  .status());
        return Next::kNow;
      case ReplaceStep::kAddLearner:
        PrintIfChanged(step_, fmt::format("adding a learner at {} for {}", url_, NameAndId(plan.old_member)));
        CAIRN_RETURN_IF_ERROR(
            cluster.MemberAdd({url_}, kv::client::MemberKind::kLearner, context_.call_options()).status());
        return Next::kNow;
      case ReplaceStep::kAwaitStart:
        return PrintStartCommand(plan, members);
      case ReplaceStep::kSwap:
        return Swap(plan);
      case ReplaceStep::kDone:
        break;
    }
    v1::ReplaceResponse response;
    *response.mutable_header() = members.header();
    *response.mutable_members() = members.members();
    output_ = context_.printer().MemberChange(
        fmt::format("Nothing is left to do: {} at {} votes, and there is no other member {}",
                    NameAndId(plan.new_member), url_, old_member_),
        response);
    return Next::kNever;
  }

  absl::StatusOr<std::string> NameFor(const ReplacePlan& plan) const {
    const std::string& name = name_.empty() ? plan.old_member.name() : name_;
    if (IsPlainName(name)) return name;
    if (name.empty())
      return BadArguments(
          "the old member has never started, and has no name: give the new one's with --name");
    return BadArguments(fmt::format(
        "{} is no name for the new member: give it one of letters and digits with --name", Quoted(name)));
  }

  absl::StatusOr<Next> PrintStartCommand(const ReplacePlan& plan, const pb::MemberListResponse& members) {
    CAIRN_ASSIGN_OR_RETURN(const std::string name, NameFor(plan));
    const pb::Member& old_member = plan.old_member;
    const std::string old_client_url = old_member.clienturls().empty() ? "" : old_member.clienturls(0);
    const bool secure = url_.starts_with("https://") || old_client_url.starts_with("https://");
    PrintIfChanged(
        progress_,
        fmt::format(
            "{} waits for its first start. Start it with an empty data directory (--data-dir){}:\n\n  {}\n\n"
            "This command may be stopped meanwhile, and called again.",
            NameAndId(plan.new_member), secure ? " and TLS flags like those of the other members" : "",
            StartCommandOf({.id = plan.new_member.id(), .name = name, .peer_urls = url_}, members.members(),
                           old_client_url)));
    return Next::kLater;
  }

  absl::StatusOr<Next> Swap(const ReplacePlan& plan) {
    const absl::StatusOr<v1::ReplaceResponse> response = context_.client().cluster().MemberReplace(
        plan.old_member.id(), plan.new_member.id(), context_.call_options());
    if (response.ok()) {
      output_ = context_.printer().MemberChange(
          MemberMessage(plan.old_member.id(), fmt::format("replaced by {:x} in", plan.new_member.id()),
                        response->header()),
          *response);
      return Next::kNever;
    }
    if (absl::IsUnimplemented(response.status())) {
      const kv::diagnosis::ConnectionFlags flags = ConnectionFlagsOf(context_.options());
      return absl::UnimplementedError(fmt::format(
          "these servers cannot swap two members in one change. The new one is there and started: call "
          "`{}`, then `{}`",
          flags.Ctl(fmt::format("member remove {:x}", plan.old_member.id())),
          flags.Ctl(fmt::format("member promote {:x}", plan.new_member.id()))));
    }
    if (!IsBehind(response.status())) return response.status();
    PrintProgress(plan.new_member);
    return Next::kLater;
  }

  void PrintProgress(const pb::Member& learner) {
    if (steady_clock::now() - last_progress_ < kReplaceProgressInterval) return;
    last_progress_ = steady_clock::now();
    std::uint64_t has = 0;
    if (const std::unique_ptr<kv::client::Client> client = ClientOf(learner); client != nullptr) {
      has = AppliedBy(*client);
    }
    PrintIfChanged(progress_, fmt::format("{} gets the data: {} of {} entries", NameAndId(learner), has,
                                          AppliedBy(context_.client())));
  }

  // The highest applied index among the client's endpoints; 0 if none responds.
  std::uint64_t AppliedBy(kv::client::Client& client) const {
    absl::Mutex mu;
    std::uint64_t most = 0;
    ForEachEndpoint(client, [&](std::size_t endpoint) {
      const absl::StatusOr<pb::StatusResponse> status = client.maintenance().Status(endpoint, ShortCall());
      const absl::MutexLock lock(&mu);
      if (status.ok()) most = std::max(most, status->raftappliedindex());
    });
    return most;
  }

  bool IsHealthy(const pb::Member& member) const {
    const std::unique_ptr<kv::client::Client> client = ClientOf(member);
    if (client == nullptr) return false;
    std::atomic<bool> healthy = false;
    ForEachEndpoint(*client, [&](std::size_t endpoint) {
      if (client->maintenance().Health(endpoint, ShortCall()).ok()) healthy = true;
    });
    return healthy;
  }

  // Returns null if the member has published no client URL.
  std::unique_ptr<kv::client::Client> ClientOf(const pb::Member& member) const {
    pb::MemberListResponse alone;
    *alone.add_members() = member;
    absl::StatusOr<std::vector<kv::client::Endpoint>> endpoints =
        kv::client::ClientEndpoints(alone, context_.tls());
    if (!endpoints.ok() || endpoints->empty()) return nullptr;
    return std::make_unique<kv::client::Client>(*std::move(endpoints), context_.channel_options());
  }

  kv::client::CallOptions ShortCall() const {
    kv::client::CallOptions options = context_.call_options();
    options.timeout = std::min(options.timeout, kMemberProbeTimeout);
    options.dial_timeout = std::min(options.dial_timeout, kMemberProbeTimeout);
    return options;
  }

  // Prints to standard error, because standard output is reserved for the final response.
  void PrintIfChanged(std::string& last, std::string text) {
    if (text == last) return;
    last = std::move(text);
    context_.Err(last + "\n");
  }

  CommandContext& context_;
  const ReplacePlanner planner_;
  const std::string old_member_;
  const std::string url_;
  const std::string name_;
  bool reached_ = false;  // The cluster has responded at least once.
  std::string step_;      // These three hold the last message of each kind.
  std::string last_error_;
  std::string progress_;
  steady_clock::time_point last_progress_;
  std::string output_;  // Set by the final step.
};

struct MemberReplaceFlags {
  std::string name;
  milliseconds timeout{std::chrono::minutes(10)};

  void AddTo(FlagSet& flags) {
    flags.Add("name", &name, "name of the new member; empty: the old member's")
        .Add("timeout", &timeout, "how long to wait for the new member to start and to get the data");
  }
};

absl::Status RunMemberReplace(CommandContext& context, const Arguments& arguments,
                              const MemberReplaceFlags& flags) {
  if (arguments.size() != 2) {
    return BadArguments("member replace needs the old member and the peer URL of the new one");
  }
  const std::string& url = arguments[1];
  CAIRN_RETURN_IF_ERROR(CheckPeerUrls({url}));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const std::string end,
                         Replacer(context, arguments[0], url, flags.name).Run(flags.timeout));
  return context.Write(end);
}

}  // namespace

constexpr CliCommand kMemberReplaceCommand = {kMemberReplaceUsage,
                                              WithFlags<MemberReplaceFlags, RunMemberReplace>};

}  // namespace cairn::ctl
