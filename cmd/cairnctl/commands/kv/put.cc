#include "cmd/cairnctl/commands/kv/put.h"

#include <absl/functional/function_ref.h>
#include <fmt/format.h>

#include <cstdio>
#include <deque>
#include <string>
#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/cli/input_file.h"
#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/cli/ttl.h"
#include "cmd/cairnctl/commands/kv/put_line.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/pipeline.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

std::string WhyConditionFailed(const PutCondition& condition, const pb::RangeResponse& found) {
  if (found.kvs().empty()) return "does not exist";
  if (condition.revision == 0) return "already exists";
  const std::int64_t revision = found.kvs(0).mod_revision();
  if (condition.revision.value_or(revision) == revision) return "has another value";
  return fmt::format("was last changed at revision {}, not {}", revision, *condition.revision);
}

using kv::client::Pipeline;
namespace v1 = kv::client::v1;

struct PutFileProgress {
  std::deque<std::uint64_t> in_flight;  // Line numbers; bounded by the pipeline's window.
  std::uint64_t written = 0;
  absl::Status rejected;  // The first rejected line; later lines may have been written.
};

absl::Status ForEachPut(InputLineReader& reader, InputLineReader::Mode mode,
                        absl::FunctionRef<absl::Status(std::uint64_t number, const PutLine& put)> take) {
  while (const std::optional<std::string> line = reader.Next()) {
    const absl::StatusOr<std::optional<PutLine>> put = ParsePutLine(*line, mode);
    if (!put.ok()) return BadArguments(fmt::format("line {} {}", reader.number(), MessageOf(put.status())));
    if (put->has_value()) CAIRN_RETURN_IF_ERROR(take(reader.number(), **put));
  }
  return reader.status().ok() ? absl::OkStatus() : BadArguments(std::string(MessageOf(reader.status())));
}

absl::StatusOr<InputFile> OpenValidated(const std::string& path, InputLineReader::Mode mode) {
  if (mode == InputLineReader::Mode::kRaw) return InputFile::Open(path);
  CAIRN_ASSIGN_OR_RETURN(InputFile file, InputFile::OpenText(path));
  InputLineReader reader(file.get(), mode);
  bool is_first = true;
  const absl::Status status = ForEachPut(reader, mode, [&is_first](std::uint64_t number, const PutLine& put) {
    // A spreadsheet's caption above the title row is exported as a key without a value.
    if (put.value.empty() || !std::exchange(is_first, false) || !IsTitleRow(put)) return absl::OkStatus();
    return BadArguments(fmt::format("line {} is a title row: remove it, and any caption above it", number));
  });
  CAIRN_RETURN_IF_ERROR(file.status());
  if (!status.ok())
    return BadArguments(fmt::format("{}. Nothing was written (--raw loads exact bytes)", MessageOf(status)));
  CAIRN_RETURN_IF_ERROR(file.Rewind());
  return file;
}

// Implements `put --from-file`: puts each line's tab-separated key and value, in order. "-" is standard
// input. Text is fully validated before the first write.
absl::Status PutFile(CommandContext& context, const std::string& path, const PutFlags& flags,
                     InputLineReader::Mode mode) {
  CAIRN_ASSIGN_OR_RETURN(const InputFile file, OpenValidated(path, mode));
  context.ReserveStdin();  // The path may be /dev/stdin.
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  PutFileProgress progress;
  const auto on_response = [&progress](std::uint64_t /*number*/, const v1::PipelineAnswer& response) {
    if (response.code() == 0) {
      ++progress.written;
    } else if (progress.rejected.ok()) {
      progress.rejected =
          absl::Status(static_cast<absl::StatusCode>(response.code()),
                       fmt::format("line {}: {}", progress.in_flight.front(), response.message()));
    }
    progress.in_flight.pop_front();
  };
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<Pipeline> pipeline,
                         Pipeline::Open(context.client(), on_response, {.call = context.call_options()}));
  InputLineReader reader(file.get(), mode);
  const auto send = [&](std::uint64_t number, const PutLine& put) -> absl::Status {
    pb::RequestOp command;
    CAIRN_ASSIGN_OR_RETURN(*command.mutable_request_put(),
                           flags.Request({std::string(put.key), std::string(put.value)}));
    progress.in_flight.push_back(number);
    CAIRN_RETURN_IF_ERROR(pipeline->Send(std::move(command)));
    while (!progress.in_flight.empty() && progress.rejected.ok() && !reader.HasInput(/*wait_ms=*/50))
      CAIRN_RETURN_IF_ERROR(pipeline->Poll());  // So that a rejection is reported while the input pauses.
    return progress.rejected;
  };
  absl::Status status = ForEachPut(reader, mode, send);
  // Puts sent before an error still take effect, so wait for them.
  const absl::Status end = pipeline->Flush();
  if (!end.ok()) status = end;
  if (status.ok()) status = progress.rejected;
  absl::Status printed = context.Out(fmt::format("{} keys written\n", progress.written));
  return status.ok() ? printed : status;
}

constexpr Usage kPutUsage = {
    .path = "put",
    .arguments = "<key> [value]",
    .summary = "Puts the given key into the store",
    .details =
        "Without a value it is read from standard input, byte for byte and up to 128 MiB.\n"
        "A value that begins with a dash needs -- before it.\n"
        "If the condition of an --if flag does not hold, nothing is written and the exit code is 1.\n"
        "A file has a key, a tab and its value on each line. Its lines take effect in their order,\n"
        "each once, also when members fail meanwhile; etcd and its gRPC proxy do not support this.\n"
        "The file is UTF-8 or UTF-16, validated before the first write. Byte order marks, the CR of CRLF\n"
        "and blank lines are dropped. A third column or a title row is an error. Use --raw for any other "
        "bytes.",
    .examples =
        "cairnctl put greeting hello\n"
        "cairnctl put greeting -- -v           a value that begins with a dash\n"
        "cairnctl put settings < settings.json\n"
        "cairnctl put greeting hi --prev-kv    prints the previous value\n"
        "cairnctl put greeting hi --ttl 30s    expires after 30 seconds\n"
        "cairnctl put greeting hi --if-absent\n"
        "cairnctl put greeting hi --if-rev 7   if unchanged; `get -w jsonl` shows the revision\n"
        "cairnctl put --from-file keys.tsv     many at once, in the order of the lines",
};

absl::StatusOr<std::string> ReadValueFromStdin() {
  CAIRN_ASSIGN_OR_RETURN(InputFile input, InputFile::Open("-"));
  absl::StatusOr<std::string> value = input.ReadRest(kMaxRequestInputBytes, "the value from standard input");
  if (absl::IsOutOfRange(value.status()))
    return BadInput(fmt::format("nothing was written: {}", MessageOf(value.status())));
  return value;
}

struct PutCommandFlags {
  PutFlags request;
  std::string ttl;
  bool if_absent = false;
  std::int64_t if_revision = 0;
  std::string if_value;
  std::string file;
  bool raw = false;

  void AddTo(FlagSet& flags) {
    request.AddTo(flags);
    flags.Add("ttl", &ttl, "delete the key after this time, such as 30s or 2h, by a new lease")
        .Add("if-absent", &if_absent, "write only if the key does not exist")
        .Add("if-rev", &if_revision, "write only if the key was last changed at this revision")
        .Add("if-value", &if_value, "write only if the key has this value")
        .Add("from-file", &file, "put the keys and values in this file; - is standard input")
        .Add("raw", &raw, "with --from-file: keep every byte but LF, and write each line as it is read");
  }
};

absl::StatusOr<PutCondition> PutConditionOf(const CommandContext& context, const PutCommandFlags& flags) {
  PutCondition condition;
  if (context.flags().IsSet("if-rev")) condition.revision = flags.if_revision;
  if (context.flags().IsSet("if-value")) condition.value = flags.if_value;
  if (flags.if_revision < 0) return BadArguments("--if-rev must not be negative");
  if (flags.if_absent && (condition.revision || condition.value))
    return BadArguments("--if-absent excludes --if-rev and --if-value");
  if (flags.if_absent) condition.revision = 0;
  if (!flags.file.empty() && (condition.revision || condition.value || context.flags().IsSet("ttl")))
    return BadArguments("--ttl and the --if flags are for one key, not for --from-file");
  return condition;
}

absl::StatusOr<std::optional<std::chrono::seconds>> PutLifetimeOf(const CommandContext& context,
                                                                  const PutCommandFlags& flags) {
  if (!context.flags().IsSet("ttl")) return std::nullopt;
  if (context.flags().IsSet("lease") || flags.request.ignore_lease)
    return BadArguments("--ttl excludes --lease and --ignore-lease");
  const std::optional<std::chrono::seconds> ttl = ParseTtl(flags.ttl);
  if (!ttl || ttl->count() <= 0) return BadArguments("--ttl takes a positive time, such as 30s, 10m or 2d");
  return ttl;
}

absl::StatusOr<pb::PutResponse> PutWithNewLease(CommandContext& context, pb::PutRequest request,
                                                const PutCondition& condition,
                                                std::chrono::seconds lifetime) {
  kv::client::Lease& leases = context.client().lease();
  CAIRN_ASSIGN_OR_RETURN(const pb::LeaseGrantResponse lease,
                         leases.Grant(lifetime, 0, context.call_options()));
  if (lease.ttl() > lifetime.count())
    context.Err(fmt::format("The server raised the TTL to its minimum of {}s.\n", lease.ttl()));
  request.set_lease(lease.id());
  absl::StatusOr<pb::PutResponse> response = PutIf(context, request, condition);
  // After an unknown outcome the lease stays, because revoking it could delete the key early.
  if (!response.ok() && kv::client::OutcomeOf(response.status()) == kv::client::Outcome::kNotApplied)
    leases.Revoke(lease.id(), context.call_options()).IgnoreError();
  return response;
}

absl::Status RunPut(CommandContext& context, const Arguments& arguments, const PutCommandFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const PutCondition condition, PutConditionOf(context, flags));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::chrono::seconds> lifetime, PutLifetimeOf(context, flags));
  if (!flags.file.empty()) {
    if (arguments.empty())
      return PutFile(context, flags.file, flags.request,
                     flags.raw ? InputLineReader::Mode::kRaw : InputLineReader::Mode::kText);
    return BadArguments("with --from-file, keys and values are in the file");
  }
  std::vector<std::string> words = arguments;
  if (flags.request.WantsInput(words)) {
    context.ReserveStdin();
    CAIRN_ASSIGN_OR_RETURN(std::string value, ReadValueFromStdin());
    words.push_back(std::move(value));
  }
  CAIRN_ASSIGN_OR_RETURN(const pb::PutRequest request, flags.request.Request(words));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const pb::PutResponse response,
                         lifetime ? PutWithNewLease(context, request, condition, *lifetime)
                                  : PutIf(context, request, condition));
  return context.Write(context.printer().Put(response));
}

}  // namespace

absl::StatusOr<pb::PutResponse> PutIf(CommandContext& context, const pb::PutRequest& put,
                                      const PutCondition& condition) {
  pb::TxnRequest request;
  const auto compare = [&](pb::Compare::CompareTarget target) {
    pb::Compare* const equal = request.add_compare();
    equal->set_key(put.key());
    equal->set_target(target);
    return equal;
  };
  if (condition.revision) compare(pb::Compare::MOD)->set_mod_revision(*condition.revision);
  if (condition.value) compare(pb::Compare::VALUE)->set_value(*condition.value);
  if (request.compare().empty()) return context.client().kv().Put(put, context.call_options());
  *request.add_success()->mutable_request_put() = put;
  pb::RangeRequest& read = *request.add_failure()->mutable_request_range();
  read.set_key(put.key());
  read.set_keys_only(true);
  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response,
                         context.client().kv().Txn(request, context.call_options()));
  if (response.responses().empty()) return absl::InternalError("the server's response lacks the result");
  if (!response.succeeded()) {
    return absl::FailedPreconditionError(
        fmt::format("nothing was written: {} {}", Quoted(put.key()),
                    WhyConditionFailed(condition, response.responses(0).response_range())));
  }
  pb::PutResponse result = response.responses(0).response_put();
  *result.mutable_header() = response.header();
  return result;
}

constexpr CliCommand kPutCommand = {kPutUsage, WithFlags<PutCommandFlags, RunPut>};

}  // namespace cairn::ctl
