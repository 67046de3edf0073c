#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/commands/kv/txn_grammar.h"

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

class TxnCommand final : public Command {
 public:
  const Usage& usage() const override { return kTxnUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("interactive", &interactive_, "ask for the parts of the transaction", {}, 'i');
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty()) return context.Fail(BadArguments("txn command does not accept argument"));
    context.ReserveStdin();
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    LineReader input(stdin);
    const absl::StatusOr<pb::TxnRequest> request =
        ReadTxn([&] { return input.NextComplete(); },
                [&](std::string_view title) {
                  // A failure to print the prompt does not affect the exit code.
                  if (interactive_) static_cast<void>(context.Out(std::string(title) + "\n"));
                });
    if (!input.status().ok()) return context.Fail(input.status());
    if (!request.ok()) return context.Fail(request.status());
    const absl::StatusOr<pb::TxnResponse> response =
        context.client().kv().Txn(*request, context.call_options());
    if (!response.ok()) return context.Fail(response.status());
    return context.Out(context.printer().Txn(*response));
  }

 private:
  bool interactive_ = false;
};

}  // namespace

std::unique_ptr<Command> NewTxnCommand() { return std::make_unique<TxnCommand>(); }

}  // namespace cairn::ctl
