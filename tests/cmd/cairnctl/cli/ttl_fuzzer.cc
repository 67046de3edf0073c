// A TTL: no text crashes the parser, and what it accepts means the same when written as seconds.

#include <cstdint>
#include <string>

#include "cmd/cairnctl/cli/ttl.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(data, data + size);
  const auto ttl = cairn::ctl::ParseTtl(text);
  if (!ttl) return 0;
  CAIRN_ASSERT(cairn::ctl::ParseTtl(std::to_string(ttl->count())) == ttl, "misread: {}", text);
  if (ttl->count() < 0) CAIRN_ASSERT(text.starts_with('-'), "overflow: {}", text);
  return 0;
}
