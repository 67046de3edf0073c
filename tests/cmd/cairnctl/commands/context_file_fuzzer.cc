// A context file that is accepted means the same after cairnctl has rewritten it.

#include "cmd/cairnctl/contexts/context_file.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using cairn::ctl::ContextFile;
  for (const char* start : {"", "current: ", "contexts:\n  a:\n    endpoints: "}) {
    const auto file = ContextFile::Parse(start + std::string(data, data + size));
    if (!file.ok()) continue;
    const auto again = ContextFile::Parse(file->Text());
    CAIRN_ASSERT(again.ok() && *again == *file, "misread: {}", file->Text());
  }
  return 0;
}
