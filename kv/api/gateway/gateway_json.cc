#include "kv/api/gateway/gateway_json.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <unordered_map>
#include <utility>

#include "etcd/rpc.pb.h"
#include "etcd/v3election.pb.h"
#include "etcd/v3lock.pb.h"
#include "kv/api/port/http/http_message.h"
#include "kv/api/protocol/wire.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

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
  Json parsed = ParseJson(json);
  if (parsed.is_discarded()) return absl::InvalidArgumentError("not a JSON object");
  if (!Prune(parsed, message, 0)) {
    return absl::InvalidArgumentError("the JSON object is not a " + std::string(message.full_name()));
  }
  return DumpJson(parsed);
}

namespace {

constexpr std::string_view kUrlPrefix = "type.googleapis.com";

// Keeps the linker from dropping unreferenced descriptors.
void LinkDescriptors() {
  static_cast<void>(etcdserverpb::RangeRequest::descriptor());
  static_cast<void>(v3lockpb::LockRequest::descriptor());
  static_cast<void>(v3electionpb::LeaderRequest::descriptor());
}

struct Types {
  const pb::Descriptor* request_type = nullptr;
  const pb::Descriptor* response_type = nullptr;
  std::string request;  // Type URLs.
  std::string response;
};

std::string UrlOf(const pb::Descriptor& message) {
  return fmt::format("{}/{}", kUrlPrefix, message.full_name());
}

const Types& TypesOf(const Method& method) {
  thread_local std::unordered_map<std::string_view, Types> by_path;
  Types& types = by_path[method.path];
  if (types.request_type != nullptr) return types;
  LinkDescriptors();
  const pb::MethodDescriptor* const found = pb::DescriptorPool::generated_pool()->FindMethodByName(
      fmt::format("{}.{}", method.service, method.name));
  CAIRN_ASSERT(found != nullptr, "{} is not in its .proto", method.path);
  return types = {.request_type = found->input_type(),
                  .response_type = found->output_type(),
                  .request = UrlOf(*found->input_type()),
                  .response = UrlOf(*found->output_type())};
}

pb::util::TypeResolver& Resolver() {
  static auto* const resolver = pb::util::NewTypeResolverForDescriptorPool(
      std::string(kUrlPrefix), pb::DescriptorPool::generated_pool());
  return *resolver;
}

absl::Status UnexpectedEnd() { return absl::InvalidArgumentError("unexpected EOF"); }

absl::Status NotAMessage() { return absl::InvalidArgumentError("expected a JSON object"); }

// The later lines of a parser error quote the client's input.
std::string FirstLine(std::string_view text) { return std::string(text.substr(0, text.find('\n'))); }

// Rejects unknown fields.
absl::StatusOr<std::string> EncodeFromJson(const Types& types, std::string_view json) {
  pb::io::ArrayInputStream in(json.data(), static_cast<int>(json.size()));
  std::string bytes;
  pb::io::StringOutputStream out(&bytes);
  const auto status =
      pb::util::JsonToBinaryStream(&Resolver(), types.request, &in, &out, pb::util::JsonParseOptions());
  if (status.ok()) return bytes;
  return absl::InvalidArgumentError(FirstLine({status.message().data(), status.message().size()}));
}

absl::Status Decode(const std::string& type_url, pb::io::ZeroCopyInputStream& in, std::string& out) {
  pb::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  pb::io::StringOutputStream text(&out);
  const auto status = pb::util::BinaryToJsonStream(&Resolver(), type_url, &in, &text, options);
  if (status.ok()) return absl::OkStatus();
  return absl::InternalError(FirstLine({status.message().data(), status.message().size()}));
}

bool IsSpace(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

// protobuf prints 64 levels of messages, and a response can be one level deeper than its request.
constexpr int kMaxNestedObjects = 63;
constexpr std::size_t kMaxNesting = 128;

// Error messages quote client input, which may be invalid UTF-8.
std::string Dump(const nlohmann::ordered_json& json) { return DumpJson(json); }

}  // namespace

absl::StatusOr<Bytes> RequestFromJson(const Method& method, std::string_view json) {
  if (json == "null") return Bytes::Own("");  // An empty message, as in etcd.
  if (!json.starts_with('{')) return NotAMessage();
  const Types& types = TypesOf(method);
  absl::StatusOr<std::string> bytes = EncodeFromJson(types, json);
  if (!bytes.ok()) {  // Retry without unknown fields and line breaks in base64.
    const absl::StatusOr<std::string> pruned = WithoutUnknownFields(json, *types.request_type);
    if (pruned.ok()) bytes = EncodeFromJson(types, *pruned);
  }
  if (!bytes.ok()) return bytes.status();
  return Bytes::Own(*std::move(bytes));
}

absl::Status AppendResponseJson(const Method& method, const EncodedMessage& response, std::string& out) {
  std::string bytes;
  bytes.reserve(SizeOf(response));
  for (const Bytes& piece : response) bytes += piece.view;
  // Base64 adds a third, and large responses consist mostly of bytes fields.
  out.reserve(out.size() + bytes.size() + bytes.size() / 2 + 256);
  pb::io::ArrayInputStream in(bytes.data(), static_cast<int>(bytes.size()));
  return Decode(TypesOf(method).response, in, out);
}

absl::Status AppendMessageJson(const pb::Descriptor& type, std::string_view message, std::string& out) {
  pb::io::ArrayInputStream in(message.data(), static_cast<int>(message.size()));
  return Decode(UrlOf(type), in, out);
}

const pb::Descriptor& ResponseTypeOf(const Method& method) { return *TypesOf(method).response_type; }

// The offset after the object or array that `rest_` starts with, or 0 if its end is still to come.
absl::StatusOr<std::size_t> JsonValues::EndOfBrackets() {
  auto [i, depth, objects, in_string] = std::exchange(scan_, {});
  for (; i < rest_.size(); ++i) {
    const char c = rest_[i];
    if (in_string) {
      if (c == '\\') ++i;
      if (c == '"') in_string = false;
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      objects += static_cast<int>(c == '{');
      if (++depth > kMaxNesting || objects > kMaxNestedObjects) {
        return absl::InvalidArgumentError(
            fmt::format("the JSON is nested too deeply: the limit is {} levels, {} of them objects",
                        kMaxNesting, kMaxNestedObjects));
      }
    } else if (c == '}' || c == ']') {
      objects -= static_cast<int>(c == '}');
      if (--depth == 0) return i + 1;
    }
  }
  if (!more_follows_) return UnexpectedEnd();
  scan_ = {.offset = i, .depth = depth, .objects = objects, .in_string = in_string};
  return 0;
}

void JsonValues::Continue(std::string_view text, bool more_follows) {
  rest_ = text;
  more_follows_ = more_follows;
}

absl::StatusOr<std::optional<std::string_view>> JsonValues::Next() {
  while (!rest_.empty() && IsSpace(rest_.front())) rest_.remove_prefix(1);
  if (rest_.empty()) return std::nullopt;
  std::size_t end = 0;
  if (rest_.front() == '{' || rest_.front() == '[') {
    CAIRN_ASSIGN_OR_RETURN(end, EndOfBrackets());
    if (end == 0) return std::nullopt;
  } else {
    constexpr std::string_view kNull = "null";  // The only scalar that denotes a message.
    if (more_follows_ && rest_.size() < kNull.size()) return std::nullopt;
    if (!rest_.starts_with(kNull)) return NotAMessage();
    end = kNull.size();
  }
  const std::string_view value = rest_.substr(0, end);
  rest_.remove_prefix(end);
  return value;
}

int HttpStatusOf(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kOk:
      return 200;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kOutOfRange:
    case absl::StatusCode::kFailedPrecondition:
      return 400;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kAborted:
      return 409;
    case absl::StatusCode::kResourceExhausted:
      return 429;
    case absl::StatusCode::kCancelled:
      return 499;
    case absl::StatusCode::kUnimplemented:
      return 501;
    case absl::StatusCode::kUnavailable:
      return 503;
    case absl::StatusCode::kDeadlineExceeded:
      return 504;
    default:
      return 500;
  }
}

std::string ErrorJson(const absl::Status& status) {
  const std::string message(MessageOf(status));
  return Dump({{"error", message}, {"code", static_cast<int>(status.code())}, {"message", message}});
}

std::string StreamErrorJson(const absl::Status& status) {
  const int code = static_cast<int>(status.code());
  const int http = HttpStatusOf(status.code());
  return Dump({{"error",
                {{"grpc_code", code},
                 {"http_code", http},
                 {"message", std::string(MessageOf(status))},
                 {"http_status", std::string(HttpReason(http))},
                 {"code", code}}}}) +
         "\n";
}

}  // namespace cairn::kv::api
