#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "kv/telemetry/trace/span.h"
#include "raft/base/assert.h"

namespace {

void CheckRoundTrip(std::string_view header) {
  const auto context = cairn::kv::trace::ParseTraceparent(header);
  if (!context) return;
  CAIRN_ASSERT(context->valid(), "an ID is zero");
  CAIRN_ASSERT(header.substr(2, 51) == fmt::format("-{}-{:016x}-", context->TraceId(), context->span),
               "the IDs differ");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  CheckRoundTrip(bytes);
  // Random bytes are rarely valid, so they also overwrite a part of a valid header.
  std::string header = "01-00000000000000000000000000000001-0000000000000001-01";
  if (size > 0) CheckRoundTrip(header.replace(data[0] % header.size(), size - 1, bytes.substr(1)));
  return 0;
}
