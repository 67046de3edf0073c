// A configuration file yields only known flags, and no value crashes the parser of its type.

#include "kv/config/byte_size.h"
#include "kv/config/config_file.h"
#include "kv/config/feature_gates.h"
#include "kv/config/flags.h"
#include "kv/config/urls.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace node = cairn::node;
  const auto file = node::ParseConfigFile(std::string(data, data + size));
  if (!file.ok()) return 0;
  for (const auto& [name, setting] : file->settings) {
    CAIRN_ASSERT(node::FindFlag(name) != nullptr, "{} is no flag", name);
    std::vector<std::string> messages;
    node::ExplainFeatureGates(setting.value, messages, messages);
    node::ParseByteSize(setting.value);
    node::ParseNumber(setting.value);
    node::ParseMilliseconds(setting.value);
    node::ParseInitialCluster(setting.value).IgnoreError();
  }
  return 0;
}
