#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/commands/kv/txn_grammar.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kTxnUsage = {
    .path = "txn",
    .arguments = "",
    .summary = "Processes all the requests in one transaction",
    .details =
        "Reads three parts from standard input, each ended by an empty line: comparisons; requests to run if "
        "they all\n"
        "hold; requests to run otherwise. Comparisons: value(\"key\") = \"text\"; version, create, mod with "
        "a number;\n"
        "operators = != < >. Requests: get, put, del with their flags.",
    .examples =
        "cairnctl txn -i      asks for the parts\n"
        "cairnctl txn <<'END'\n"
        "version(\"lock\") = \"0\"\n"
        "\n"
        "put lock mine\n"
        "\n"
        "get lock\n"
        "\n"
        "END",
};

struct TxnFlags {
  bool interactive = false;

  void AddTo(FlagSet& flags) {
    flags.Add("interactive", &interactive, "ask for the parts of the transaction", {}, 'i');
  }
};

absl::Status RunTxn(CommandContext& context, const Arguments& arguments, const TxnFlags& flags) {
  if (!arguments.empty()) return BadArguments("txn command does not accept argument");
  context.ReserveStdin();
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  InputLineReader input(stdin);
  const absl::StatusOr<pb::TxnRequest> request =
      ReadTxn([&] { return input.NextComplete(); },
              [&](std::string_view title) {
                // A failure to print the prompt does not affect the exit code.
                if (flags.interactive) context.Out(std::string(title) + "\n").IgnoreError();
              });
  if (!input.status().ok()) return input.status();
  if (!request.ok()) return request.status();
  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response,
                         context.client().kv().Txn(*request, context.call_options()));
  return context.Write(context.printer().Txn(response));
}

}  // namespace

constexpr CliCommand kTxnCommand = {kTxnUsage, WithFlags<TxnFlags, RunTxn>};

}  // namespace cairn::ctl
