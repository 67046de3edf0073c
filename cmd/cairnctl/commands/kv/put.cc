#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <string>
#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/conditional_put.h"
#include "cmd/cairnctl/commands/kv/put_file.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "kv/model/moment.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kPutUsage = {
    .path = "put",
    .arguments = "<key> [value]",
    .summary = "Puts the given key into the store",
    .details =
        "Without a value it is read from standard input, to its end and byte for byte.\n"
        "A value that begins with a dash needs -- before it.\n"
        "If the condition of an --if flag does not hold, nothing is written and the exit code is 1.\n"
        "A file has a key, a tab and its value on each line. Its lines take effect in their order,\n"
        "each once, also when members fail meanwhile; etcd and its gRPC proxy do not support this.\n"
        "The file is UTF-8 text, validated before the first write. Byte order marks, the CR of CRLF\n"
        "and blank lines are dropped. Use --raw for any other bytes.",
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

absl::StatusOr<std::string> ReadAll(std::FILE* file) {
  std::string text;
  char buffer[64 << 10];
  while (const std::size_t count = std::fread(buffer, 1, sizeof(buffer), file)) text.append(buffer, count);
  if (std::ferror(file) != 0) {
    return BadArguments(fmt::format("cannot read the value from standard input: {}", ErrnoText(errno)));
  }
  return text;
}

class PutCommand final : public Command {
 public:
  const Usage& usage() const override { return kPutUsage; }
  void AddFlags(FlagSet& flags) override {
    flags_.AddTo(flags);
    given_ = &flags;
    flags.Add("ttl", &ttl_, "delete the key after this time, such as 30s or 2h, by a new lease")
        .Add("if-absent", &if_absent_, "write only if the key does not exist")
        .Add("if-rev", &if_revision_, "write only if the key was last changed at this revision")
        .Add("if-value", &if_value_, "write only if the key has this value")
        .Add("from-file", &file_, "put the keys and values in this file; - is standard input")
        .Add("raw", &raw_, "with --from-file: keep every byte but LF, and write each line as it is read");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (absl::Status status = ReadTtlAndCondition(); !status.ok()) return context.Fail(status);
    if (!file_.empty()) {
      if (parsed.arguments.empty())
        return PutFile(context, file_, flags_, raw_ ? LineReader::Mode::kRaw : LineReader::Mode::kText);
      return context.Fail(BadArguments("with --from-file, keys and values are in the file"));
    }
    std::vector<std::string> arguments = parsed.arguments;
    if (flags_.WantsInput(arguments)) {
      context.ReserveStdin();
      absl::StatusOr<std::string> value = ReadAll(stdin);
      if (!value.ok()) return context.Fail(value.status());
      arguments.push_back(*std::move(value));
    }
    const absl::StatusOr<pb::PutRequest> request = flags_.Request(arguments);
    if (!request.ok()) return context.Fail(request.status());
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    const absl::StatusOr<pb::PutResponse> response = Put(context, *request);
    if (!response.ok()) return context.Fail(response.status());
    return context.Out(context.printer().Put(*response));
  }

 private:
  absl::Status ReadTtlAndCondition() {
    if (given_->IsSet("if-rev")) condition_.revision = if_revision_;
    if (given_->IsSet("if-value")) condition_.value = if_value_;
    if (if_revision_ < 0) return BadArguments("--if-rev must not be negative");
    if (if_absent_ && (condition_.revision || condition_.value))
      return BadArguments("--if-absent excludes --if-rev and --if-value");
    if (if_absent_) condition_.revision = 0;
    if (!file_.empty() && (condition_.revision || condition_.value || given_->IsSet("ttl")))
      return BadArguments("--ttl and the --if flags are for one key, not for --from-file");
    if (!given_->IsSet("ttl")) return absl::OkStatus();
    if (given_->IsSet("lease") || flags_.ignore_lease)
      return BadArguments("--ttl excludes --lease and --ignore-lease");
    // A plain number means seconds, as for `lease grant` and `lock --ttl`.
    const auto parsed = kv::ParseMoment(std::ranges::all_of(ttl_, absl::ascii_isdigit) ? ttl_ + "s" : ttl_);
    const auto* const time = parsed.ok() ? std::get_if<std::chrono::milliseconds>(&*parsed) : nullptr;
    if (time == nullptr || time->count() <= 0 || ttl_.starts_with('-'))
      return BadArguments("--ttl takes a positive time, such as 30s, 10m or 2d");
    lifetime_ = std::chrono::ceil<std::chrono::seconds>(*time);
    return absl::OkStatus();
  }

  absl::StatusOr<pb::PutResponse> Put(CommandContext& context, pb::PutRequest request) const {
    if (!lifetime_) return PutIf(context, request, condition_);
    kv::client::Lease& leases = context.client().lease();
    CAIRN_ASSIGN_OR_RETURN(const pb::LeaseGrantResponse lease,
                           leases.Grant(*lifetime_, 0, context.call_options()));
    if (lease.ttl() > lifetime_->count())
      context.Err(fmt::format("The server raised the TTL to its minimum of {}s.\n", lease.ttl()));
    request.set_lease(lease.id());
    absl::StatusOr<pb::PutResponse> response = PutIf(context, request, condition_);
    // After an unknown outcome the lease stays, because revoking it could delete the key early.
    if (!response.ok() && kv::client::OutcomeOf(response.status()) == kv::client::Outcome::kNotApplied)
      leases.Revoke(lease.id(), context.call_options()).IgnoreError();
    return response;
  }

  const FlagSet* given_ = nullptr;
  PutFlags flags_;
  std::string ttl_;
  bool if_absent_ = false;
  std::int64_t if_revision_ = 0;
  std::string if_value_;
  std::optional<std::chrono::seconds> lifetime_;
  PutCondition condition_;
  std::string file_;
  bool raw_ = false;
};

}  // namespace

std::unique_ptr<Command> NewPutCommand() { return std::make_unique<PutCommand>(); }

}  // namespace cairn::ctl
