#include "kv/api/gateway/gateway_prune.h"

#include <nlohmann/json.hpp>
#include <utility>

namespace cairn::kv::api {
namespace {

namespace pb = google::protobuf;
using Json = nlohmann::json;  // ordered_json needs linear time to find or erase a field.

constexpr int kMaxDepth = 100;  // protobuf's limit on message nesting.

const pb::FieldDescriptor* FindField(const pb::Descriptor& message, const std::string& name) {
  for (int i = 0; i < message.field_count(); ++i) {
    const pb::FieldDescriptor* field = message.field(i);
    if (name == field->name() || name == field->json_name()) return field;
  }
  return nullptr;
}

// Returns false if `json` is too deep, or has a structure in place of a scalar. So the result's depth is
// bounded.
// NOLINTNEXTLINE(misc-no-recursion): kMaxDepth bounds it.
bool Prune(Json& json, const pb::Descriptor& message, int depth) {
  if (json.is_null()) return true;
  if (!json.is_object() || depth > kMaxDepth) return false;
  for (auto member = json.begin(); member != json.end();) {
    const pb::FieldDescriptor* field = FindField(message, member.key());
    if (field == nullptr) {
      member = json.erase(member);
      continue;
    }
    Json& value = member.value();
    ++member;
    const auto fits = [&](Json& one) {                                            // NOLINT(misc-no-recursion)
      if (field->type() == pb::FieldDescriptor::TYPE_BYTES && one.is_string()) {  // As Go decodes base64.
        std::erase_if(one.get_ref<std::string&>(), [](char c) { return c == '\r' || c == '\n'; });
      }
      const pb::Descriptor* inner = field->message_type();
      return inner != nullptr ? Prune(one, *inner, depth + 1) : !one.is_structured();
    };
    if (!field->is_repeated() || !value.is_array()) {
      if (!fits(value)) return false;
      continue;
    }
    for (Json& one : value) {
      if (!fits(one)) return false;
    }
  }
  return true;
}

}  // namespace

absl::StatusOr<std::string> WithoutUnknownFields(std::string_view json, const pb::Descriptor& message) {
  Json parsed = Json::parse(json, nullptr, /*allow_exceptions=*/false);
  if (parsed.is_discarded()) return absl::InvalidArgumentError("not a JSON object");
  if (!Prune(parsed, message, 0)) {
    return absl::InvalidArgumentError("the JSON object is not a " + std::string(message.full_name()));
  }
  return parsed.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace cairn::kv::api
