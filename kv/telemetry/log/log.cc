#include "kv/telemetry/log/log.h"

#include <absl/strings/str_replace.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>
#include <syslog.h>
#include <systemd/sd-journal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "kv/model/text.h"
#include "kv/telemetry/log/queued_sink.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv {
namespace {

std::atomic<LogFormat> line_format{LogFormat::kText};

spdlog::level::level_enum LevelOf(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarning:
      return spdlog::level::warn;
    case LogLevel::kError:
      return spdlog::level::err;
    case LogLevel::kFatal:
      return spdlog::level::critical;
  }
  return spdlog::level::info;
}

std::string TextFieldValue(const std::string& value) {
  std::string escaped = EscapeUnprintable(absl::StrReplaceAll(value, {{"\\", "\\\\"}, {"\"", "\\\""}}));
  if (!value.empty() && escaped.find_first_of(" \\") == std::string::npos) return escaped;
  return fmt::format("\"{}\"", escaped);
}

std::string FormatLine(std::string_view message, std::initializer_list<LogField> fields) {
  const bool json = line_format.load(std::memory_order_relaxed) == LogFormat::kJson;
  return json ? FieldsAsJson(message, fields) : LineAsText(message, fields);
}

void Log(spdlog::level::level_enum level, std::string_view message, std::initializer_list<LogField> fields) {
  spdlog::logger& logger = *spdlog::default_logger_raw();
  if (!logger.should_log(level)) return;
  const std::string line = FormatLine(message, fields);
  logger.log(level, spdlog::string_view_t(line.data(), line.size()));
}

// spdlog 1.10's own journal sink skips the formatter, which completes a JSON line.
class JournalSink final : public spdlog::sinks::base_sink<std::mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    constexpr std::array kPriorities = {LOG_DEBUG, LOG_DEBUG, LOG_INFO, LOG_WARNING, LOG_ERR, LOG_CRIT};
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    sd_journal_send("MESSAGE=%.*s", static_cast<int>(line.size() - 1), line.data(), "PRIORITY=%d",
                    kPriorities.at(static_cast<std::size_t>(message.level)), nullptr);
  }
  void flush_() override {}
};

// Without a journal, libsystemd drops lines silently.
bool GoesToJournal(const std::string& output) {
  return output == kJournalOutput && ::access("/run/systemd/journal/socket", W_OK) == 0;
}

// These two return 0 or an errno.
int SendToJournal(std::string_view& lines) {
  while (!lines.empty()) {
    const std::size_t length = lines.find('\n');
    const int result = sd_journal_send("MESSAGE=%.*s", static_cast<int>(length), lines.data(), "PRIORITY=%d",
                                       LOG_INFO, nullptr);
    if (result < 0) return -result;
    lines.remove_prefix(length + 1);
  }
  return 0;
}

int WriteToDescriptor(int descriptor, std::string_view& lines) {
  constexpr int kPipeTimeoutMs = 1000;
  while (!lines.empty()) {
    const ssize_t count = ::write(descriptor, lines.data(), lines.size());
    const int error = errno;
    pollfd writable{.fd = descriptor, .events = POLLOUT, .revents = 0};
    if (count >= 0) {
      lines.remove_prefix(static_cast<std::size_t>(count));
    } else if (error != EINTR && (error != EAGAIN || ::poll(&writable, 1, kPipeTimeoutMs) <= 0)) {
      return error;
    }
  }
  return 0;
}

// Throws spdlog_ex.
spdlog::sink_ptr OpenSink(const std::string& output, const LogSettings& settings) {
  namespace sinks = spdlog::sinks;
  if (GoesToJournal(output)) return std::make_shared<JournalSink>();
  if (output == "stderr" || output == kJournalOutput) return std::make_shared<sinks::stderr_sink_mt>();
  if (output == "stdout") return std::make_shared<sinks::stdout_sink_mt>();
  std::error_code error;
  if (settings.rotate_bytes == 0 || std::filesystem::is_other(output, error))
    return std::make_shared<sinks::basic_file_sink_mt>(output);
  return std::make_shared<sinks::rotating_file_sink_mt>(output, settings.rotate_bytes,
                                                        settings.rotated_files);
}

// Never destroyed: its thread may be blocked in a write when the process exits.
const std::shared_ptr<QueuedSink>& AllOutputs() {
  constexpr std::size_t kBacklogBytes = 2 << 20;
  static const auto* const outputs =
      new std::shared_ptr(std::make_shared<QueuedSink>(kBacklogBytes, [](std::uint64_t lines) {
        return FormatLine("log lines were dropped, because an output is read too slowly",
                          {{"lines", std::to_string(lines)}});
      }));
  return *outputs;
}

// Libraries log the cause of an abort just before it.
void OnAbort(int signal) {
  AllOutputs()->DrainInSignalHandler();
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

void FlushLogAtTheEnd() {
  std::atexit([] { FlushLog(); });
  std::signal(SIGABRT, OnAbort);
}

// The stream's lock keeps the log's own lines out of the middle of these. They go first between two parts, or
// they would wait for the whole backlog.
int WriteToStream(std::FILE* stream, std::string_view& lines) {
  constexpr std::size_t kPartBytes = 32 << 10;
  int error = 0;
  while (error == 0 && !lines.empty()) {
    FlushLog(std::chrono::milliseconds(10));
    const std::size_t size = std::min(lines.find('\n', kPartBytes), lines.size() - 1) + 1;
    std::string_view part = lines.substr(0, size);
    ::flockfile(stream);
    error = WriteToDescriptor(::fileno(stream), part);
    ::funlockfile(stream);
    lines.remove_prefix(size - part.size());
  }
  return error;
}

}  // namespace

absl::Status WriteLines(const std::string& output, std::string_view& lines) {
  int error = 0;
  if (GoesToJournal(output)) {
    error = SendToJournal(lines);
  } else if (output == "stdout" || output == "stderr" || output == kJournalOutput) {
    error = WriteToStream(output == "stdout" ? stdout : stderr, lines);
  } else {
    const UniqueFd file(::open(output.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600));
    error = file.valid() ? WriteToDescriptor(file.get(), lines) : errno;
  }
  if (error == 0) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("cannot write {}: {}", output, ErrnoText(error)));
}

std::string LineAsText(std::string_view message, std::initializer_list<LogField> fields) {
  std::string line = EscapeUnprintable(message);
  for (const LogField& field : fields) line += fmt::format(" {}={}", field.key, TextFieldValue(field.value));
  return line;
}

std::string FieldsAsJson(std::string_view message, std::initializer_list<LogField> fields) {
  std::string members = "\"msg\":" + JsonString(message);
  for (const LogField& field : fields)
    members += fmt::format(",{}:{}", JsonString(field.key), JsonString(field.value));
  return members;
}

absl::Status ReopenLog(const LogSettings& settings) {
  const std::string pattern = settings.format == LogFormat::kJson
                                  ? R"({"level":"%l","ts":"%Y-%m-%dT%H:%M:%S.%eZ",%v})"
                                  : "%Y-%m-%dT%H:%M:%S.%eZ %-7l %v";
  std::vector<spdlog::sink_ptr> sinks;
  for (const std::string& output : settings.outputs) {
    try {
      sinks.push_back(OpenSink(output, settings));
    } catch (const spdlog::spdlog_ex& error) {
      return absl::InvalidArgumentError(fmt::format("--log-outputs: {}", error.what()));
    }
    sinks.back()->set_formatter(
        std::make_unique<spdlog::pattern_formatter>(pattern, spdlog::pattern_time_type::utc));
  }
  AllOutputs()->SetOutputs(std::move(sinks));
  return absl::OkStatus();
}

absl::Status SetUpLog(const LogSettings& settings) {
  CAIRN_RETURN_IF_ERROR(ReopenLog(settings));
  auto logger = std::make_shared<spdlog::logger>("cairnd", AllOutputs());
  logger->set_level(LevelOf(settings.level));
  line_format.store(settings.format, std::memory_order_relaxed);
  spdlog::set_default_logger(std::move(logger));
  static std::once_flag registered;
  std::call_once(registered, FlushLogAtTheEnd);
  return absl::OkStatus();
}

void FlushLog(std::chrono::milliseconds timeout) { AllOutputs()->Drain(timeout); }

void LogDebug(std::string_view message, std::initializer_list<LogField> fields) {
  Log(spdlog::level::debug, message, fields);
}
void LogInfo(std::string_view message, std::initializer_list<LogField> fields) {
  Log(spdlog::level::info, message, fields);
}
void LogWarning(std::string_view message, std::initializer_list<LogField> fields) {
  Log(spdlog::level::warn, message, fields);
}
void LogError(std::string_view message, std::initializer_list<LogField> fields) {
  Log(spdlog::level::err, message, fields);
}

void LimitedWarning::Log(const std::string& cause, Clock::time_point now) {
  absl::ReleasableMutexLock lock(&mu_);
  if (now >= window_end_) {
    window_end_ = now + kWindow;
    logged_ = 0;
  }
  if (logged_ == kBurst) {
    ++suppressed_;
    return;
  }
  ++logged_;
  const std::uint64_t suppressed = std::exchange(suppressed_, 0);
  lock.Release();
  LogWarning(message_, {{"cause", cause}, {"suppressed", std::to_string(suppressed)}});
}

}  // namespace cairn::kv
