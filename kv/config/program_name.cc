#include "kv/config/program_name.h"

namespace cairn::kv {

void UseEtcdDefaults(FlagValues& flags) {
  flags.SetDefault("data-dir", flags.Text("name", "default") + ".etcd");
  flags.SetDefault("auto-compaction-retention", "0");
  flags.SetDefault("heartbeat-interval", "100");
  flags.SetDefault("election-timeout", "1000");
  if (flags.Text("logger", "zap") == "zap") flags.SetDefault("log-format", "json");
  if (!flags.Has("listen-client-urls")) flags.SetDefault("advertise-client-urls", "http://localhost:2379");
  if (!flags.Has("listen-peer-urls"))
    flags.SetDefault("initial-advertise-peer-urls", "http://localhost:2380");
}

}  // namespace cairn::kv
