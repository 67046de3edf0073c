#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/history/change_report.h"
#include "cmd/cairnctl/commands/history/known_leases.h"
#include "cmd/cairnctl/commands/transfer/record_reader.h"

namespace cairn::ctl {

// Writes records in their order, in transactions that fit the server's limits.
class ImportWriter {
 public:
  struct Totals {
    std::int64_t written = 0;  // In a dry run, what would be written.
    std::int64_t created = 0;  // Only a dry run counts these two.
    std::int64_t changed = 0;
    std::int64_t with_new_lease = 0;
    std::int64_t expired = 0;  // Left out, because their lease has ended.
    std::int64_t first_revision = 0;
    std::int64_t last_revision = 0;
  };

  // With a `dry_run` report, it lists the differences there and changes nothing. Both must outlive it.
  ImportWriter(CommandContext& context, ChangeReport* dry_run)
      : context_(context), dry_run_(dry_run), leases_(context) {}

  // Asks the server whether the record exceeds its request limit, without writing it.
  absl::Status CheckSize(const KeyRecord& record);
  absl::Status Add(KeyRecord record);
  absl::Status Flush();

  [[nodiscard]] const Totals& totals() const { return totals_; }
  // After an error, the first line that is not known to be written.
  [[nodiscard]] std::uint64_t pending_line() const { return pending_line_; }

 private:
  using Batch = std::span<const KeyRecord>;

  // The lease to write the record with: 0 for none, and nullopt if the key has expired.
  absl::StatusOr<std::optional<std::int64_t>> LeaseFor(const KeyRecord& record);
  absl::Status Send(Batch batch);
  absl::Status Write(Batch batch);
  absl::Status Compare(Batch batch);

  CommandContext& context_;
  ChangeReport* const dry_run_;
  KnownLeases leases_;
  absl::flat_hash_map<std::int64_t, std::int64_t> granted_;  // By the lease in the file.
  std::vector<KeyRecord> batch_;
  std::size_t batch_bytes_ = 0;
  std::uint64_t pending_line_ = 1;
  Totals totals_;
};

}  // namespace cairn::ctl
