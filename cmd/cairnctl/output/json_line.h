#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "etcd/kv.pb.h"

namespace cairn::ctl {

// Builds one object of the jsonl format. The line is printable, whatever bytes it holds.
class JsonLine {
 public:
  // Adds `name` with the text if `bytes` is UTF-8, and otherwise `name`_base64.
  JsonLine& Bytes(std::string_view name, std::string_view bytes);
  JsonLine& Number(std::string_view name, std::int64_t number);
  // REQUIRES: `json` is a JSON value.
  JsonLine& Raw(std::string_view name, std::string_view json);
  // In hexadecimal, as --lease takes it; jq would round a number. Adds nothing for 0.
  JsonLine& Lease(std::int64_t lease);
  // The revisions, version and lease. A deleted key has only its revision.
  JsonLine& Metadata(const mvccpb::KeyValue& kv);
  // The key, its value unless it is deleted, and its metadata.
  JsonLine& KeyValue(const mvccpb::KeyValue& kv);
  struct RangeOptions {
    bool keys_only = false;  // The value was not read, so it is left out instead of shown as empty.
  };
  JsonLine& KeyOfRange(const mvccpb::KeyValue& kv, RangeOptions options);

  [[nodiscard]] std::string Object() const { return "{" + fields_ + "}"; }
  [[nodiscard]] std::string Line() const { return Object() + "\n"; }

 private:
  std::string fields_;
};

}  // namespace cairn::ctl
