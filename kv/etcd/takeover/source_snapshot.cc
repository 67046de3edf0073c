#include "kv/etcd/takeover/source_snapshot.h"

#include <fcntl.h>

#include <tuple>
#include <utility>

#include "kv/model/monotonic_time.h"
#include "kv/store/range/scratch_file.h"
#include "kv/telemetry/log/log.h"

namespace cairn::kv::etcd::takeover {
namespace {

// The kernel would write gigabytes back at once, and the log's syncs would wait behind them.
constexpr std::uint64_t kWritebackBytes = 4 << 20;

class DownloadedFile final : public recovery::BackupBytesInput {
 public:
  explicit DownloadedFile(std::unique_ptr<ScratchFile> file) : file_(std::move(file)) {}

  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::uint64_t size() const override { return file_->size(); }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    return file_->ReadAt(offset, length, out);
  }

 private:
  const std::string name_ = "etcd's snapshot";
  const std::unique_ptr<ScratchFile> file_;
};

}  // namespace

Progress LoggedProgress(std::function<absl::Status()> check) {
  return [check = std::move(check), checked = MonotonicNow(), logged = MonotonicNow()](
             std::string_view work, std::uint64_t done, std::uint64_t total) mutable {
    const absl::Time now = MonotonicNow();
    if (now - checked < absl::Milliseconds(20)) return absl::OkStatus();
    checked = now;
    if (now - logged >= absl::Seconds(5)) {
      logged = now;
      LogInfo(
          "working on etcd's snapshot",
          {{"work", std::string(work)}, {"done", std::to_string(done)}, {"total", std::to_string(total)}});
    }
    return check();
  };
}

absl::StatusOr<Snapshot> DownloadSnapshot(Source& source, const Scratch& scratch, Progress progress) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<ScratchFile> file,
                         ScratchFile::Open(scratch.path, scratch.reserve_bytes));
  CAIRN_ASSIGN_OR_RETURN(const std::size_t endpoint, source.CurrentEndpoint());
  const auto append = [&](const pb::SnapshotResponse& part) {
    if (file->size() == 0) CAIRN_RETURN_IF_ERROR(file->CheckFreeSpace(part.remaining_bytes()));
    CAIRN_RETURN_IF_ERROR(file->Append(part.blob()));
    if (file->size() % kWritebackBytes < part.blob().size())
      std::ignore = ::sync_file_range(file->descriptor(), 0, 0, SYNC_FILE_RANGE_WRITE);
    return progress("downloading", file->size(), file->size() + part.remaining_bytes());
  };
  CAIRN_RETURN_IF_ERROR(source.NewClient(endpoint)->maintenance().Snapshot(endpoint, {}, append));
  return Snapshot::Open(std::make_unique<DownloadedFile>(std::move(file)), recovery::BackupDigest::kRequired,
                        std::move(progress));
}

}  // namespace cairn::kv::etcd::takeover
