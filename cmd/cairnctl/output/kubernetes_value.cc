#include "cmd/cairnctl/output/kubernetes_value.h"

#include <fmt/format.h>
#include <google/protobuf/unknown_field_set.h>

#include <cstdint>

#include "cmd/cairnctl/output/go_text.h"

namespace cairn::ctl {
namespace {

using WireField = google::protobuf::UnknownField;
using WireFields = google::protobuf::UnknownFieldSet;

constexpr std::string_view kKubernetesMagic("k8s\0", 4);
constexpr std::size_t kWireDepthMax = 24;  // Each level holds a copy of its bytes.

// Empty if `message` is malformed or lacks the field.
std::string BytesOfField(const std::string& message, int number) {
  WireFields fields;
  if (!fields.ParseFromString(message)) return "";
  for (int i = 0; i < fields.field_count(); ++i) {
    const WireField& field = fields.field(i);
    if (field.number() == number && field.type() == WireField::TYPE_LENGTH_DELIMITED)
      return std::string(field.length_delimited());
  }
  return "";
}

// Returns nullopt unless `bytes` looks like a message.
//
// The wire format does not tell a string from a nested message, and short texts often parse as one. So
// printable text is always a string. Kubernetes writes fields in ascending order, and has next to no groups
// or fixed-width numbers, so bytes that parse in any other way are a string too. No byte is hidden either
// way.
std::optional<std::string> WireFieldLines(std::string_view bytes, std::size_t depth) {
  WireFields fields;
  if (depth > kWireDepthMax || Printable(bytes) == bytes ||
      !fields.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return std::nullopt;
  const std::string indent(2 * depth, ' ');
  std::string lines;
  for (int i = 0; i < fields.field_count(); ++i) {
    const WireField& field = fields.field(i);
    if (i > 0 && field.number() < fields.field(i - 1).number()) return std::nullopt;
    lines += fmt::format("\n{}{}", indent, field.number());
    if (field.type() == WireField::TYPE_VARINT) {
      lines += fmt::format(": {}", static_cast<std::int64_t>(field.varint()));
      continue;
    }
    if (field.type() != WireField::TYPE_LENGTH_DELIMITED) return std::nullopt;
    const std::string_view content = field.length_delimited();
    const std::optional<std::string> nested = WireFieldLines(content, depth + 1);
    lines += nested ? fmt::format(" {{{}\n{}}}", *nested, indent) : ": " + Quoted(content);
  }
  return lines;
}

}  // namespace

std::optional<KubernetesValue> KubernetesValue::Parse(std::string_view value) {
  if (!value.starts_with(kKubernetesMagic)) return std::nullopt;
  const std::string envelope(value.substr(kKubernetesMagic.size()));
  const std::string type = BytesOfField(envelope, 1);
  KubernetesValue object;
  object.api_version = BytesOfField(type, 1);
  object.kind = BytesOfField(type, 2);
  if (object.kind.empty()) return std::nullopt;
  object.message = BytesOfField(envelope, 2);
  const std::string metadata = BytesOfField(object.message, 1);
  object.name = BytesOfField(metadata, 1);
  object.name_space = BytesOfField(metadata, 3);
  return object;
}

std::string KubernetesValue::Text() const {
  const std::optional<std::string> fields = WireFieldLines(message, 0);
  return Printable(fmt::format("{} {}{}{} ({})", kind, name_space, name_space.empty() ? "" : "/", name,
                               api_version)) +
         (fields ? *fields : "\n" + Quoted(message));
}

}  // namespace cairn::ctl
