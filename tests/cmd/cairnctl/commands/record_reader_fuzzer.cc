// The input of `import`: no bytes crash the reader, and any bytes survive `export` and `import`.

#include <fmt/format.h>

#include "cmd/cairnctl/commands/transfer/record_reader.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
#include "raft/base/assert.h"

namespace {

// The records before the first error.
std::vector<cairn::ctl::KeyRecord> ReadRecords(
    std::string text, cairn::ctl::Base64Fields base64 = cairn::ctl::Base64Fields::kNone) {
  std::FILE* const file = fmemopen(text.data(), text.size(), "r");
  std::vector<cairn::ctl::KeyRecord> records;
  cairn::ctl::ReadRecords(
      file,
      [&](const cairn::ctl::KeyRecord& record) {
        records.push_back(record);
        return absl::OkStatus();
      },
      base64)
      .IgnoreError();
  std::fclose(file);
  return records;
}

void CheckRoundTrip(const std::string& key, const std::string& value, std::int64_t lease) {
  const std::string line = cairn::ctl::JsonLine().Bytes("key", key).Bytes("value", value).Lease(lease).Line();
  const auto read = ReadRecords(line + line);
  CAIRN_ASSERT(read.size() == 2 && read[1].position.line == 2, "rejected: {}", line);
  const std::string key64 = cairn::ctl::Base64(key);
  const std::string value64 = cairn::ctl::Base64(value);
  const std::string dump =
      fmt::format(R"({{"kvs":[{{"key":"{}","value":"{}","lease":{}}}]}})", key64, value64, lease);
  const std::string consul = fmt::format(R"([{{"key":"k","flags":0,"value":"{}"}}])", value64);
  const auto others = ReadRecords(dump + consul);
  CAIRN_ASSERT(others.size() == 2 && others[0].key == key && others[0].value == value &&
                   others[0].lease == lease && others[1].value == value,
               "misread: {}", dump);
  const std::string picked = fmt::format(R"({{"key":"{}","value":"{}"}})", key64, value64);
  const auto decoded = ReadRecords(picked, cairn::ctl::Base64Fields::kAll);
  CAIRN_ASSERT(decoded.size() == 1 && decoded[0].key == key && decoded[0].value == value, "misread: {}",
               picked);
  CAIRN_ASSERT(read[1].key == key && read[1].value == value && read[1].lease == lease, "misread: {}", line);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string bytes(data, data + size);
  CheckRoundTrip(bytes, bytes.substr(1), 0);
  // The valid beginnings let a short run reach the checks of the fields.
  for (const char* start : {"", R"([{"key":"k","value_base64":")", R"({"key":"k","value":"","lease":")",
                            R"({"key":"k","value":"","ttl":)", R"({"key":"k","value":"","previous":)",
                            R"([{"key":"k","flags":0,"value":")", R"({"header":{},"kvs":[{"key":"aw==",)"}) {
    for (const auto& record : ReadRecords(start + bytes))
      CheckRoundTrip(record.key, record.value, record.lease);
  }
  return 0;
}
