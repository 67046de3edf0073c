#include <absl/container/flat_hash_map.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <deque>
#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/commands/transfer/base64_evidence.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kExportUsage = {
    .path = "export",
    .arguments = "<prefix>",
    .summary = "Prints the keys with a prefix as lines of JSON, which `import` reads",
    .details =
        "All keys are of one revision. Bytes that are not UTF-8 appear as key_base64 or value_base64.\n"
        "A leased key has its lease and the seconds that are left. History, users and roles are not\n"
        "included; `snapshot save` makes a full backup. `import` rejects the output of an interrupted "
        "export,\nalso an empty file, so an export without keys is one space.",
    .examples =
        "cairnctl export /app/ > app.jsonl\n"
        "cairnctl export \"\" --dry-run   counts all keys\n"
        "cairnctl export /app/ --dest-prefix /copy/ | cairnctl import",
};

constexpr std::int64_t kExportPageBytes = 4 << 20;
constexpr std::int64_t kExportPageKeysMax = 1000;
constexpr std::size_t kExportLeasesCached = 1 << 16;
constexpr std::int64_t kExportWalksMax = 32;

// Reads a range in pages, in linear time.
//
// etcd walks all keys of a request's range to count them, whatever the limit. While many pages are left, the
// next part of the keys is therefore listed first, so that each page can ask for exactly its own range.
class RangePager {
 public:
  // REQUIRES: `rest` has a revision.
  RangePager(CommandContext& context, pb::RangeRequest rest) : context_(context), rest_(std::move(rest)) {}

  absl::Status Run(kv::client::Kv::TakePiece take) {
    for (std::int64_t limit = 8;;) {
      pb::RangeRequest request = rest_;
      request.set_limit(limit);
      const bool is_listed = !listed_.empty();
      if (is_listed) {
        const auto end = listed_.begin() + std::min(limit, std::ssize(listed_));
        request.set_range_end(*(end - 1) + '\0');
        listed_.erase(listed_.begin(), end);
      }
      CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse page,
                             context_.client().kv().Get(request, context_.call_options()));
      CAIRN_RETURN_IF_ERROR(take(page));
      if (page.kvs().empty() || (!is_listed && !page.more())) return absl::OkStatus();
      rest_.set_key(page.kvs().rbegin()->key() + '\0');
      // A request cannot limit bytes, so each page's size is estimated from the one before.
      const std::int64_t fitting =
          page.kvs_size() * kExportPageBytes / static_cast<std::int64_t>(page.ByteSizeLong());
      limit = std::min({fitting + 1, 2 * limit, kExportPageKeysMax});
      if (!is_listed) part_ = std::max(part_, page.count() / kExportWalksMax);
      if (listed_.empty() && part_ > std::min(fitting, kExportPageKeysMax))
        CAIRN_RETURN_IF_ERROR(ListNextPart());
    }
  }

 private:
  absl::Status ListNextPart() {
    pb::RangeRequest request = rest_;
    request.set_limit(part_);
    request.set_keys_only(true);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse part,
                           context_.client().kv().Get(request, context_.call_options()));
    for (const mvccpb::KeyValue& kv : part.kvs()) listed_.push_back(kv.key());
    return absl::OkStatus();
  }

  CommandContext& context_;
  pb::RangeRequest rest_;
  std::int64_t part_ = 0;           // The number of keys to list at once.
  std::deque<std::string> listed_;  // The first keys of `rest_`.
};

// Streams a range. Continues in pages if the server cannot stream, as etcd, or if the stream breaks.
// REQUIRES: `request` has a revision.
absl::Status ReadWholeRange(CommandContext& context, const pb::RangeRequest& request,
                            kv::client::Kv::TakePiece take) {
  pb::RangeRequest rest = request;
  absl::Status taken;
  const auto advance = [&](const pb::RangeResponse& piece) {
    if (!piece.kvs().empty()) rest.set_key(piece.kvs().rbegin()->key() + '\0');
    return taken = take(piece);
  };
  absl::Status streamed = context.client().kv().Stream(request, context.call_options(), advance);
  if (!taken.ok() || !(absl::IsUnimplemented(streamed) || absl::IsAborted(streamed))) return streamed;
  return RangePager(context, std::move(rest)).Run(take);
}

// Writes lines of JSON so that the output ends inside an object until Finish().
//
// A signal can end the process between any two writes, and `import` would take whole lines for a whole
// export. No write therefore ends at an object's end, and none is so large that a pipe may take only a part
// of it.
class UnfinishedOutput {
 public:
  explicit UnfinishedOutput(CommandContext& context) : context_(context) {}

  absl::Status Write(std::string_view lines) {
    const std::string text = std::exchange(held_, {}).append(lines);
    std::string_view rest = text;
    while (rest.size() > kObjectEnd.size()) {
      std::size_t size = std::min<std::size_t>(rest.size(), PIPE_BUF);
      while (rest[size - 1] == '\n' || rest.substr(size).starts_with('\n')) --size;
      CAIRN_RETURN_IF_ERROR(context_.Write(rest.substr(0, size)));
      rest.remove_prefix(size);
    }
    held_ = rest;
    return absl::OkStatus();
  }
  absl::Status Finish() { return context_.Write(std::exchange(held_, {})); }

 private:
  static constexpr std::string_view kObjectEnd = "}\n";

  CommandContext& context_;
  std::string held_;
};

struct ExportFlags {
  std::string destination;
  std::int64_t revision = 0;
  bool prefix_flag = true;
  bool dry_run = false;

  void AddTo(FlagSet& flags) {
    flags.Add("rev", &revision, "the revision to export; 0: the current one")
        .Add("prefix", &prefix_flag, "accepted as by get; the argument is always a prefix")
        .Add("dest-prefix", &destination, "replace the prefix by this one")
        .Add("dry-run", &dry_run, "print only the number of keys and the size of the export");
  }
};

// Prints the keys of one export, and counts them for the summary.
class KeyExporter {
 public:
  KeyExporter(CommandContext& context, ExportFlags flags) : flags_(std::move(flags)), out_(context) {}

  absl::Status Run(CommandContext& context, const Arguments& arguments) {
    if (arguments.size() != 1)
      return BadArguments("export needs one prefix, or \"\" for all keys, and prints to standard output");
    if (flags_.revision < 0) return BadArguments("--rev must not be negative");
    prefix_ = arguments[0];
    if (!context.flags().IsSet("dest-prefix")) flags_.destination = prefix_;
    absl::Status status = Export(context);
    // Without this line, `import` would take the lines so far for a whole export.
    if (!status.ok() && !flags_.dry_run && isatty(STDOUT_FILENO) == 0 &&
        !out_.Write(JsonLine().Bytes("error", "the export is incomplete").Line()).ok())
      return status;
    status.Update(out_.Finish());
    // `import` rejects an empty file, which a killed export leaves. A space adds no line and no JSON value.
    if (status.ok() && keys_ == 0 && !flags_.dry_run) status = context.Write(" ");
    CAIRN_RETURN_IF_ERROR(status);
    const std::string summary =
        fmt::format("{} ({}) of revision {}{}.\n", KeyCount(keys_), HumanBytes(bytes_), flags_.revision,
                    leased_ == 0 ? "" : fmt::format(", {} with a lease", leased_));
    if (flags_.dry_run) return context.Write("Would export " + summary);
    context.Err("Exported " + summary);
    return absl::OkStatus();
  }

 private:
  absl::Status Export(CommandContext& context) {
    CAIRN_RETURN_IF_ERROR(context.PrepareClient());
    const GetFlags count{
        .order = "", .sort_by = "", .revision = flags_.revision, .prefix = true, .count_only = true};
    CAIRN_ASSIGN_OR_RETURN(pb::RangeRequest request, count.Request({prefix_}));
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse total,
                           context.client().kv().Get(request, context.call_options()));
    if (flags_.revision == 0) flags_.revision = total.header().revision();
    request.set_revision(flags_.revision);
    request.set_count_only(false);
    const bool prints_to_terminal = !flags_.dry_run && isatty(STDOUT_FILENO) != 0;
    ProgressBar bar("Exporting", prints_to_terminal ? 0 : static_cast<std::uint64_t>(total.count()));
    CAIRN_RETURN_IF_ERROR(ReadWholeRange(context, request, [&](const pb::RangeResponse& piece) {
      bar.Show(static_cast<std::uint64_t>(keys_));
      return Print(context, piece);
    }));
    if (keys_ == total.count()) return absl::OkStatus();
    return absl::DataLossError(
        fmt::format("the server counted {}, but sent {}", KeyCount(total.count()), keys_));
  }

  absl::Status Print(CommandContext& context, const pb::RangeResponse& piece) {
    std::string lines;
    for (const mvccpb::KeyValue& kv : piece.kvs()) {
      if (!kv.key().starts_with(prefix_))
        return absl::DataLossError("the server sent a key outside the prefix");
      const std::string key = flags_.destination + kv.key().substr(prefix_.size());
      if (key.empty())
        return BadArguments(fmt::format("the key {} is empty without its prefix", Quoted(kv.key())));
      JsonLine line;
      line.Bytes("key", key).Bytes("value", kv.value());
      // By this field, `import` knows that the line is ours, and its strings are text.
      if (IsBase64OfText(key) || IsBase64OfText(kv.value())) line.Number("revision", kv.mod_revision());
      if (kv.lease() != 0) {
        CAIRN_ASSIGN_OR_RETURN(const std::int64_t ttl, SecondsLeft(context, kv.lease()));
        line.Lease(kv.lease()).Number("ttl", ttl);
        ++leased_;
      }
      lines += line.Line();
    }
    keys_ += piece.kvs_size();
    bytes_ += lines.size();
    return flags_.dry_run ? absl::OkStatus() : out_.Write(lines);
  }

  absl::StatusOr<std::int64_t> SecondsLeft(CommandContext& context, std::int64_t lease) {
    if (const auto known = seconds_left_.find(lease); known != seconds_left_.end()) return known->second;
    if (seconds_left_.size() == kExportLeasesCached) seconds_left_.clear();
    CAIRN_ASSIGN_OR_RETURN(const auto left,
                           context.client().lease().TimeToLive(lease, kv::client::AttachedKeys::kLeaveOut,
                                                               context.call_options()));
    // The server rounds down, and reports -1 for a lease that has ended.
    return seconds_left_[lease] = left.ttl() < 0 ? 0 : std::max<std::int64_t>(left.ttl(), 1);
  }

  ExportFlags flags_;
  UnfinishedOutput out_;
  std::string prefix_;
  std::int64_t keys_ = 0;
  std::int64_t leased_ = 0;
  std::uint64_t bytes_ = 0;
  absl::flat_hash_map<std::int64_t, std::int64_t> seconds_left_;
};

absl::Status RunExport(CommandContext& context, const Arguments& arguments, const ExportFlags& flags) {
  return KeyExporter(context, flags).Run(context, arguments);
}

}  // namespace

constexpr CliCommand kExportCommand = {kExportUsage, WithFlags<ExportFlags, RunExport>};

}  // namespace cairn::ctl
