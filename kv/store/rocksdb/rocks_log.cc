#include "kv/store/rocksdb/rocks_log.h"

#include <algorithm>
#include <array>
#include <cstdarg>
#include <cstdio>
#include <utility>

namespace cairn::kv {
namespace {

// Warnings of a healthy store: ingested files have no unique ID, closing cancels a compaction, and a
// checkpoint pauses file deletions that are already paused.
bool IsRoutineWarning(std::string_view text) {
  return text.find("SST file opened without unique ID") != std::string_view::npos ||
         text.find("File Deletions ") != std::string_view::npos ||
         text.find("Compaction error: Shutdown in progress") != std::string_view::npos;
}

class RocksLog final : public rocksdb::Logger {
 public:
  explicit RocksLog(std::function<void(std::string_view)> on_warning)
      : rocksdb::Logger(rocksdb::WARN_LEVEL), on_warning_(std::move(on_warning)) {}

  using rocksdb::Logger::Logv;
  void Logv(const rocksdb::InfoLogLevel level, const char* format, va_list values) override {
    if (level < GetInfoLogLevel() || !on_warning_) return;  // Also drops the startup dump of options.
    std::array<char, 1024> line{};                          // Longer lines are truncated.
    const int length = std::vsnprintf(line.data(), line.size(), format, values);
    if (length <= 0) return;
    std::string_view warning(line.data(),
                             std::min<std::size_t>(static_cast<std::size_t>(length), line.size() - 1));
    while (warning.ends_with('\n')) warning.remove_suffix(1);
    if (!IsRoutineWarning(warning)) on_warning_(warning);
  }

 private:
  const std::function<void(std::string_view)> on_warning_;
};

}  // namespace

std::shared_ptr<rocksdb::Logger> MakeRocksLog(std::function<void(std::string_view warning)> on_warning) {
  return std::make_shared<RocksLog>(std::move(on_warning));
}

}  // namespace cairn::kv
