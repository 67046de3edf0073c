#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/history/change_report.h"
#include "cmd/cairnctl/commands/history/known_leases.h"
#include "cmd/cairnctl/commands/transfer/record_reader.h"
#include "cmd/cairnctl/commands/usage/quota_forecast.h"
#include "kv/client/pipeline.h"
#include "kv/model/range.h"

namespace cairn::ctl {

// Writes records in transactions that fit the server's limits, or lists what they would change.
//
// Several transactions are in flight in a pipeline, which keeps their order; against etcd there is only one.
// A transaction that is rejected is repeated alone, after those behind it. That is safe because no key is in
// flight twice. The last one waits for all others, since a file may end with a key that marks it as complete.
class ImportWriter {
 public:
  struct Options {
    ChangeReport* dry_run = nullptr;  // If set, nothing is written. Must outlive the writer.
    bool include_leased = false;
  };
  struct Totals {
    std::int64_t written = 0;  // In a dry run, what would be written.
    std::int64_t created = 0;  // Only a dry run counts these two.
    std::int64_t changed = 0;
    std::int64_t with_new_lease = 0;
    std::int64_t expired = 0;  // Left out, because their lease has ended.
    std::int64_t held = 0;     // Left out, because they are on another lease.
    std::int64_t first_revision = 0;
    std::int64_t last_revision = 0;
    std::string common_prefix = {};  // Of the keys that were sent.
  };

  ImportWriter(CommandContext& context, Options options);  // `context` must outlive it.

  // Asks the server whether the record exceeds its request limit, without writing it.
  absl::Status CheckSize(const KeyRecord& record);
  absl::Status Add(KeyRecord record);
  // Waits for the transactions in flight, and sends no further records.
  absl::Status Drain();
  absl::Status Flush();

  [[nodiscard]] const Totals& totals() const { return totals_; }
  // The first record that is not known to be written.
  [[nodiscard]] RecordPosition pending() const;
  // After a dry run, the error that would stop the import.
  [[nodiscard]] absl::Status Foreseen() const;

 private:
  struct Row {
    KeyRecord record;               // With the lease to write it with.
    std::int64_t stored_lease = 0;  // What the key is expected to have.
    bool has_new_lease = false;
    bool is_held = false;
  };
  using Batch = std::span<Row>;

  // Sets the lease to write the row with. Returns false if the key has expired.
  absl::StatusOr<bool> ChooseLease(Row& row);
  absl::StatusOr<std::int64_t> Grant(std::chrono::seconds ttl);
  absl::Status Dispatch();
  void OnAnswer(const v1::PipelineAnswer& answer);
  absl::Status Send(Batch batch);
  absl::Status Write(Batch batch);
  [[nodiscard]] bool IsGuarded(const Row& row) const;
  [[nodiscard]] pb::TxnRequest TxnOf(Batch batch) const;
  enum class Values : std::uint8_t { kOmit, kRead };
  // Reads the keys, and leaves out the rows whose key another lease holds. Returns a version for each row.
  absl::StatusOr<std::vector<mvccpb::KeyValue>> ReadStored(Batch batch, Values values);
  void CountWritten(Batch batch, std::int64_t revision);
  absl::Status Preview(Batch batch);
  void Probe(Batch batch);

  CommandContext& context_;
  const Options options_;
  KnownLeases leases_;
  absl::flat_hash_map<std::int64_t, std::int64_t> granted_for_;  // By the lease in the file.
  absl::flat_hash_set<std::size_t> leased_keys_;       // Hashes of those that this import has put on a lease.
  std::optional<std::vector<kv::KeyRange>> readable_;  // Unset until a request is denied.
  std::optional<QuotaForecast> quotas_;                // Only in a dry run.
  absl::Status foreseen_;
  std::int64_t foreseen_bytes_ = 0;

  std::size_t max_batch_keys_;
  std::vector<Row> batch_;
  std::size_t batch_bytes_ = 0;
  std::deque<std::vector<Row>> in_flight_;
  std::deque<std::vector<Row>> rejected_;
  absl::flat_hash_set<std::size_t> unwritten_keys_;  // Hashes, for all three.
  RecordPosition current_;
  std::optional<RecordPosition> failed_;
  Totals totals_;
  bool has_sent_ = false;
  bool tried_pipeline_ = false;
  std::unique_ptr<kv::client::Pipeline> pipeline_;
};

}  // namespace cairn::ctl
