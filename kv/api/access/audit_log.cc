#include "kv/api/access/audit_log.h"

#include <absl/time/clock.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>
#include <unistd.h>

#include <cerrno>
#include <nlohmann/json.hpp>
#include <system_error>

#include "kv/model/text.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kMaxDescriptionBytes = 8 << 10;
constexpr std::size_t kMaxAuditedKeyBytes = 128;

UniqueFd OpenForAppend(const std::string& path) {
  return UniqueFd(::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600));
}

}  // namespace

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(const std::string& path) {
  if (OpenForAppend(path).valid()) return std::unique_ptr<AuditLog>(new AuditLog(path));
  return absl::InvalidArgumentError(
      fmt::format("cannot open {}: {}", path, std::generic_category().message(errno)));
}

bool AuditLog::AdmitDenial() {
  const auto now = std::chrono::steady_clock::now();
  const absl::MutexLock lock(&mu_);
  if (now - second_began_ >= std::chrono::seconds(1)) {
    second_began_ = now;
    denials_ = 0;
  }
  return ++denials_ <= kDenialsPerSecond;
}

void AuditLog::Append(const Record& record) {
  if (record.denied && !AdmitDenial()) {
    ++dropped_;
    return;
  }
  using Json = nlohmann::ordered_json;
  const char* const failure = record.denied ? "denied" : "error";
  Json json = {{"time", absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::Now(), absl::UTCTimeZone())},
               {"method", record.method},
               {"user", record.user},
               {"address", record.address},
               {"result", record.result.ok() ? "ok" : failure}};
  if (!record.result.ok()) json["error"] = MessageOf(record.result);
  if (!record.key.empty()) json["key"] = EscapeInvalidUtf8(record.key.substr(0, kMaxAuditedKeyBytes));
  if (Json request = Json::parse(record.request, nullptr, false); !request.is_discarded())
    json["request"] = std::move(request);
  const bool queued =
      writer_.Run([this, line = json.dump(-1, ' ', true, Json::error_handler_t::replace) + "\n"] {
        if (::write(OpenForAppend(path_).get(), line.data(), line.size()) != std::ssize(line)) ++dropped_;
      });
  if (!queued) ++dropped_;
}

std::string DescribeRequest(const MethodInfo& method, std::string_view bytes) {
  namespace protobuf = google::protobuf;
  const protobuf::MethodDescriptor* const descriptor =
      protobuf::DescriptorPool::generated_pool()->FindMethodByName(
          fmt::format("{}.{}", method.service, method.name));
  if (descriptor == nullptr) return "";
  const std::unique_ptr<protobuf::Message> request(
      protobuf::MessageFactory::generated_factory()->GetPrototype(descriptor->input_type())->New());
  if (!request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return "";
  request->DiscardUnknownFields();
  for (const char* secret : {"password", "hashedPassword"}) {
    const protobuf::FieldDescriptor* const field = descriptor->input_type()->FindFieldByName(secret);
    if (field != nullptr) request->GetReflection()->ClearField(request.get(), field);
  }
  if (request->ByteSizeLong() > kMaxDescriptionBytes)
    return fmt::format(R"({{"omitted_bytes":{}}})", request->ByteSizeLong());
  protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json;
  return protobuf::util::MessageToJsonString(*request, &json, options).ok() ? json : "";
}

}  // namespace cairn::kv::api
