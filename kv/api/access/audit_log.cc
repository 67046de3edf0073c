#include "kv/api/access/audit_log.h"

#include <absl/time/clock.h>
#include <fmt/format.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <tuple>
#include <utility>

#include "kv/model/text.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/files.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "raft/json/json.h"
#include "raft/thread/thread.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kMaxDescriptionBytes = 8 << 10;
constexpr std::size_t kMaxAuditedKeyBytes = 1024;

// `name` starts with its comma, and ends with its colon.
void AppendAuditField(std::string& line, std::string_view name, std::string_view text) {
  line.append(name).append(JsonString(text));
}

// Appends the fields that all lines have, without the closing brace.
void BeginAuditLine(std::string& line, const AuditRecord& record) {
  // Formatting a time costs more than the rest of the line.
  thread_local std::int64_t formatted_ms = 0;
  thread_local std::string time;
  if (const std::int64_t now = absl::ToUnixMillis(absl::Now()); std::exchange(formatted_ms, now) != now)
    time = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(now), absl::UTCTimeZone());
  line.append(R"({"time":")").append(time).append(R"(","method":")").append(record.method).append("\"");
  AppendAuditField(line, R"(,"user":)", record.user);
  if (!record.certificate.empty()) AppendAuditField(line, R"(,"certificate":)", record.certificate);
  AppendAuditField(line, R"(,"address":)", record.address);
  const char* const failure = record.denied ? "denied" : "error";
  line.append(R"(,"result":")").append(record.result.ok() ? "ok" : failure).append("\"");
  if (!record.result.ok()) AppendAuditField(line, R"(,"error":)", MessageOf(record.result));
  if (record.revision != Revision{0})
    line.append(R"(,"revision":)").append(fmt::format_int(record.revision.value()).c_str());
  if (!record.request.empty()) line.append(R"(,"request":)").append(record.request);
}

void FormatAuditRecord(std::string& lines, const AuditRecord& record) {
  for (const KeyAccess& access : record.keys) {
    if (access.branch && record.succeeded && access.branch != record.succeeded) continue;
    BeginAuditLine(lines, record);
    lines.append(R"(,"operation":")").append(access.operation).append("\"");
    AppendAuditField(lines, R"(,"key":)", std::string_view(access.key).substr(0, kMaxAuditedKeyBytes));
    if (!access.range_end.empty())
      AppendAuditField(lines, R"(,"range_end":)",
                       std::string_view(access.range_end).substr(0, kMaxAuditedKeyBytes));
    if (access.revision > 0) lines += fmt::format(R"(,"requested_revision":{})", access.revision);
    lines += "}\n";
  }
  if (!record.keys.empty()) return;
  BeginAuditLine(lines, record);
  if (record.denied && !record.first_key.empty())
    AppendAuditField(lines, R"(,"key":)", record.first_key.substr(0, kMaxAuditedKeyBytes));
  lines += "}\n";
}

// A full disk or a crash can leave a part of a record, which would make the next one unreadable too.
bool EndsWithinALine(const std::string& output) {
  std::error_code error;  // Also set for anything but a regular file.
  const std::uintmax_t size = std::filesystem::file_size(output, error);
  std::string last;
  return !error && size > 0 && files::ReadAt(output, size - 1, 1, last).ok() && last != "\n";
}

}  // namespace

class AuditLog::Output {
 public:
  Output(std::string name, std::size_t backlog_bytes)
      : name_(std::move(name)), limit_(backlog_bytes), queue_(EndsWithinALine(name_) ? "\n" : "") {}

  void Append(const AuditRecord& record, const std::string& lines) {
    const std::scoped_lock lock(mu_);
    if ((record.denied || IsBehind()) && !Admit(record, lines.size())) return;
    if (queue_.empty()) wake_.notify_one();
    queue_ += lines;
  }

  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }

  [[nodiscard]] std::string problem() const {
    const std::scoped_lock lock(mu_);
    std::vector<std::string> parts;
    if (unwritten_ > 0 && Clock::now() - taken_ > kWindow)
      parts.emplace_back(error_.ok() ? name_ + " takes no data" : MessageOf(error_));
    if (lost_ > 0 && Clock::now() - last_loss_ < kLossMemory)
      parts.push_back(fmt::format("{} records for {} were lost", lost_, name_));
    return JoinText(parts, "; ");
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Client = std::tuple<std::string, std::string, std::string>;  // User, host and method.
  struct Usage {
    int records = 0;
    std::uint64_t denials = 0;  // Those left out, like the next.
    std::uint64_t others = 0;
  };

  static constexpr std::chrono::seconds kWindow{1};
  static constexpr std::chrono::hours kLossMemory{1};
  static constexpr std::chrono::milliseconds kBatchPause{10};  // Saves a wake-up and three calls per record.
  static constexpr std::chrono::milliseconds kRetryPause{200};
  static constexpr std::size_t kMaxClients = 4096;  // Any others count as one.

  [[nodiscard]] bool IsBehind() const { return queue_.size() + unwritten_ > limit_ / 2; }

  bool Admit(const AuditRecord& record, std::size_t bytes) {
    EndWindowIfDue();
    Client client(record.user, record.address.substr(0, record.address.rfind(':')), record.method);
    if (clients_.size() >= kMaxClients && !clients_.contains(client)) client = {};
    Usage& usage = clients_[std::move(client)];
    if (usage.records < kRecordsPerClient && queue_.size() + unwritten_ + bytes <= limit_) {
      ++usage.records;
      return true;
    }
    ++(record.denied ? usage.denials : usage.others);
    ++dropped_;
    if (!IsBehind()) return false;
    ++lost_;
    last_loss_ = Clock::now();
    return false;
  }

  // While the output is behind, the window stays open, so that no client fills the rest of the backlog.
  void EndWindowIfDue() {
    if (IsBehind() || Clock::now() < window_end_) return;
    window_end_ = Clock::now() + kWindow;
    for (const auto& [client, usage] : std::exchange(clients_, {})) {
      const auto& [user, host, method] = client;
      for (const bool denied : {true, false}) {
        const std::uint64_t omitted = denied ? usage.denials : usage.others;
        if (omitted == 0) continue;
        BeginAuditLine(queue_, {.method = method,
                                .user = user,
                                .address = host,
                                .result = absl::ResourceExhaustedError("records were left out"),
                                .denied = denied});
        queue_ += fmt::format(",\"omitted\":{}}}\n", omitted);
      }
    }
  }

  void Run(const std::stop_token& stop) {
    std::string batch;
    for (bool last = false; !last; SleepUnlessStopped(stop, kBatchPause)) {
      std::unique_lock lock(mu_);
      const auto has_records = [this] { return !queue_.empty(); };
      clients_.empty() ? wake_.wait(lock, stop, has_records)
                       : wake_.wait_for(lock, stop, kWindow, has_records);
      last = stop.stop_requested();
      batch.swap(queue_);
      if (last) window_end_ = {};
      EndWindowIfDue();
      batch += queue_;
      queue_.clear();
      unwritten_ = batch.size();
      taken_ = Clock::now();
      lock.unlock();
      if (!batch.empty()) Write(batch, stop);
      batch.clear();
      if (batch.capacity() > limit_ / 8) batch.shrink_to_fit();
    }
  }

  void Write(std::string_view lines, const std::stop_token& stop) {
    for (bool failed = false;; SleepUnlessStopped(stop, kRetryPause)) {
      // The stop is read first, so that a failure from before it is followed by one more attempt.
      const bool is_last_attempt = stop.stop_requested();
      const absl::Status status = WriteLines(name_, lines);
      if (!status.ok() && !failed)
        LogWarning("the audit log fails; its records wait in memory",
                   {{"cause", std::string(MessageOf(status))}});
      if (status.ok() && failed) LogInfo("the audit log is written again", {{"output", name_}});
      failed = !status.ok();
      const bool gives_up = failed && is_last_attempt;
      if (gives_up)
        LogError("audit records are lost", {{"records", std::to_string(std::ranges::count(lines, '\n'))}});
      const std::scoped_lock lock(mu_);
      error_ = status;
      unwritten_ = gives_up ? 0 : lines.size();
      if (unwritten_ == 0) return;
    }
  }

  const std::string name_;
  const std::size_t limit_;
  std::atomic<std::uint64_t> dropped_{0};
  mutable std::mutex mu_;  // Guards the fields up to the thread.
  std::condition_variable_any wake_;
  std::string queue_;
  std::size_t unwritten_ = 0;  // Bytes of the batch that the thread took at `taken_`.
  Clock::time_point taken_;
  absl::Status error_;
  std::map<Client, Usage> clients_;
  Clock::time_point window_end_;
  std::uint64_t lost_ = 0;
  Clock::time_point last_loss_;
  Thread thread_{"cairn-audit", [this](const std::stop_token& stop) { Run(stop); }};
};

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(Options options) {
  for (const std::string& output : options.outputs) {
    std::string_view nothing;
    if (const absl::Status opened = WriteLines(output, nothing); !opened.ok())
      return absl::InvalidArgumentError(opened.message());
  }
  return std::unique_ptr<AuditLog>(new AuditLog(std::move(options)));
}

AuditLog::AuditLog(Options options) : prefixes_(std::move(options.prefixes)) {
  for (std::string& output : options.outputs)
    outputs_.push_back(std::make_unique<Output>(std::move(output), options.backlog_bytes));
  AppendMarker("start");
}

AuditLog::~AuditLog() { AppendMarker("stop"); }

// A start without a stop before it shows a crash, which loses the latest records.
void AuditLog::AppendMarker(std::string_view event) {
  if (prefixes_.empty()) return;
  std::vector<std::string> quoted(prefixes_.size());
  std::ranges::transform(prefixes_, quoted.begin(), JsonString);
  Append({.method = event, .request = fmt::format(R"({{"prefixes":[{}]}})", JoinText(quoted, ","))});
}

void AuditLog::Append(const AuditRecord& record) {
  std::string lines;
  lines.reserve(512);
  FormatAuditRecord(lines, record);
  if (lines.empty()) return;
  for (const auto& output : outputs_) output->Append(record, lines);
}

std::uint64_t AuditLog::dropped() const {
  std::uint64_t dropped = 0;
  for (const auto& output : outputs_) dropped += output->dropped();
  return dropped;
}

std::string AuditLog::problem() const {
  for (const auto& output : outputs_) {
    if (std::string problem = output->problem(); !problem.empty()) return problem;
  }
  return "";
}

std::string DescribeRequest(const Method& method, std::string_view bytes) {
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
  if (!protobuf::util::MessageToJsonString(*request, &json, options).ok()) return "";
  const auto parsed = ParseJson<nlohmann::ordered_json>(json);
  return parsed.is_discarded() ? "" : DumpJson(parsed, {.ascii = true});
}

}  // namespace cairn::kv::api
