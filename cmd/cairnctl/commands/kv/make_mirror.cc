#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/destination.h"
#include "cmd/cairnctl/commands/kv/mirror.h"
#include "kv/client/failure.h"

namespace cairn::ctl {
namespace {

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

class MakeMirrorCommand final : public Command {
 public:
  const Usage& usage() const override { return kMakeMirrorUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("prefix", &prefix_, "the prefix of the keys to mirror")
        .Add("dest-prefix", &destination_prefix_, "the prefix that they have at the destination")
        .Add("no-dest-prefix", &no_destination_prefix_, "strip the prefix at the destination")
        .Add("rev", &revision_, "mirror changes from this revision on; 0: current keys, then changes")
        .Add("max-txn-ops", &max_operations_,
             "how many operations a transaction at the destination may have");
    destination_.AddFlags(flags);
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.arguments.size() != 1) {
      return context.Fail(BadArguments("make-mirror takes one destination argument"));
    }
    if (no_destination_prefix_ && !destination_prefix_.empty()) {
      return context.Fail(
          BadArguments("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one"));
    }
    if (absl::Status status = Check(); !status.ok()) return context.Fail(status);
    if (absl::Status status = context.PrepareClient(); !status.ok()) return context.Fail(status);
    const auto destination = destination_.Connect(context, parsed.arguments[0]);
    if (!destination.ok()) return context.Fail(destination.status());

    MirrorOptions options;
    options.prefix = prefix_;
    if (!no_destination_prefix_) {
      options.destination_prefix = destination_prefix_.empty() ? prefix_ : destination_prefix_;
    }
    options.revision = revision_;
    options.max_operations = max_operations_;
    options.call = context.call_options();
    const absl::Status end =
        Mirror(context.client(), **destination, std::move(options)).Run([&](std::int64_t total) {
          return context.Out(fmt::format("{}\n", total)) == kSuccess ? absl::OkStatus()
                                                                     : absl::AbortedError("");
        });
    // Out() has already reported an output error.
    return absl::IsAborted(end) && end.message().empty() ? static_cast<int>(kError) : context.Fail(end);
  }

 private:
  absl::Status Check() const {
    if (max_operations_ < 1) return BadArguments("--max-txn-ops must be at least 1");
    return absl::OkStatus();
  }

  std::string prefix_;
  std::string destination_prefix_;
  bool no_destination_prefix_ = false;
  std::int64_t revision_ = 0;
  std::int64_t max_operations_ = 128;
  Destination destination_;
};

}  // namespace

std::unique_ptr<Command> NewMakeMirrorCommand() { return std::make_unique<MakeMirrorCommand>(); }

}  // namespace cairn::ctl
