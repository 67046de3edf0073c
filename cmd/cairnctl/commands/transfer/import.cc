#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/cli/input_file.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/history/change_report.h"
#include "cmd/cairnctl/commands/history/known_leases.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/commands/transfer/record_reader.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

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

// Within the servers' default limits. Send() splits a batch for a server with lower ones.
constexpr std::size_t kImportBatchKeys = 128;
constexpr std::size_t kImportBatchBytes = 512 << 10;
// A transaction is at most this much larger than its only put.
constexpr std::size_t kTxnWrapperBytes = 16;

pb::PutRequest PutOfRecord(const KeyRecord& record) {
  pb::PutRequest put;
  put.set_key(record.key);
  put.set_value(record.value);
  put.set_lease(record.lease);
  return put;
}

absl::Status ImportWriter::CheckSize(const KeyRecord& record) {
  // A transaction without comparisons never takes its failure branch.
  pb::TxnRequest probe;
  pb::PutRequest& put = *probe.add_failure()->mutable_request_put();
  put.set_key(record.key);
  put.set_value(record.value.substr(std::min(kTxnWrapperBytes, record.value.size())));
  absl::Status status = context_.client().kv().RepeatableTxn(probe, context_.call_options()).status();
  // A dry run needs neither permission nor space to write, and the writes name the line that lacks them.
  if (absl::IsPermissionDenied(status) || status.message() == kv::errors::NoSpace().message())
    return absl::OkStatus();
  if (!ExceedsMemberLimits(status)) return status;
  return BadInput(
      fmt::format("line {}: {} bytes exceed the server's --max-request-bytes. Nothing was written",
                  record.line, record.key.size() + record.value.size()));
}

// A leased key must not become permanent, or a lock would never be released. If its lease exists here, the
// key stays on it, because its owner may still renew it. Otherwise a new lease lasts as long as the old one
// had left, and the keys that shared the old one share it.
absl::StatusOr<std::optional<std::int64_t>> ImportWriter::LeaseFor(const KeyRecord& record) {
  if (record.lease == 0 && !record.ttl) return std::optional(record.lease);
  if (record.lease != 0) {
    CAIRN_ASSIGN_OR_RETURN(const bool exists, leases_.Exists(record.lease));
    if (exists) return std::optional(record.lease);
  }
  if (record.ttl.value_or(0) == 0) return std::nullopt;
  ++totals_.with_new_lease;
  if (dry_run_ != nullptr) return std::optional(record.lease);
  if (const auto known = granted_.find(record.lease); known != granted_.end())
    return std::optional(known->second);
  CAIRN_ASSIGN_OR_RETURN(const auto lease, context_.client().lease().Grant(std::chrono::seconds(*record.ttl),
                                                                           0, context_.call_options()));
  if (record.lease != 0) granted_[record.lease] = lease.id();
  return std::optional(lease.id());
}

absl::Status ImportWriter::Add(KeyRecord record) {
  const std::size_t bytes = record.key.size() + record.value.size();
  // A transaction may put a key only once.
  const bool repeated = std::ranges::find(batch_, record.key, &KeyRecord::key) != batch_.end();
  if (repeated || batch_.size() == kImportBatchKeys || batch_bytes_ + bytes > kImportBatchBytes)
    CAIRN_RETURN_IF_ERROR(Flush());
  if (batch_.empty()) pending_line_ = record.line;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::int64_t> lease, LeaseFor(record));
  if (!lease) {
    ++totals_.expired;
    return absl::OkStatus();
  }
  record.lease = *lease;
  batch_bytes_ += bytes;
  batch_.push_back(std::move(record));
  return absl::OkStatus();
}

absl::Status ImportWriter::Flush() {
  batch_bytes_ = 0;
  return batch_.empty() ? absl::OkStatus() : Send(std::exchange(batch_, {}));
}

absl::Status ImportWriter::Send(Batch batch) {
  pending_line_ = batch.front().line;
  absl::Status status = dry_run_ != nullptr ? Compare(batch) : Write(batch);
  if (status.ok()) totals_.written += std::ssize(batch);
  const bool lease_ended = status.message() == kv::errors::LeaseNotFound().message();
  // These rejections change nothing, and halving finds the record that caused them.
  if (batch.size() > 1 && (lease_ended || ExceedsMemberLimits(status) || absl::IsPermissionDenied(status))) {
    CAIRN_RETURN_IF_ERROR(Send(batch.first(batch.size() / 2)));
    return Send(batch.subspan(batch.size() / 2));
  }
  if (!lease_ended) return status;
  ++totals_.expired;
  return absl::OkStatus();
}

absl::Status ImportWriter::Write(Batch batch) {
  kv::client::Kv& store = context_.client().kv();
  if (batch.size() == 1) {
    // The largest value that a put can store does not fit in a transaction.
    CAIRN_ASSIGN_OR_RETURN(const auto response,
                           store.Put(PutOfRecord(batch.front()), context_.call_options()));
    totals_.last_revision = response.header().revision();
  } else {
    pb::TxnRequest request;
    for (const KeyRecord& record : batch) *request.add_success()->mutable_request_put() = PutOfRecord(record);
    CAIRN_ASSIGN_OR_RETURN(const auto response, store.Txn(request, context_.call_options()));
    totals_.last_revision = response.header().revision();
  }
  if (totals_.first_revision == 0) totals_.first_revision = totals_.last_revision;
  return absl::OkStatus();
}

absl::Status ImportWriter::Compare(Batch batch) {
  pb::TxnRequest reads;
  for (const KeyRecord& record : batch) reads.add_success()->mutable_request_range()->set_key(record.key);
  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse found,
                         context_.client().kv().Txn(reads, context_.call_options()));
  if (found.responses_size() != reads.success_size())
    return absl::InternalError("the server's response lacks a result");
  auto response = found.responses().begin();
  for (const KeyRecord& record : batch) {
    const auto& stored = (response++)->response_range().kvs();
    if (!stored.empty() && stored[0].value() == record.value && stored[0].lease() == record.lease) continue;
    ++(stored.empty() ? totals_.created : totals_.changed);
    KeyDifference difference;
    difference.before.set_key(record.key);
    if (!stored.empty()) difference.before = stored[0];
    difference.after.set_value(record.value);
    difference.after.set_lease(record.lease);
    difference.after.set_version(difference.before.version() + 1);
    CAIRN_RETURN_IF_ERROR(dry_run_->Difference(difference));
  }
  return absl::OkStatus();
}

constexpr Usage kImportUsage = {
    .path = "import",
    .arguments = "[file]",
    .summary = "Writes the keys of a file that `export` made",
    .details =
        "Reads objects such as {\"key\":\"a\",\"value\":\"b\"}, one after another or in an array, from the "
        "file or\n"
        "from standard input. Checks all of them first, and then writes them in order, in several "
        "transactions.\n"
        "Overwrites existing keys and deletes none; `undo` takes an import back.\n"
        "A leased key keeps its lease if the cluster has it. Otherwise it gets a new one, which expires "
        "after\n"
        "the time that was left at the export.\n"
        "The last example reads a dump that `etcdctl get -w json` made, without its leased keys.",
    .examples =
        "cairnctl import app.jsonl --dry-run   lists what would change\n"
        "cairnctl import app.jsonl\n"
        "cairnctl import app.jsonl --prefix /app/ --dest-prefix /copy/\n"
        "cairnctl undo /app/ --prefix --to 8   takes back an import that began in revision 9\n"
        "jq '.kvs[] | select(.lease | not) | {key_base64: .key, value_base64: (.value // \"\")}' dump.json | "
        "cairnctl import",
};

struct ImportFlags {
  bool dry_run = false;
  bool pretty = false;
  std::string prefix;
  std::string destination;
  std::string leases = "keep";

  void AddTo(FlagSet& flags) {
    flags.Add("dry-run", &dry_run, "list the keys to create (+) and change (~), and write nothing")
        .Add("pretty", &pretty, "with --dry-run: show the changed lines")
        .Add("prefix", &prefix, "import only the keys with this prefix")
        .Add("dest-prefix", &destination,
             "replace --prefix by this one; without --prefix, put it before each key")
        .Add("leases", &leases,
             "keep: leased keys expire; drop: they become permanent; skip: they are left out",
             {"keep", "drop", "skip"});
  }
};

// Reads the file twice: first to validate every record, and then to write them.
class KeyImporter {
 public:
  explicit KeyImporter(ImportFlags flags) : flags_(std::move(flags)) {}

  absl::Status Run(CommandContext& context, const Arguments& arguments) {
    CAIRN_RETURN_IF_ERROR(CheckUsage(context.options().format, arguments));
    if (!context.flags().IsSet("dest-prefix")) flags_.destination = flags_.prefix;
    CAIRN_ASSIGN_OR_RETURN(InputFile file, InputFile::OpenRewindable(arguments.empty() ? "-" : arguments[0]));
    KeyRecord largest;
    const absl::Status checked = ForEachRecord(file, "Checking", [&largest](KeyRecord& record) {
      if (record.key.size() + record.value.size() > largest.key.size() + largest.value.size())
        largest = record;
      return absl::OkStatus();
    });
    if (!checked.ok()) return BadInput(fmt::format("{}. Nothing was written", MessageOf(checked)));

    context.ReserveStdin();
    CAIRN_RETURN_IF_ERROR(context.PrepareClient());
    ChangeReport report(context, {.pretty = flags_.pretty});
    ImportWriter writer(context, flags_.dry_run ? &report : nullptr);
    if (!largest.key.empty()) CAIRN_RETURN_IF_ERROR(writer.CheckSize(largest));
    absl::Status status =
        ForEachRecord(file, flags_.dry_run ? "" : "Importing",
                      [&writer](KeyRecord& record) { return writer.Add(std::move(record)); });
    if (status.ok()) status = writer.Flush();
    if (!status.ok())
      context.Err(fmt::format("The import stopped at line {}. It can be repeated.\n", writer.pending_line()));
    status.Update(report.Flush());
    status.Update(context.Write(context.options().format == "simple" ? Summary(writer.totals())
                                                                     : JsonSummary(writer.totals())));
    return status;
  }

 private:
  absl::Status CheckUsage(const std::string& format, const std::vector<std::string>& arguments) const {
    if (arguments.size() > 1 || (arguments.empty() && isatty(STDIN_FILENO) != 0))
      return BadArguments("import needs one file, or its input from a pipe");
    if (flags_.leases != "keep" && flags_.leases != "drop" && flags_.leases != "skip")
      return BadFeature("--leases takes keep, drop or skip");
    if (flags_.pretty && !flags_.dry_run) return BadArguments("--pretty needs --dry-run");
    // Elsewhere --prefix is a switch, so `--prefix --dry-run` is an easy mistake.
    if (flags_.prefix == "--dry-run" || flags_.destination == "--dry-run")
      return BadArguments("--prefix and --dest-prefix need a value");
    if (format == "simple" || (!flags_.dry_run && format.starts_with("json"))) return absl::OkStatus();
    return BadFeature("import supports the output formats simple, json and jsonl, and a dry run only simple");
  }

  // Visits the records that the flags select, as they are to be written. An empty `step` shows no progress.
  absl::Status ForEachRecord(InputFile& file, std::string_view step,
                             absl::FunctionRef<absl::Status(KeyRecord&)> visit) {
    CAIRN_RETURN_IF_ERROR(file.Rewind());
    ProgressBar bar(step, step.empty() ? 0 : file.size());
    RecordReader reader(file.get());
    unselected_ = 0;
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(std::optional<KeyRecord> record, reader.Next());
      if (!record) return absl::OkStatus();
      bar.Show(reader.bytes_read());
      if (!record->key.starts_with(flags_.prefix) ||
          (flags_.leases == "skip" && (record->lease != 0 || record->ttl))) {
        ++unselected_;
        continue;
      }
      if (record->key.replace(0, flags_.prefix.size(), flags_.destination).empty())
        return BadInput(fmt::format("line {}: the key is empty without its prefix", record->line));
      if (flags_.leases == "drop") {
        record->lease = 0;
        record->ttl.reset();
      }
      CAIRN_RETURN_IF_ERROR(visit(*record));
    }
  }

  [[nodiscard]] std::string Summary(const ImportWriter::Totals& totals) const {
    std::string text =
        fmt::format("{} {}", flags_.dry_run ? "Would import" : "Imported", KeyCount(totals.written));
    if (flags_.dry_run) {
      text += fmt::format(": {} new, {} changed, {} unchanged", totals.created, totals.changed,
                          totals.written - totals.created - totals.changed);
    } else if (totals.first_revision != totals.last_revision) {
      text += fmt::format(" in revisions {} to {}", totals.first_revision, totals.last_revision);
    } else if (totals.written > 0) {
      text += fmt::format(" in revision {}", totals.first_revision);
    }
    text += ".\n";
    for (const auto& [keys, note] :
         {std::pair(totals.with_new_lease, "With a new lease, which nobody renews"),
          std::pair(totals.expired, "Left out, because the lease is gone (see --leases)"),
          std::pair(unselected_, "Left out by --prefix or --leases")}) {
      if (keys > 0) text += fmt::format("{}: {}.\n", note, KeyCount(keys));
    }
    return text;
  }

  [[nodiscard]] std::string JsonSummary(const ImportWriter::Totals& totals) const {
    return JsonLine()
        .Number("written", totals.written)
        .Number("skipped", totals.expired + unselected_)
        .Number("first_revision", totals.first_revision)
        .Number("last_revision", totals.last_revision)
        .Line();
  }

  ImportFlags flags_;
  std::int64_t unselected_ = 0;
};

absl::Status RunImport(CommandContext& context, const Arguments& arguments, const ImportFlags& flags) {
  return KeyImporter(flags).Run(context, arguments);
}

}  // namespace

constexpr CliCommand kImportCommand = {kImportUsage, WithFlags<ImportFlags, RunImport>};

}  // namespace cairn::ctl
