#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <string>
#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/put_file.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "raft/base/errno_text.h"

namespace cairn::ctl {
namespace {

constexpr Usage kPutUsage = {
    .path = "put",
    .arguments = "<key> [value]",
    .summary = "Puts the given key into the store",
    .details =
        "Without a value it is read from standard input, to its end and byte for byte.\n"
        "A value that begins with a dash needs -- before it.\n"
        "A file has a key, a tab and its value on each line. Its lines take effect in their order,\n"
        "each once, also when members fail meanwhile; etcd and its gRPC proxy do not support this.\n"
        "The file is UTF-8 text, validated before the first write. Byte order marks, the CR of CRLF\n"
        "and blank lines are dropped. Use --raw for any other bytes.",
    .examples =
        "cairnctl put greeting hello\n"
        "cairnctl put greeting -- -v           a value that begins with a dash\n"
        "cairnctl put settings < settings.json\n"
        "cairnctl put greeting hi --prev-kv    prints the previous value\n"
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
    flags.Add("from-file", &file_, "put the keys and values in this file; - is standard input")
        .Add("raw", &raw_, "with --from-file: keep every byte but LF, and write each line as it is read");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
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
    const absl::StatusOr<pb::PutResponse> response =
        context.client().kv().Put(*request, context.call_options());
    if (!response.ok()) return context.Fail(response.status());
    return context.Out(context.printer().Put(*response));
  }

 private:
  PutFlags flags_;
  std::string file_;
  bool raw_ = false;
};

}  // namespace

std::unique_ptr<Command> NewPutCommand() { return std::make_unique<PutCommand>(); }

}  // namespace cairn::ctl
