// Fuzzes the JSON and EDN history parsers. Accepted input must round-trip.
#include <sys/mman.h>
#include <unistd.h>

#include <string>

#include "jepsen/history/foreign/edn.h"
#include "jepsen/history/foreign/jepsen_events.h"
#include "jepsen/history/key_lines.h"
#include "jepsen/history/line_reader.h"
#include "raft/base/assert.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

bool RunLine(std::string_view bytes) {
  jepsen::TextPool texts;
  const auto read = jepsen::ParseKeyOperation(bytes, texts);
  if (!read.ok() || !read->has_value()) return read.ok();
  // Bytes that are no UTF-8 change when they are written for the first time, and never again.
  const std::string once = ToJson(ToOperation(**read, texts));
  const auto again = jepsen::ParseKeyOperation(once, texts);
  CAIRN_ASSERT(again.ok() && again->has_value(), "refused: {}", once);
  const std::string twice = ToJson(ToOperation(**again, texts));
  CAIRN_ASSERT(once == twice, "{} became {}", once, twice);
  return true;
}

bool RunEdn(std::string_view bytes) {
  jepsen::EdnReader reader(bytes);
  reader.EnterList();
  jepsen::EdnValue value;
  bool any = false;
  for (; reader.Next(value); any = true) {
    const std::string once = ToEdn(value);
    jepsen::EdnReader second(once);
    jepsen::EdnValue again;
    CAIRN_ASSERT(second.Next(again), "refused: {}", once);
    CAIRN_ASSERT(ToEdn(again) == once, "{} became {}", once, ToEdn(again));
  }
  return any && reader.error().empty();
}

void RunHistoryFile(std::string_view bytes) {
  const int file = memfd_create("history", MFD_CLOEXEC);
  const ssize_t written = write(file, bytes.data(), bytes.size());
  CAIRN_ASSERT(written == std::ssize(bytes), "wrote {} bytes", written);
  const std::string path = "/proc/self/fd/" + std::to_string(file);
  const std::string text = jepsen::ReadWhole(path).value_or("");
  CAIRN_ASSERT(text.find('\r') == std::string::npos, "a CR is left in {}", text);
  if (const auto form = jepsen::DetectFormat(path); form.ok() && *form != jepsen::HistoryFormat::kLines) {
    jepsen::ReadJepsenEvents(path, *form, [](const jepsen::JepsenEvent&) {
      return absl::OkStatus();
    }).IgnoreError();
  }
  close(file);
}

bool RunHistoryText(std::string_view bytes) {
  RunHistoryFile(bytes);
  return bytes.starts_with('{') && RunLine(bytes) ? true : RunEdn(bytes);
}

std::vector<std::string> HistoryTextSeeds() {
  return {
      "INFO jepsen.util - 0\t:invoke\t:write\t1\r\n\r 0\t:ok\t:write\t1\r",
      R"({"process":3,"f":"put","start":1,"end":9,"outcome":"ok","node":2,"revision":17,"key":"k1","value":"a\n\u00e9\ud83d\ude00"})",
      R"({"process":0,"f":"get","start":1,"end":9,"outcome":"ok","key":"k1","value":null,"version":0,"mod_revision":0})",
      R"({"process":0,"f":"cas","start":1,"end":null,"outcome":"unknown","key":"k1","from":"7","value":"8"})",
      R"({"process":0,"f":"delete","start":1,"end":4,"outcome":"ok","key":"k1","deleted":1,"more":[1,{"a":"]"}]})",
      R"({:process 0, :type :invoke, :f :append, :key "0", :value "x 0 \"0\" y"})",
      R"([{:process 1, :type :ok, :f :cas, :value [3 nil]} ; done)"
      "\n #_ ignored #tag {:process :nemesis, :value #{:n1 \\( 4.5}}]"};
}

}  // namespace

extern const Target kHistoryText = {"history_text", RunHistoryText, HistoryTextSeeds};

}  // namespace cairn::fuzz
