#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/output/go_text.h"

namespace cairn::ctl {
namespace {

constexpr Usage kCompactionUsage = {
    .path = "compaction",
    .arguments = "<revision>",
    .summary = "Compacts the history of keys",
    .details =
        "Afterwards reads and watches from before the revision are rejected; the present state is untouched.",
    .examples =
        "cairnctl compaction 1234\n"
        "cairnctl compaction --physical 1234   waits until the responding member has removed the old "
        "versions",
};

class CompactionCommand final : public Command {
 public:
  const Usage& usage() const override { return kCompactionUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("physical", &physical_, "wait until old versions are physically removed");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.arguments.size() != 1)
      return context.Fail(BadArguments("compaction command needs 1 argument"));
    const absl::StatusOr<std::int64_t> revision = ParseInt(parsed.arguments[0], 10);
    if (!revision.ok()) return context.Fail(revision.status());
    if (absl::Status status = context.PrepareClient(); !status.ok()) return context.Fail(status);
    pb::CompactionRequest request;
    request.set_revision(*revision);
    request.set_physical(physical_);
    const absl::StatusOr<pb::CompactionResponse> response =
        context.client().kv().Compact(request, context.call_options());
    if (!response.ok()) return context.Fail(response.status());
    return context.Out(fmt::format("compacted revision {}\n", *revision));
  }

 private:
  bool physical_ = false;
};

}  // namespace

std::unique_ptr<Command> NewCompactionCommand() { return std::make_unique<CompactionCommand>(); }

}  // namespace cairn::ctl
