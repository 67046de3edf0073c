// The input of `put --from-file`: text never yields a CR or a NUL, and raw mode loses no byte.

#include "cmd/cairnctl/commands/kv/put_line.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using cairn::ctl::InputLineReader;
  std::string bytes(data, data + size);
  bytes += '\n';
  for (const InputLineReader::Mode mode : {InputLineReader::Mode::kText, InputLineReader::Mode::kRaw}) {
    std::FILE* const file = fmemopen(bytes.data(), bytes.size(), "r");
    InputLineReader reader(file, mode);
    std::string seen;
    while (const std::optional<std::string> line = reader.Next()) {
      seen += *line + '\n';
      const auto put = cairn::ctl::ParsePutLine(*line, mode).value_or(std::nullopt);
      if (put) CAIRN_ASSERT(put->key.size() + 1 + put->value.size() == line->size(), "bytes were dropped");
    }
    std::fclose(file);
    const bool clean = seen.find('\r') == std::string::npos && seen.find('\0') == std::string::npos;
    CAIRN_ASSERT(mode == InputLineReader::Mode::kRaw ? seen == bytes : clean, "the lines were misread");
  }
  return 0;
}
