#include "cmd/cairnctl/commands/kv/mirror.h"

#include <fmt/format.h>

#include <algorithm>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/destination.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "kv/client/failure.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kProgressInterval{1000};
// Well below the server's request limit of 1.5 MiB. A single key may exceed it.
constexpr std::size_t kMaxBatchBytes = 512 * 1024;

constexpr Usage kMakeMirrorUsage = {
    .path = "make-mirror",
    .arguments = "<destination>",
    .summary = "Makes a mirror at the destination cluster",
    .details =
        "Copies keys and values, then every change, until it is interrupted; prints every 30 s how many it "
        "copied.\n"
        "Leases are not copied. Keys that only the destination has are left alone.",
    .examples =
        "cairnctl make-mirror standby.example:2379\n"
        "cairnctl make-mirror --prefix app/ --dest-prefix copy/ standby.example:2379   app/x becomes copy/x\n"
        "cairnctl make-mirror --prefix app/ --no-dest-prefix standby.example:2379      app/x becomes x\n"
        "cairnctl make-mirror --rev 1234 standby.example:2379                          only changes, from "
        "there on",
};

struct MakeMirrorFlags {
  std::string prefix;
  std::string destination_prefix;
  bool no_destination_prefix = false;
  std::int64_t revision = 0;
  std::int64_t max_operations = 128;
  Destination destination;

  void AddTo(FlagSet& flags) {
    flags.Add("prefix", &prefix, "the prefix of the keys to mirror")
        .Add("dest-prefix", &destination_prefix, "the prefix that they have at the destination")
        .Add("no-dest-prefix", &no_destination_prefix, "strip the prefix at the destination")
        .Add("rev", &revision, "mirror changes from this revision on; 0: current keys, then changes")
        .Add("max-txn-ops", &max_operations, "how many operations a transaction at the destination may have");
    destination.AddFlags(flags);
  }
};

absl::Status RunMakeMirror(CommandContext& context, const Arguments& arguments,
                           const MakeMirrorFlags& flags) {
  if (arguments.size() != 1) return BadArguments("make-mirror takes one destination argument");
  if (flags.no_destination_prefix && !flags.destination_prefix.empty()) {
    return BadArguments("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
  }
  if (flags.max_operations < 1) return BadArguments("--max-txn-ops must be at least 1");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const auto destination, flags.destination.Connect(context, arguments[0]));

  MirrorOptions options;
  options.prefix = flags.prefix;
  if (!flags.no_destination_prefix) {
    options.destination_prefix = flags.destination_prefix.empty() ? flags.prefix : flags.destination_prefix;
  }
  options.revision = flags.revision;
  options.max_operations = flags.max_operations;
  options.call = context.call_options();
  return Mirror(context.client(), *destination, std::move(options)).Run([&](std::int64_t total) {
    return context.Write(fmt::format("{}\n", total));
  });
}

}  // namespace

absl::Status Mirror::Run(OnReport on_report) {
  next_report_ = std::chrono::steady_clock::now() + options_.report_interval;
  if (options_.revision > 0) return CopyChanges({}, on_report);
  CAIRN_ASSIGN_OR_RETURN(const pb::ResponseHeader copied, CopyCurrentKeys(on_report));
  return CopyChanges(copied, on_report);
}

absl::StatusOr<pb::ResponseHeader> Mirror::CopyCurrentKeys(OnReport on_report) {
  const KeySpan span = PrefixSpan(options_.prefix);
  const auto copy = [&](const pb::RangeResponse& page) -> absl::Status {
    for (const mvccpb::KeyValue& kv : page.kvs()) {
      CAIRN_RETURN_IF_ERROR(FlushIfFull(kv.key().size() + kv.value().size()));
      AddPut(kv);
    }
    CAIRN_RETURN_IF_ERROR(Flush());
    return Report(on_report);
  };
  return source_.kv().ReadPages(span.key, span.end, options_.call, copy);
}

absl::Status Mirror::CopyChanges(const pb::ResponseHeader& copied, OnReport on_report) {
  const KeySpan span = PrefixSpan(options_.prefix);
  kv::client::WatchOptions options;
  options.key = span.key;
  options.range_end = span.end;
  options.start_revision = options_.revision;
  options.first_open_timeout = options_.call.timeout;
  options.progress_notify = true;
  kv::client::Watcher watcher(source_.endpoints(), std::move(options), copied);
  while (true) {
    CAIRN_RETURN_IF_ERROR(Report(on_report));
    const auto left = std::chrono::ceil<milliseconds>(next_report_ - std::chrono::steady_clock::now());
    const absl::StatusOr<pb::WatchResponse> response =
        watcher.Next(std::clamp<milliseconds>(left, milliseconds(0), kProgressInterval));
    if (absl::IsDeadlineExceeded(response.status())) {
      // A quiet watch must keep up with the revision, or it cannot resume after a compaction.
      watcher.RequestProgress();
      continue;
    }
    if (!response.ok()) return response.status();
    CAIRN_RETURN_IF_ERROR(CopyEvents(*response));
  }
}

absl::Status Mirror::CopyEvents(const pb::WatchResponse& response) {
  std::int64_t revision = 0;
  for (const mvccpb::Event& event : response.events()) {
    // One source revision becomes one destination revision.
    if (event.kv().mod_revision() != revision) CAIRN_RETURN_IF_ERROR(Flush());
    revision = event.kv().mod_revision();
    // No size limit applies, because the revision fitted into one request at the source.
    CAIRN_RETURN_IF_ERROR(FlushIfFull(0));
    if (event.type() == mvccpb::Event::DELETE) {
      AddDelete(event.kv().key());
    } else {
      AddPut(event.kv());
    }
  }
  return Flush();
}

absl::Status Mirror::Report(OnReport on_report) {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_report_) return absl::OkStatus();
  next_report_ = now + options_.report_interval;
  return on_report(total_);
}

std::string Mirror::DestinationOf(const std::string& key) const {
  CAIRN_ASSERT(key.starts_with(options_.prefix), "key is outside the mirrored prefix");
  return options_.destination_prefix + key.substr(options_.prefix.size());
}

void Mirror::AddPut(const mvccpb::KeyValue& kv) {
  pb::PutRequest& put = *batch_.add_success()->mutable_request_put();
  put.set_key(DestinationOf(kv.key()));
  put.set_value(kv.value());
  batch_bytes_ += put.key().size() + put.value().size();
  ++total_;
}

void Mirror::AddDelete(const std::string& key) {
  batch_.add_success()->mutable_request_delete_range()->set_key(DestinationOf(key));
  ++total_;
}

absl::Status Mirror::FlushIfFull(std::size_t bytes) {
  const bool full = batch_.success_size() >= options_.max_operations ||
                    (bytes > 0 && batch_bytes_ + bytes > kMaxBatchBytes);
  return full ? Flush() : absl::OkStatus();
}

absl::Status Mirror::Flush() {
  if (batch_.success().empty()) return absl::OkStatus();
  // Not retried: a delayed attempt could overwrite later changes.
  const absl::Status status = destination_.kv().Txn(batch_, options_.call).status();
  batch_.Clear();
  batch_bytes_ = 0;
  return status;
}

constexpr CliCommand kMakeMirrorCommand = {kMakeMirrorUsage, WithFlags<MakeMirrorFlags, RunMakeMirror>};

}  // namespace cairn::ctl
