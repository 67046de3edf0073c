// /etc/hosts: whatever comes before an entry, the entry is found, and a comment is none.

#include <cstdint>
#include <sstream>
#include <string>

#include "kv/client/hosts_file.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto lists = [&](const char* last_line, const char* name) {
    std::istringstream hosts(std::string(data, data + size) + last_line);
    return cairn::kv::client::ListsHost(hosts, name);
  };
  CAIRN_ASSERT(lists("\n10.0.0.1 store", "store"), "an entry was missed");
  CAIRN_ASSERT(lists("\n# 10.0.0.1 store", "store") == lists("", "store"), "a comment was read");
  return 0;
}
