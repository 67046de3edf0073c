// --pretty prints nothing that controls a terminal, and the layout of JSON changes none of its content.

#include <nlohmann/json.hpp>

#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/pretty_value.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace ctl = cairn::ctl;
  const std::string bytes(data, data + size);
  const std::string pod = std::string("k8s\0\n\5\22\3Pod\22", 12) + bytes;
  const std::string shown = ctl::PrettyValue(bytes) + ctl::PrettyValue(pod) +
                            ctl::PrettyChange(bytes.substr(0, size / 2), bytes.substr(size / 2));
  CAIRN_ASSERT(ctl::PrintableLines(shown) == shown, "unprintable: {}", ctl::Quoted(shown));
  if (const auto indented = ctl::LayOutJson(bytes, ctl::JsonLayout::kIndented)) {
    const std::string compact = ctl::LayOutJson(*indented, ctl::JsonLayout::kCompact).value_or("");
    CAIRN_ASSERT(nlohmann::json::parse(compact) == nlohmann::json::parse(bytes), "changed: {}", compact);
  }
  return 0;
}
