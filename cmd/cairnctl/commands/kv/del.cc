#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/requests.h"

namespace cairn::ctl {
namespace {

constexpr Usage kDelUsage = {
    .path = "del",
    .arguments = "<key> [range_end]",
    .summary = "Removes the specified key or range of keys [key, range_end)",
    .details = "Prints the number of deleted keys.",
    .examples =
        "cairnctl del greeting\n"
        "cairnctl del --prefix app/            all keys that begin with app/\n"
        "cairnctl del a m                      keys from a up to, and not including, m\n"
        "cairnctl del greeting --prev-kv       prints the previous value",
};

class DelCommand final : public Command {
 public:
  const Usage& usage() const override { return kDelUsage; }
  void AddFlags(FlagSet& flags) override { flags_.AddTo(flags); }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    const absl::StatusOr<pb::DeleteRangeRequest> request = flags_.Request(parsed.arguments);
    if (!request.ok()) return context.Fail(request.status());
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    const absl::StatusOr<pb::DeleteRangeResponse> response =
        context.client().kv().Delete(*request, context.call_options());
    if (!response.ok()) return context.Fail(response.status());
    return context.Out(context.printer().Del(*response));
  }

 private:
  DelFlags flags_;
};

}  // namespace

std::unique_ptr<Command> NewDelCommand() { return std::make_unique<DelCommand>(); }

}  // namespace cairn::ctl
