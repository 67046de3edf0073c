// Each address from a DNS response is exactly one valid URL.

#include "kv/config/srv_records.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto addresses = cairn::kv::ParseSrvResponse({data, size});
  if (!addresses.ok()) return 0;
  for (const std::string& address : *addresses) {
    const auto urls = cairn::kv::ParseUrls("http://" + address);
    CAIRN_ASSERT(urls.ok() && urls->size() == 1, "{} is not one address", address);
  }
  return 0;
}
