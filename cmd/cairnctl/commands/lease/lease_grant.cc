#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/lease/lease_arguments.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLeaseGrantUsage = {
    .path = "lease grant",
    .arguments = "<ttl>",
    .summary = "Creates leases",
    .details =
        "The TTL is in seconds; the cluster raises one that is shorter than its elections may take. Keys "
        "that "
        "are put\n"
        "with the lease are deleted when it expires.",
    .examples =
        "cairnctl lease grant 60\n"
        "cairnctl put greeting hello --lease 32695410dcc0ca06   the id that was printed\n"
        "cairnctl lease grant 60 --id 1f                        an id of your own, in hexadecimal",
};

class LeaseGrantCommand final : public Command {
 public:
  const Usage& usage() const override { return kLeaseGrantUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("id", &id_, "the lease's id (in hexadecimal); 0: the cluster chooses");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.arguments.size() != 1)
      return context.Fail(BadArguments("lease grant command needs TTL argument"));
    const absl::StatusOr<std::int64_t> ttl = ParseInt(parsed.arguments[0], 10);
    if (!ttl.ok()) return context.Fail(BadArguments(fmt::format("bad TTL ({})", MessageOf(ttl.status()))));
    const absl::StatusOr<std::int64_t> id = LeaseArgument({id_}, "");
    if (!id.ok()) return context.Fail(id.status());
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    const absl::StatusOr<pb::LeaseGrantResponse> response =
        context.client().lease().Grant(std::chrono::seconds(*ttl), *id, context.call_options());
    if (!response.ok()) return context.Fail(FailedTo("grant lease", response.status()));
    return context.Out(context.printer().LeaseGrant(*response));
  }

 private:
  std::string id_ = "0";
};

}  // namespace

std::unique_ptr<Command> NewLeaseGrantCommand() { return std::make_unique<LeaseGrantCommand>(); }

}  // namespace cairn::ctl
