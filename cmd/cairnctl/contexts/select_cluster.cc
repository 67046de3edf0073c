#include "cmd/cairnctl/contexts/select_cluster.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>
#include <vector>

#include "cmd/cairnctl/contexts/context_file.h"
#include "cmd/cairnctl/launcher/launcher_command.h"
#include "cmd/cairnctl/launcher/supervisor.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/config/environment.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

bool NamesCluster(const FlagSet& flags) { return flags.IsSet("endpoints") || flags.IsSet("discovery-srv"); }

std::set<std::string> AddressesIn(const std::string& endpoints) {
  std::set<std::string> addresses;
  for (const absl::string_view endpoint : absl::StrSplit(endpoints, ',')) {
    const std::size_t scheme = endpoint.find("://");
    addresses.emplace(scheme == absl::string_view::npos ? endpoint : endpoint.substr(scheme + 3));
  }
  return addresses;
}

// A relative path starts at the file's directory.
std::string PathInContext(const std::string& path) {
  if (path.starts_with("~/")) return kv::Getenv("HOME").value_or("~") + path.substr(1);
  return ContextFile::Path().parent_path() / path;
}

absl::Status SetUnsetFlags(ContextSettings settings, FlagSet& flags) {
  if (NamesCluster(flags)) {
    settings.erase("endpoints");
    settings.erase("discovery-srv");
  }
  for (const auto& [flag, value] : settings) {
    const bool is_path = std::ranges::count(kContextPathFlags, flag) > 0;
    if (!flags.IsSet(flag)) CAIRN_RETURN_IF_ERROR(flags.Set(flag, is_path ? PathInContext(value) : value));
  }
  return absl::OkStatus();
}

// A context on the command line supplies address and identity as a unit: variables that are exported for
// another cluster must neither redirect the command nor send that cluster's login. Variables without an
// address are no other cluster's, and may add what the context lacks. A context stores no password, so one
// from a variable stays, unless a variable names another user.
absl::Status UseTypedContext(const ContextSettings& settings, const GlobalOptions& options, FlagSet& flags) {
  const auto is_exported = [&flags](const char* flag) { return flags.IsSet(flag) && !flags.IsTyped(flag); };
  const bool is_foreign = is_exported("endpoints") || is_exported("discovery-srv");
  const bool has_identity = settings.contains("user") || settings.contains("cert");
  for (const std::string flag : kContextFlags) {
    const bool is_identity = flag == "user" || flag == "cert" || flag == "key";
    if (is_foreign || settings.contains(flag) || (has_identity && is_identity)) flags.UnsetUnlessTyped(flag);
  }
  if (is_foreign || has_identity) flags.UnsetUnlessTyped("auth-jwt-token");
  CAIRN_RETURN_IF_ERROR(SetUnsetFlags(settings, flags));
  std::string login = kv::Getenv("CAIRNCTL_USER").value_or("");
  if (login.empty()) login = kv::Getenv("ETCDCTL_USER").value_or("");
  if (login.empty() || login == options.user) return absl::OkStatus();
  if (login.starts_with(options.user + ":"))
    return flags.IsTyped("user") ? absl::OkStatus() : flags.Set("user", login);
  flags.UnsetUnlessTyped("password");
  return absl::OkStatus();
}

// Rejects endpoints from a variable that the chosen context does not have, since either may be the forgotten
// one.
absl::Status CheckVariablesAgree(const std::string& name, const ContextSettings& settings,
                                 const GlobalOptions& options, const FlagSet& flags) {
  if (!NamesCluster(flags) || flags.IsTyped("endpoints") || flags.IsTyped("discovery-srv"))
    return absl::OkStatus();
  const bool discovers = !options.discovery_srv.empty();
  const std::string& exported = discovers ? options.discovery_srv : options.endpoints;
  const auto own = settings.find(discovers ? "discovery-srv" : "endpoints");
  const std::set<std::string> chosen = AddressesIn(own == settings.end() ? "" : own->second);
  if (std::ranges::any_of(AddressesIn(exported),
                          [&](const std::string& each) { return chosen.contains(each); }))
    return absl::OkStatus();
  return BadArguments(fmt::format(
      "CAIRNCTL_{0} or ETCDCTL_{0} names {1}, but the context {2} is in use; give --context or --endpoints, "
      "unset the variable, or {3}",
      discovers ? "DISCOVERY_SRV" : "ENDPOINTS", exported, Quoted(name),
      flags.IsSet("context") ? "unset CAIRNCTL_CONTEXT" : "run `cairnctl context use --none`"));
}

// Given endpoints get the current context's certificates and user only if they are among its own. A script
// that names another cluster neither sends a login there nor depends on the file. One that brings its own
// certificate gets no user, because a login would replace the certificate's identity.
absl::StatusOr<ContextSettings> CurrentContextFor(const GlobalOptions& options, const FlagSet& flags) {
  const ContextFile file = ContextFile::Load().value_or(ContextFile());
  ContextSettings settings = file.Find(file.current).value_or(ContextSettings());
  if (!settings.empty()) CAIRN_RETURN_IF_ERROR(CheckVariablesAgree(file.current, settings, options, flags));
  if (!options.tls.options.cert_file.empty()) settings.erase("user");
  const bool own =
      options.discovery_srv.empty() && settings.contains("endpoints") &&
      std::ranges::includes(AddressesIn(settings.at("endpoints")), AddressesIn(options.endpoints));
  return own ? settings : ContextSettings();
}

// The first words of the commands whose result does not depend on which member, or how many, they ask.
constexpr std::string_view kAnyMemberCommands[] = {"ls",    "get",    "put",    "edit",       "del",  "watch",
                                                   "txn",   "export", "import", "history",    "diff", "undo",
                                                   "lease", "lock",   "elect",  "make-mirror"};

// Empty if the default endpoint applies.
//
// The local cluster applies only while its node 1 runs at the default endpoint, and then adds its other
// members. Otherwise it would get another server's writes, backups and health checks whenever that server is
// down. Commands that report on each endpoint, or choose among them, get only node 1, so their output and
// exit code are those of the default endpoint.
ContextSettings LocalClusterSettings(CommandContext& context, std::string_view command) {
  const int default_port = ClusterLayout().client_port(1);
  const absl::StatusOr<std::filesystem::path> directory = DefaultClusterDirectory();
  if (!directory.ok()) return {};
  const std::optional<ClusterLayout> layout =
      ClusterLayout::Load(*directory, default_port).value_or(std::nullopt);
  if (!layout || layout->port != default_port) return {};
  const LaunchedCluster cluster(*layout, [](const std::string&) {});
  std::vector<int> nodes = cluster.RunningNodes();
  if (nodes.empty()) return {};
  if (nodes.front() != 1) {
    if (CheckLocalPort(default_port).ok())
      context.Hint(
          "Node 1 of the local cluster is stopped; `eval \"$(cairnctl cluster env)\"` selects the others.\n");
    return {};
  }
  // A stopped node may come back during a watch, unless another server has taken its port.
  for (int node = 1; node <= layout->nodes; ++node) {
    if (std::ranges::count(nodes, node) == 0 && CheckLocalPort(layout->client_port(node)).ok())
      nodes.push_back(node);
  }
  if (std::ranges::count(kAnyMemberCommands, command.substr(0, command.find(' '))) == 0) nodes.resize(1);
  const GlobalOptions local = cluster.ClientOptions(nodes);
  if (!layout->secure) return {{"endpoints", local.endpoints}};
  const kv::client::TlsOptions& tls = local.tls.options;
  return {{"endpoints", local.endpoints},
          {"cacert", tls.ca_file},
          {"cert", tls.cert_file},
          {"key", tls.key_file}};
}

// Only the default file is optional. A mistyped path or a broken link must not select the default endpoint.
absl::Status CheckExpectedContextFile() {
  const std::filesystem::path path = ContextFile::Path();
  std::error_code error;
  const bool expected =
      !kv::Getenv("CAIRNCTL_CONTEXTS_FILE").value_or("").empty() || std::filesystem::is_symlink(path, error);
  if (!expected || std::filesystem::exists(path, error)) return absl::OkStatus();
  return BadArguments(fmt::format("cannot read the contexts in {}: {}", path.string(),
                                  error ? error.message() : "no such file; `cairnctl context add` makes it"));
}

}  // namespace

absl::Status SelectCluster(CommandContext& context, std::string_view command, const GlobalOptions& options,
                           FlagSet& flags) {
  const bool named = flags.IsSet("context");
  if (!named && options.has_etcd_name()) return absl::OkStatus();
  if (flags.IsTyped("endpoints")) flags.UnsetUnlessTyped("discovery-srv");  // It would replace them.
  if (!named && NamesCluster(flags)) {
    CAIRN_ASSIGN_OR_RETURN(const ContextSettings current, CurrentContextFor(options, flags));
    return SetUnsetFlags(current, flags);
  }
  CAIRN_RETURN_IF_ERROR(CheckExpectedContextFile());
  CAIRN_ASSIGN_OR_RETURN(const ContextFile file, ContextFile::Load());
  if (!named && file.current.empty()) {
    ContextSettings local = LocalClusterSettings(context, command);
    // A caller with TLS flags of its own must not become root by surprise.
    if (options.tls.options != kv::client::TlsOptions()) {
      local.erase("cert");
      local.erase("key");
    }
    return SetUnsetFlags(local, flags);
  }
  const std::string& name = named ? options.context : file.current;
  CAIRN_ASSIGN_OR_RETURN(const ContextSettings settings, file.Find(name));
  if (flags.IsTyped("context")) return UseTypedContext(settings, options, flags);
  CAIRN_RETURN_IF_ERROR(CheckVariablesAgree(name, settings, options, flags));
  return SetUnsetFlags(settings, flags);
}

}  // namespace cairn::ctl
