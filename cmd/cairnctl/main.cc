// cairnctl: finds the command among the arguments, parses its flags, runs it.

#include <absl/strings/str_replace.h>
#include <fmt/format.h>
#include <openssl/crypto.h>

#include <atomic>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/etcd_names.h"
#include "cmd/cairnctl/cli/help.h"
#include "cmd/cairnctl/cli/invocation.h"
#include "cmd/cairnctl/contexts/select_cluster.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/config/environment.h"
#include "kv/config/hide_passwords.h"
#include "raft/base/status.h"
#include "raft/transport/grpc/grpc_log.h"

namespace cairn::ctl {
namespace {

// Sends gRPC's log to standard error without immediate repetitions, which every connection attempt causes.
void DeduplicateGrpcLog() {
  raft::RedirectGrpcLog([](std::string_view message) {
    // A hash needs no destructor, and gRPC's threads may log during exit.
    static std::atomic<std::size_t> last = 0;
    // Drops messages about failed TLS connections, because the command's error names the cause.
    for (const char* start : {"Handshake failed with fatal", "SSL_write failed", "error:0A",
                              "TlsChannelSecurityConnector::cancel"}) {
      if (message.starts_with(start)) return;
    }
    const std::size_t hash = std::hash<std::string_view>()(message);
    if (last.exchange(hash) != hash)
      std::fprintf(stderr, "gRPC: %.*s\n", static_cast<int>(message.size()), message.data());
  });
}

int Fail(std::string_view message, std::string_view advice) {
  fmt::print(stderr, "Error: {}\n{}\n", Printable(message), advice);
  return kError;
}

int Print(std::string_view text) { return ExitCodeOf(CommandContext(GlobalOptions()).Out(text)); }

int Help(const std::string& name, CliCommands commands, const Invocation& invocation) {
  std::string text = ProgramHelp(commands);
  if (!invocation.path.empty()) text = GroupHelp(invocation.path, commands);
  if (const CliCommand* const command = FindCommand(commands, invocation.path)) text = CommandHelp(*command);
  return Print(absl::StrReplaceAll(text, {{"\tcairnctl ", "\t" + name + " "}}));
}

int RejectStrayWord(const std::string& word, std::string_view name, std::string_view path) {
  if (word.size() > 1 && word.starts_with('-'))
    return Fail("flag needs an argument: " + word, fmt::format("Run '{} {} --help' for usage.", name, path));
  return Fail(
      fmt::format("unknown command \"{}\" for \"{}\"", word, name),
      fmt::format(
          "Only flags may stand before '{}'. Separate endpoints by commas, and give a switch its value "
          "as in --debug=false.",
          path));
}

int RunCommand(const CliCommand& command, const Invocation& invocation, GlobalOptions& options,
               FlagSet& flags) {
  const std::string_view path = command.usage.path;
  const absl::Status environment = SetFromEnvironment(
      flags, options.has_etcd_name() ? EtcdEnvironment(options.program, path, kv::Getenv) : kv::Getenv);
  if (!environment.ok()) return Fail(MessageOf(environment), "It comes from an environment variable.");
  const BoundCommand run = command.bind(flags);
  const absl::StatusOr<FlagSet::Parsed> parsed = flags.Parse(invocation.rest);
  if (!parsed.ok()) {
    return Fail(MessageOf(parsed.status()),
                SuggestFlag(flags, flags.unknown()) +
                    fmt::format("Run '{} {} --help' for usage.", kv::ClientName(options.program), path));
  }
  if (invocation.stray) return RejectStrayWord(*invocation.stray, kv::ClientName(options.program), path);
  if (options.has_etcd_name()) flags.JoinRepeated("endpoints");
  CommandContext context(options, flags, [&](CommandContext& caller) -> absl::StatusOr<GlobalOptions> {
    CAIRN_RETURN_IF_ERROR(SelectCluster(caller, path, options, flags));
    return options;
  });
  if (const absl::Status status = CheckTlsPaths(flags); !status.ok())
    return ExitCodeOf(context.Report(status));
  DeduplicateGrpcLog();
  return ExitCodeOf(context.Report(run(context, parsed->arguments)));
}

int Run(kv::ProgramName program, const std::vector<std::string>& arguments) {
  if (program == kv::ProgramName::kEtcdctl && kv::Getenv("ETCDCTL_API") == "2")
    return Fail("cairn does not support etcd's v2 API", "Unset ETCDCTL_API, or set it to 3.");
  const std::string name(kv::ClientName(program));
  const CliCommands commands = AllCommands(program);
  GlobalOptions options;
  options.program = program;
  BoltFlags bolt;
  FlagSet flags;
  options.AddTo(flags);
  if (program == kv::ProgramName::kEtcdutl) bolt.AddTo(flags);
  const Invocation invocation = SplitInvocation(commands, flags, options.has_etcd_name(), arguments);
  if (invocation.help) return Help(name, commands, invocation);
  if (invocation.version) return Print(VersionText());
  const std::string asked = invocation.PathWith(invocation.unknown.value_or(""));
  // etcdctl lists its global flags with this command. They are part of the help here.
  if (program == kv::ProgramName::kEtcdctl && asked == "options") return Help(name, commands, invocation);
  if (options.has_etcd_name() && !WhyUnsupported(asked).empty())
    return Fail(fmt::format("cairn does not support '{} {}'", name, asked), WhyUnsupported(asked));
  if (const CliCommand* const command = FindCommand(commands, invocation.path))
    return RunCommand(*command, invocation, options, flags);
  if (!invocation.unknown.has_value()) return Help(name, commands, invocation);
  return Fail(fmt::format("unknown command \"{}\" for \"{}{}{}\"", *invocation.unknown, name,
                          invocation.path.empty() ? "" : " ", invocation.path),
              SuggestCommand(commands, invocation) + fmt::format("Run '{} --help' for usage.", name));
}

}  // namespace
}  // namespace cairn::ctl

int main(int argc, char** argv) {
  cairn::kv::HidePasswords(argc, argv);
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);  // gRPC's threads may still use OpenSSL during exit.
  return cairn::ctl::Run(cairn::kv::ProgramNameOf(argv[0]), {argv + 1, argv + argc});
}
