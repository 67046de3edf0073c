#pragma once

#include <cstdint>
#include <string_view>

#include "kv/config/flags.h"

namespace cairn::kv {

// The name that a program was started under. etcd's names select etcd's defaults and output.
enum class ProgramName : std::uint8_t { kCairn, kEtcd, kEtcdctl, kEtcdutl };

// Names with a suffix, such as etcdctl-3.5, count too.
constexpr ProgramName ProgramNameOf(std::string_view argv0) {
  const std::string_view name = argv0.substr(argv0.rfind('/') + 1);
  if (name.starts_with("etcdctl")) return ProgramName::kEtcdctl;
  if (name.starts_with("etcdutl")) return ProgramName::kEtcdutl;
  return name.starts_with("etcd") ? ProgramName::kEtcd : ProgramName::kCairn;
}

constexpr std::string_view ClientName(ProgramName program) {
  if (program == ProgramName::kEtcdutl) return "etcdutl";
  return program == ProgramName::kCairn ? "cairnctl" : "etcdctl";
}

// Gives unset flags etcd's defaults, for a server that runs under the name etcd. etcd's quota and learner
// limit are left out: no working setup depends on reaching them.
void UseEtcdDefaults(FlagValues& flags);

}  // namespace cairn::kv
