#include "cmd/cairnctl/output/json_line.h"

#include <fmt/format.h>

#include <optional>

#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/kubernetes_value.h"
#include "kv/model/text.h"
#include "raft/utf8/utf8.h"

namespace cairn::ctl {
namespace {

// The fast path of an export. Returns nullopt unless all bytes are printable ASCII.
std::optional<std::string> AsciiJsonString(std::string_view bytes) {
  std::string json = "\"";
  json.reserve(bytes.size() + 2);
  for (const char c : bytes) {
    if (c < ' ' || c > '~') return std::nullopt;
    if (c == '"' || c == '\\') json += '\\';
    json += c;
  }
  json += '"';
  return json;
}

}  // namespace

JsonLine& JsonLine::Raw(std::string_view name, std::string_view json) {
  fields_.append(fields_.empty() ? "\"" : ",\"").append(name).append("\":").append(json);
  return *this;
}

JsonLine& JsonLine::Bytes(std::string_view name, std::string_view bytes) {
  if (const std::optional<std::string> json = AsciiJsonString(bytes)) return Raw(name, *json);
  if (IsUtf8(bytes)) return Raw(name, kv::JsonString(bytes));
  return Raw(fmt::format("{}_base64", name), fmt::format("\"{}\"", Base64(bytes)));
}

JsonLine& JsonLine::Number(std::string_view name, std::int64_t number) {
  return Raw(name, std::to_string(number));
}

JsonLine& JsonLine::Lease(std::int64_t lease) {
  return lease == 0 ? *this : Bytes("lease", fmt::format("{:016x}", lease));
}

JsonLine& JsonLine::Metadata(const mvccpb::KeyValue& kv) {
  // Not "mod_revision": by that name, `import` recognizes the objects of -w json, whose keys are base64.
  Number("revision", kv.mod_revision());
  if (kv.version() == 0) return *this;
  return Number("create_revision", kv.create_revision()).Number("version", kv.version()).Lease(kv.lease());
}

JsonLine& JsonLine::KeyValue(const mvccpb::KeyValue& kv) {
  Bytes("key", kv.key());
  if (const auto object = KubernetesValue::Parse(kv.value())) {
    JsonLine identity;
    identity.Bytes("apiVersion", object->api_version).Bytes("kind", object->kind);
    Raw("kubernetes", identity.Bytes("namespace", object->name_space).Bytes("name", object->name).Object());
  }
  if (kv.version() != 0) Bytes("value", kv.value());
  return Metadata(kv);
}

JsonLine& JsonLine::KeyOfRange(const mvccpb::KeyValue& kv, RangeOptions options) {
  return options.keys_only ? Bytes("key", kv.key()).Metadata(kv) : KeyValue(kv);
}

}  // namespace cairn::ctl
