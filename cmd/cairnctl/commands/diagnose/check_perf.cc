#include <fmt/format.h>

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/stray_arguments.h"
#include "cmd/cairnctl/cli/suggested_command.h"
#include "cmd/cairnctl/commands/diagnose/pacer.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/perf_report.h"
#include "kv/model/text.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::ctl {
namespace {

using Clock = std::chrono::steady_clock;

constexpr Usage kCheckPerfUsage = {
    .path = "check perf",
    .arguments = "",
    .summary = "Checks the performance of the cluster",
    .details =
        "Writes keys of 256 bytes with values of 1 KiB for a minute, then deletes them. Loads: s 150 "
        "writes/s "
        "by 50\n"
        "clients, m 1000 by 200, l 8000 by 500, xl 15000 by 1000. Passes if nine of ten writes are done in "
        "time, none\n"
        "takes more than 0.5 s, and they take about equally long.",
    .examples =
        "cairnctl check perf\n"
        "cairnctl check perf --load l --auto-compact",
};

constexpr std::size_t kKeyBytes = 256;
constexpr std::size_t kValueBytes = 1024;
// Clients beyond this many share connections.
constexpr std::size_t kMaxConnections = 64;
// Cleanup takes longer than a single write.
constexpr std::chrono::milliseconds kCleanupTimeout{30'000};

// Concurrent clients that write at a shared rate during Run().
class Writers {
 public:
  Writers(const PerfLoad& load, std::string prefix, const kv::client::CallOptions& call)
      : load_(load), prefix_(std::move(prefix)), call_(call), value_(kValueBytes, '\0') {}

  PerfResult Run(const std::vector<kv::client::Endpoint>& endpoints, kv::client::ChannelOptions channel,
                 std::chrono::milliseconds time) {
    channel.own_connection = true;
    const auto writers = static_cast<std::size_t>(load_.clients);
    std::vector<std::unique_ptr<kv::client::Client>> clients;
    for (std::size_t i = 0; i < std::min(writers, kMaxConnections); ++i) {
      clients.push_back(std::make_unique<kv::client::Client>(endpoints, channel, i % endpoints.size()));
    }
    const Clock::time_point start = Clock::now();
    Pacer pacer(load_.writes_per_second, start, start + time);
    std::vector<Thread> threads;
    for (std::size_t i = 0; i < writers; ++i) {
      threads.emplace_back("ctl-load", [this, &pacer, &client = *clients[i % clients.size()], i] {
        Write(pacer, client, static_cast<std::uint64_t>(i));
      });
    }
    for (Thread& thread : threads) thread.Stop();
    const absl::MutexLock lock(&mu_);
    result_.total_seconds = std::chrono::duration<double>(Clock::now() - start).count();
    return std::move(result_);
  }

 private:
  void Write(Pacer& pacer, kv::client::Client& client, std::uint64_t seed) {
    std::mt19937_64 random(seed + static_cast<std::uint64_t>(Clock::now().time_since_epoch().count()));
    while (const std::optional<Clock::time_point> slot = pacer.Next(Clock::now())) {
      std::this_thread::sleep_until(*slot);
      pb::PutRequest request;
      std::string key = fmt::format("{:016x}", random());
      key.resize(kKeyBytes, '\0');
      request.set_key(prefix_ + key);
      request.set_value(value_);
      const Clock::time_point sent = Clock::now();
      const absl::Status status = client.kv().Put(request, call_).status();
      const double took = std::chrono::duration<double>(Clock::now() - sent).count();
      const absl::MutexLock lock(&mu_);
      if (status.ok()) {
        result_.seconds.push_back(took);
      } else {
        ++result_.errors[std::string(MessageOf(status))];
      }
    }
  }

  const PerfLoad load_;
  const std::string prefix_;
  const kv::client::CallOptions call_;
  const std::string value_;
  absl::Mutex mu_;
  PerfResult result_ ABSL_GUARDED_BY(mu_);
};

struct CheckPerfFlags {
  std::string load = "s";
  std::string prefix = "/etcdctl-check-perf/";
  std::chrono::milliseconds duration{60'000};
  bool compact = false;
  bool defragment = false;

  void AddTo(FlagSet& flags) {
    flags.Add("load", &load, "the load: s(small), m(medium), l(large), xl(xLarge)", {"s", "m", "l", "xl"})
        .Add("prefix", &prefix, "prefix of the test keys; it must be unused")
        .Add("duration", &duration, "how long to write")
        .Add("auto-compact", &compact, "compact the history afterwards")
        .Add("auto-defrag", &defragment, "defragment the members afterwards");
  }
};

template <typename Request>
Request PrefixRequest(const CheckPerfFlags& flags) {
  Request request;
  const KeySpan span = PrefixSpan(flags.prefix);
  request.set_key(span.key);
  request.set_range_end(span.end);
  return request;
}

absl::Status CheckPrefixIsEmpty(CommandContext& context, const CheckPerfFlags& flags) {
  auto request = PrefixRequest<pb::RangeRequest>(flags);
  request.set_limit(1);
  request.set_keys_only(true);
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse found,
                         context.client().kv().Get(request, context.call_options()));
  if (found.kvs().empty()) return absl::OkStatus();
  const std::string deletion = fmt::format("del --prefix {}{}", flags.prefix.starts_with('-') ? "-- " : "",
                                           kv::ShellWord(flags.prefix));
  return BadInput(fmt::format("prefix {} has keys. Delete with {} first", Quoted(flags.prefix),
                              ConnectionFlagsOf(context.options()).Ctl(deletion)));
}

absl::Status CleanUpPerfKeys(CommandContext& context, const CheckPerfFlags& flags) {
  kv::client::Client& client = context.client();
  kv::client::CallOptions options = context.call_options();
  options.timeout = kCleanupTimeout;
  CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeResponse deleted,
                         client.kv().Delete(PrefixRequest<pb::DeleteRangeRequest>(flags), options));
  const std::int64_t revision = deleted.header().revision();
  if (flags.compact) {
    // Failures to print progress are ignored; only printing the verdict affects the exit code.
    context.Out(fmt::format("Compacting with revision {}\n", revision)).IgnoreError();
    pb::CompactionRequest request;
    request.set_revision(revision);
    request.set_physical(true);
    CAIRN_RETURN_IF_ERROR(client.kv().Compact(request, options).status());
    context.Out(fmt::format("Compacted with revision {}\n", revision)).IgnoreError();
  }
  if (!flags.defragment) return absl::OkStatus();
  for (std::size_t i = 0; i < client.endpoints().size(); ++i) {
    const std::string name = Quoted(client.endpoints().name(i));
    context.Out(fmt::format("Defragmenting {}\n", name)).IgnoreError();
    CAIRN_RETURN_IF_ERROR(client.maintenance().Defragment(i, options).status());
    context.Out(fmt::format("Defragmented {}\n", name)).IgnoreError();
  }
  return absl::OkStatus();
}

absl::Status RunCheckPerf(CommandContext& context, const Arguments& arguments, const CheckPerfFlags& flags) {
  CAIRN_RETURN_IF_ERROR(RejectStrayArguments(context, arguments));
  const std::optional<PerfLoad> load = FindPerfLoad(flags.load);
  if (!load.has_value()) return BadFeature("unknown load option " + flags.load);
  if (flags.prefix.empty()) return BadArguments("--prefix must not be empty: its keys are deleted");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const std::vector<kv::client::Endpoint> endpoints,
                         kv::client::ParseEndpoints(context.options().endpoints, context.tls()));
  CAIRN_RETURN_IF_ERROR(CheckPrefixIsEmpty(context, flags));

  context.Err(fmt::format("writing for {}: {} writes/s by {} clients\n", DurationText(flags.duration),
                          load->writes_per_second, load->clients));
  const PerfResult result = Writers(*load, flags.prefix, context.call_options())
                                .Run(endpoints, context.channel_options(), flags.duration);
  CAIRN_RETURN_IF_ERROR(CleanUpPerfKeys(context, flags));
  const PerfVerdict verdict = EvaluatePerf(*load, result);
  CAIRN_RETURN_IF_ERROR(context.Write(verdict.text));
  return verdict.passed ? absl::OkStatus() : ExitWith(kError);
}

}  // namespace

constexpr CliCommand kCheckPerfCommand = {kCheckPerfUsage, WithFlags<CheckPerfFlags, RunCheckPerf>};

}  // namespace cairn::ctl
