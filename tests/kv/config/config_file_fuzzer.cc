// A configuration file yields only known flags, and no value crashes the parser of its type.

#include "kv/config/config_file.h"
#include "kv/config/flag_syntax.h"
#include "kv/config/flags.h"
#include "kv/config/urls.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace kv = cairn::kv;
  const auto file = kv::ParseConfigFile(std::string(data, data + size));
  if (!file.ok()) return 0;
  for (const auto& [name, setting] : file->settings) {
    CAIRN_ASSERT(kv::FindFlag(name) != nullptr, "{} is no flag", name);
    std::vector<std::string> messages;
    kv::ExplainFeatureGates(setting.value, messages, messages);
    kv::ParseByteSize(setting.value);
    kv::ParseNumber(setting.value);
    kv::ParseMilliseconds(setting.value);
    kv::ParseInitialCluster(setting.value).IgnoreError();
  }
  return 0;
}
