#include "cmd/cairn-bench/load_flags.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <map>
#include <utility>

#include "cmd/cairn-bench/subcommands.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

// Duration flags, in fractional seconds.
struct Seconds {
  double duration = 10;
  double warm_up = 1;
  double timeout = 10;
};

std::chrono::milliseconds Milliseconds(double seconds) {
  return std::chrono::milliseconds(static_cast<std::int64_t>(seconds * 1000));
}

void AddCommonFlags(CLI::App& app, LoadOptions& options, Seconds& seconds) {
  static const std::map<std::string, EndpointFilter> kTargets = {{"all", EndpointFilter::kAll},
                                                                 {"leader", EndpointFilter::kLeader},
                                                                 {"follower", EndpointFilter::kFollower}};
  app.add_option("--target", options.target, "which nodes get the requests: all, leader, follower")
      ->transform(CLI::CheckedTransformer(kTargets, CLI::ignore_case))
      ->option_text("NAME");
  app.add_option("--clients", options.clients, "requests in flight at any time; with --rate, at most")
      ->check(CLI::Range(1, 100000))
      ->capture_default_str();
  app.add_option("--rate", options.rate,
                 "requests to start in a second, whatever the server does (default: a client starts its next "
                 "one when its last one has a response)")
      ->check(CLI::PositiveNumber);
  app.add_option("--channels", options.channels, "connections (default: a sixteenth of the clients, 1 to 16)")
      ->check(CLI::Range(1, 10000));
  app.add_option("--threads", options.threads, "threads (default: one per two cores)")
      ->check(CLI::Range(1, 64));
  CLI::Option* total =
      app.add_option("--total", options.total, "how many requests to measure")->check(CLI::PositiveNumber);
  app.add_option("--duration", seconds.duration, "or for how many seconds")
      ->check(CLI::PositiveNumber)
      ->excludes(total)
      ->capture_default_str();
  app.add_option("--warm-up", seconds.warm_up, "seconds before measuring begins")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  app.add_option("--timeout", seconds.timeout, "seconds that a request may take")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option(
         "--pid", options.servers,
         "processes whose CPU and memory are measured, separated by commas (default: those that listen "
         "at the endpoints on this machine)")
      ->delimiter(',')
      ->check(CLI::PositiveNumber);
  app.add_option("--seed", options.seed, "random seed")->capture_default_str();
}

void AddKeyFlags(CLI::App& app, LoadOptions& options) {
  static const std::map<std::string, KeyOrder> kOrders = {
      {"uniform", KeyOrder::kUniform}, {"zipf", KeyOrder::kZipf}, {"sequential", KeyOrder::kSequential}};
  app.add_option("--keys", options.keys,
                 "how keys are chosen: uniform, zipf (some are popular), sequential (in order)")
      ->transform(CLI::CheckedTransformer(kOrders, CLI::ignore_case))
      ->option_text("NAME");
  app.add_option("--zipf-exponent", options.zipf_exponent,
                 "the k-th most popular key in proportion to 1/k^this")
      ->check(CLI::Range(0.01, 10.0))
      ->capture_default_str();
  app.add_option("--key-space", options.key_space, "how many different keys")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option("--key-size", options.key_size, "bytes of a key")
      ->check(CLI::Range(1, 65536))
      ->capture_default_str();
}

void AddKubernetesFlags(CLI::App& app, LoadOptions& options) {
  options = WithKubernetesDefaults(options);
  app.add_option("--key-space", options.key_space,
                 "how many objects; those that are missing are created first")
      ->check(CLI::Range(1, 10'000'000))
      ->capture_default_str();
  app.add_option_function<int>(
         "--nodes",
         [&app, &options](int nodes) {
           const LoadOptions given = std::exchange(options, WithNodeLeases(options, nodes));
           if (given.rate) options.rate = given.rate;
           if (app.count("--clients") > 0) options.clients = given.clients;
         },
         "instead of the mix, renew the Leases of this many nodes: each every 10 s, or at --rate")
      ->check(CLI::Range(1, 10'000'000))
      ->excludes("--key-space");
  app.add_option_function<int>(
         "--lease-ttl", [&options](int ttl) { options.lease_ttl = std::chrono::seconds(ttl); },
         "seconds until events expire (default: 10)")
      ->check(CLI::Range(2, 86'400));
  app.add_option_function<double>(
         "--compact-every", [&options](double seconds) { options.compact_every = Milliseconds(seconds); },
         "seconds between compactions, which discard the history of all keys in the cluster (default: none)")
      ->check(CLI::Range(0.01, 86'400.0));
}

void AddOperationFlags(std::string_view operation, CLI::App& app, LoadOptions& options) {
  const auto is_one_of = [operation](std::initializer_list<std::string_view> names) {
    return std::ranges::contains(names, operation);
  };
  if (is_one_of({"put", "get", "range", "txn", "mixed"})) AddKeyFlags(app, options);
  if (is_one_of({"kubernetes"})) AddKubernetesFlags(app, options);
  if (is_one_of({"put", "txn", "mixed", "watch"})) {
    app.add_option("--value-size", options.value_size, "bytes of a value")
        ->check(CLI::Range(0, 1 << 20))
        ->capture_default_str();
  }
  if (is_one_of({"get", "range", "mixed"})) {
    app.add_flag("--serializable", options.serializable,
                 "serializable reads: from local state, without a quorum");
  }
  if (is_one_of({"range"})) {
    app.add_option("--range-size", options.range_size, "keys of each range")
        ->check(CLI::Range(1, 1'000'000))
        ->capture_default_str();
  }
  if (is_one_of({"mixed"})) {
    app.add_option("--read-ratio", options.read_ratio, "the fraction of requests that are reads, from 0 to 1")
        ->check(CLI::Range(0.0, 1.0))
        ->capture_default_str();
  }
  if (is_one_of({"put"})) {
    CLI::Option* session =
        app.add_flag("--session", options.session, "in a session, which makes retries idempotent");
    CLI::Option* watchers = app.add_option("--watchers", options.watchers,
                                           "number of watchers of all keys, with one stream per channel; "
                                           "measures event latency from the start of the put")
                                ->check(CLI::Range(1, 1'000'000));
    app.add_option("--pipeline", options.pipeline,
                   "send this many puts in each message of a session's stream, and wait for all of them")
        ->check(CLI::Range(1, 4096))
        ->excludes(session, watchers);
  }
  if (is_one_of({"put", "get", "kubernetes"})) {
    app.add_flag(
        "--lean", options.lean,
        "send without the gRPC library, which leaves the CPU to servers on this machine; does not reconnect");
  }
  if (is_one_of({"txn"})) app.add_flag("--compare", options.compare, "with a comparison, which always holds");
}

void AddTlsFlags(CLI::App& app, kv::client::TlsOptions& tls) {
  app.add_option("--cacert", tls.ca_file, "PEM file of the CAs to verify servers with")
      ->check(CLI::ExistingFile);
  app.add_option("--cert", tls.cert_file, "PEM file of the client certificate")->check(CLI::ExistingFile);
  app.add_option("--key", tls.key_file, "PEM file of the client certificate's private key")
      ->check(CLI::ExistingFile);
}

absl::StatusOr<std::vector<kv::client::Endpoint>> EndpointsFromFlags(std::string_view list,
                                                                     const kv::client::TlsOptions& tls) {
  if (tls == kv::client::TlsOptions()) return kv::client::ParseEndpoints(list);
  CAIRN_ASSIGN_OR_RETURN(const kv::client::TlsCredentials credentials, kv::client::LoadTls(tls));
  return kv::client::ParseEndpoints(list, credentials);
}

absl::Status SplitUser(LoadOptions& options) {
  if (options.user.empty() || !options.password.empty()) return absl::OkStatus();
  const std::size_t colon = options.user.find(':');
  if (colon == 0 || colon == std::string::npos)
    return absl::InvalidArgumentError("--user takes name:password, or a name with --password");
  options.password = options.user.substr(colon + 1);
  options.user.resize(colon);
  return absl::OkStatus();
}

}  // namespace

LoadCommand ParseLoad(const OperationKind& kind, int argc, char** argv) {
  LoadCommand command;
  LoadOptions& options = command.options;
  options.operation = kind.name;
  Seconds seconds;
  std::string endpoints = "127.0.0.1:2379";
  kv::client::TlsOptions tls;

  CLI::App app(fmt::format("Measures how fast a cluster can {}.", kind.summary),
               fmt::format("cairn-bench {}", kind.name));
  app.add_option("--endpoints", endpoints, "client endpoints, separated by commas")->capture_default_str();
  AddTlsFlags(app, tls);
  app.add_option("--user", options.user, "name[:password] to log in with");
  app.add_option("--password", options.password, "password to log in with; --user is then only the name")
      ->envname("CAIRN_BENCH_PASSWORD");
  AddCommonFlags(app, options, seconds);
  AddOperationFlags(kind.name, app, options);
  app.add_option_function<int>(
         "--max-p99", [&command](int millis) { command.max_p99 = std::chrono::milliseconds(millis); },
         "milliseconds; repeats the load to find the highest rate, up to --rate, with a p99 below this")
      ->check(CLI::Range(1, 3'600'000));
  app.add_flag("--json", command.json, "print the result as one line of JSON");
  app.add_option("--html", command.html, "write a page with the result to this file, too");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    command.exit_code = app.exit(error) == 0 ? kOk : kUsage;
    return command;
  }
  options.duration = Milliseconds(seconds.duration);
  options.warm_up = Milliseconds(seconds.warm_up);
  options.timeout = Milliseconds(seconds.timeout);
  absl::StatusOr<std::vector<kv::client::Endpoint>> parsed = EndpointsFromFlags(endpoints, tls);
  absl::Status status = parsed.status();
  if (parsed.ok()) {
    options.endpoints = *std::move(parsed);
    status = ResolveOptions(options).status();
  }
  if (status.ok()) status = SplitUser(options);
  if (status.ok() && command.max_p99 && !options.rate)
    status = absl::InvalidArgumentError("--max-p99 needs --rate, the highest rate to try");
  if (!status.ok()) {
    fmt::print(stderr, "Error: {}\n", MessageOf(status));
    command.exit_code = kUsage;
  }
  return command;
}

}  // namespace cairn::bench
