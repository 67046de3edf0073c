#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/cli/input_file.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/cli/signals.h"
#include "cmd/cairnctl/cli/suggested_command.h"
#include "cmd/cairnctl/commands/history/change_report.h"
#include "cmd/cairnctl/commands/transfer/import_writer.h"
#include "cmd/cairnctl/commands/transfer/record_reader.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
#include "kv/client/failure.h"
#include "kv/model/text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kImportUsage = {
    .path = "import",
    .arguments = "[file]",
    .summary = "Writes the keys of a file that `export`, etcdctl or Consul made",
    .details =
        "Reads objects such as {\"key\":\"a\",\"value\":\"b\"}, one after another or in an array, or the "
        "output of\n"
        "`etcdctl get -w json` or `consul kv export`, from the file or from standard input. Checks all of "
        "it\n"
        "first, and then writes it in several transactions. Overwrites existing keys and deletes none; "
        "`undo`\n"
        "takes an import back.\n"
        "A file of plain objects whose keys or values all look like base64 is rejected without --base64.\n"
        "A leased key keeps its lease if the cluster has it. Otherwise it gets a new one, which expires "
        "after\n"
        "the time that was left at the export. A key is left out if the file gives no such time, or if it "
        "is\n"
        "now on another lease. The exit code is then 1, unless --leases skip allows that.\n"
        "A dry run also exits with 1 if a permission, an alarm or a prefix's quota would stop the import.",
    .examples =
        "cairnctl import app.jsonl --dry-run   lists what would change\n"
        "cairnctl import app.jsonl\n"
        "cairnctl import app.jsonl --prefix /app/ --dest-prefix /copy/\n"
        "consul kv export app/ | cairnctl import --dest-prefix /\n"
        "cairnctl undo /app/ --prefix --to 8   takes back an import that began in revision 9",
};

struct ImportFlags {
  bool dry_run = false;
  bool pretty = false;
  bool include_leased = false;
  std::string prefix;
  std::string destination;
  std::string leases = "keep";
  std::string base64;

  // Null for an unknown value.
  [[nodiscard]] std::optional<Base64Fields> Base64() const {
    if (base64 == "all") return Base64Fields::kAll;
    if (base64 == "values") return Base64Fields::kValues;
    return base64.empty() || base64 == "none" ? std::optional(Base64Fields::kNone) : std::nullopt;
  }

  void AddTo(FlagSet& flags) {
    flags.Add("dry-run", &dry_run, "list the keys to create (+), change (~) and skip (!), and write nothing")
        .Add("pretty", &pretty, "with --dry-run: show the changed lines")
        .Add("include-leased", &include_leased, "also take keys from their live leases")
        .Add("prefix", &prefix, "import only the keys with this prefix")
        .Add("dest-prefix", &destination,
             "replace --prefix by this one; without --prefix, put it before each key")
        .Add("base64", &base64,
             "what to decode in objects that do not show their format: none, values or all",
             {"none", "values", "all"})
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
    CAIRN_ASSIGN_OR_RETURN(InputFile file, InputFile::OpenText(arguments.empty() ? "-" : arguments[0]));
    CAIRN_ASSIGN_OR_RETURN(const KeyRecord largest, CheckFile(file));
    if (losses_.consul_flags > 0)
      context.Err(
          fmt::format("Warning: Consul's flags of {} are not imported.\n", KeyCount(losses_.consul_flags)));

    context.ReserveStdin();
    CAIRN_RETURN_IF_ERROR(context.PrepareClient());
    ChangeReport report(context, {.pretty = flags_.pretty});
    ImportWriter writer(
        context, {.dry_run = flags_.dry_run ? &report : nullptr, .include_leased = flags_.include_leased});
    if (!largest.key.empty()) CAIRN_RETURN_IF_ERROR(writer.CheckSize(largest));
    std::optional<DeferredSignals> deferred;
    if (!flags_.dry_run) deferred.emplace();
    absl::Status status =
        ForEachRecord(file, flags_.dry_run ? "" : "Importing", [&writer](KeyRecord& record) {
          CAIRN_RETURN_IF_ERROR(writer.Add(std::move(record)));
          return DeferredSignals::pending() ? absl::CancelledError("interrupted") : absl::OkStatus();
        });
    if (status.ok()) status = writer.Flush();
    const absl::Status drained = status.ok() ? status : writer.Drain();
    if (!status.ok()) {
      const auto is_unknown = [](const absl::Status& error) {
        return !error.ok() && kv::client::OutcomeOf(error) == kv::client::Outcome::kUnknown;
      };
      context.Err(StopNote(context, writer,
                           is_unknown(drained) || (!DeferredSignals::pending() && is_unknown(status))));
    }
    status.Update(report.Flush());
    status.Update(context.Write(context.options().format == "simple" ? Summary(writer.totals())
                                                                     : JsonSummary(writer.totals())));
    status.Update(writer.Foreseen());
    status.Update(CheckNoneLeftOut(writer.totals()));
    return status;
  }

 private:
  absl::Status CheckUsage(const std::string& format, const std::vector<std::string>& arguments) const {
    if (arguments.size() > 1 || (arguments.empty() && isatty(STDIN_FILENO) != 0))
      return BadArguments("import needs one file, or its input from a pipe");
    if (flags_.leases != "keep" && flags_.leases != "drop" && flags_.leases != "skip")
      return BadFeature("--leases takes keep, drop or skip");
    if (!flags_.Base64()) return BadFeature("--base64 takes none, values or all");
    if (flags_.pretty && !flags_.dry_run) return BadArguments("--pretty needs --dry-run");
    // Elsewhere --prefix is a switch, so `--prefix --dry-run` is an easy mistake.
    if (flags_.prefix == "--dry-run" || flags_.destination == "--dry-run")
      return BadArguments("--prefix and --dest-prefix need a value");
    if (format == "simple" || (!flags_.dry_run && format.starts_with("json"))) return absl::OkStatus();
    return BadFeature("import supports the output formats simple, json and jsonl, and a dry run only simple");
  }

  // The first pass. Returns the largest record, and leaves the file at its start.
  absl::StatusOr<KeyRecord> CheckFile(InputFile& file) {
    KeyRecord largest;
    const absl::Status checked = ForEachRecord(file, "Checking", [&largest](KeyRecord& record) {
      if (record.key.size() + record.value.size() > largest.key.size() + largest.value.size())
        largest = record;
      return absl::OkStatus();
    });
    CAIRN_RETURN_IF_ERROR(file.status());
    if (!checked.ok()) return BadInput(fmt::format("{}. Nothing was written", MessageOf(checked)));
    CAIRN_RETURN_IF_ERROR(file.Rewind());
    if (file.size() == 0)
      return BadInput("the input is empty, as after an export that failed before its first key");
    if (losses_.limited)
      return BadInput("the dump was made with --limit, and lacks the further keys. Nothing was written");
    if (losses_.likely_base64 == Base64Fields::kNone || !flags_.base64.empty()) return largest;
    const bool keys_too = losses_.likely_base64 == Base64Fields::kAll;
    return BadInput(
        fmt::format("the {} look like base64, as in {}. Nothing was written: --base64 {}, and --base64 none "
                    "stores them as they are",
                    keys_too ? "keys" : "values", keys_too ? "etcdctl's JSON" : "a file for Consul",
                    keys_too ? "all decodes keys and values" : "values decodes them"));
  }

  absl::Status CheckNoneLeftOut(const ImportWriter::Totals& totals) const {
    if (flags_.leases == "skip" || totals.expired + totals.held == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("the import leaves out {}; --leases skip accepts that, and {}",
                    KeyCount(totals.expired + totals.held),
                    totals.held > 0 ? "--include-leased takes keys from their leases"
                                    : "--leases drop writes keys without their leases"));
  }

  // Visits the records that the flags select, as they are to be written. An empty `step` shows no progress.
  absl::Status ForEachRecord(InputFile& file, std::string_view step,
                             absl::FunctionRef<absl::Status(KeyRecord&)> visit) {
    ProgressBar bar(step, step.empty() ? 0 : file.size());
    unselected_ = 0;
    const auto select = [&](KeyRecord& record) {
      bar.Show(static_cast<std::uint64_t>(std::ftell(file.get())));
      if (!record.key.starts_with(flags_.prefix) ||
          (flags_.leases == "skip" && (record.lease != 0 || record.ttl))) {
        ++unselected_;
        return absl::OkStatus();
      }
      if (record.key.replace(0, flags_.prefix.size(), flags_.destination).empty())
        return BadInput(fmt::format("{}: the key is empty without its prefix", record.position.Text()));
      if (flags_.leases == "drop") {
        record.dropped_lease = std::exchange(record.lease, 0);
        record.ttl.reset();
      }
      return visit(record);
    };
    CAIRN_ASSIGN_OR_RETURN(losses_,
                           ReadRecords(file.get(), select, flags_.Base64().value_or(Base64Fields::kNone)));
    return absl::OkStatus();
  }

  // With `unknown_outcome`, revisions after the last known one may be the import's too.
  [[nodiscard]] std::string StopNote(const CommandContext& context, const ImportWriter& writer,
                                     bool unknown_outcome) const {
    const ImportWriter::Totals& totals = writer.totals();
    std::string text =
        fmt::format("The import stopped at {}. It can be repeated.\n", writer.pending().Text());
    if (flags_.dry_run || totals.written == 0) return text;
    const std::string& common = totals.common_prefix;
    const std::string undo =
        fmt::format("undo --prefix{} --to {} -- {}",
                    unknown_outcome ? "" : fmt::format(" --from {}", totals.last_revision),
                    totals.first_revision - 1, kv::ShellWord(common.substr(0, common.find('\0'))));
    return text + fmt::format(
                      "On cairn, this lists what the import and any other client changed below its prefix "
                      "meanwhile, and asks before it takes that back: {}\n",
                      ConnectionFlagsOf(context.options()).Ctl(undo));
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
          std::pair(totals.held, "Left out, because another lease has the key now (see --include-leased)"),
          std::pair(unselected_, "Left out by --prefix or --leases")}) {
      if (keys > 0) text += fmt::format("{}: {}.\n", note, KeyCount(keys));
    }
    return text;
  }

  [[nodiscard]] std::string JsonSummary(const ImportWriter::Totals& totals) const {
    return JsonLine()
        .Number("written", totals.written)
        .Number("skipped", totals.expired + totals.held + unselected_)
        .Number("first_revision", totals.first_revision)
        .Number("last_revision", totals.last_revision)
        .Line();
  }

  ImportFlags flags_;
  std::int64_t unselected_ = 0;
  RecordLosses losses_;
};

absl::Status RunImport(CommandContext& context, const Arguments& arguments, const ImportFlags& flags) {
  return KeyImporter(flags).Run(context, arguments);
}

}  // namespace

constexpr CliCommand kImportCommand = {kImportUsage, WithFlags<ImportFlags, RunImport>};

}  // namespace cairn::ctl
