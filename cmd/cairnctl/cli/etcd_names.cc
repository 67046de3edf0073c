#include "cmd/cairnctl/cli/etcd_names.h"

#include <set>
#include <utility>

namespace cairn::ctl {

std::string ExpandAbbreviation(CliCommands commands, const std::string& path) {
  std::set<std::string_view> matches;
  for (const CliCommand* command : commands) {
    const std::string_view full = command->usage.path;
    if (full.starts_with(path)) matches.insert(full.substr(0, full.find(' ', path.size())));
  }
  return matches.size() == 1 ? std::string(*matches.begin()) : path;
}

std::string_view WhyUnsupported(std::string_view path) {
  if (path == "backup") return "It copies etcd's v2 data. Use 'etcdctl snapshot save'.";
  if (path == "downgrade" || path == "migrate")
    return "It changes etcd's storage version. To go back to etcd, save a snapshot and restore it with "
           "etcd's own tools.";
  if (path == "check datascale") return "It estimates etcd's memory use. Set cairn's with --memory-limit.";
  if (path == "bbolt")
    return "cairn's store is not a bbolt file. Verify it with 'cairnctl check --data-dir'.";
  return "";
}

Environment EtcdEnvironment(kv::ProgramName program, std::string_view path, Environment environment) {
  const bool offline = program == kv::ProgramName::kEtcdutl || path == "snapshot status" ||
                       path == "snapshot restore" || path == "version";
  return [offline, environment = std::move(environment)](const std::string& name) {
    return offline || !name.starts_with("ETCDCTL_") ? std::nullopt : environment(name);
  };
}

void BoltFlags::AddTo(FlagSet& flags) {
  flags.Add("timeout", &lock_timeout, "").Add("initial-memory-map-size", &map_bytes, "");
}

}  // namespace cairn::ctl
