#include "cmd/cairnctl/support/put_file.h"

#include <fmt/format.h>

#include <cerrno>
#include <fstream>
#include <iostream>
#include <istream>
#include <system_error>
#include <utility>

#include "kv/client/failure.h"
#include "kv/client/pipeline.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using kv::client::Pipeline;
namespace v1 = kv::client::v1;

// What came back so far.
struct Progress {
  std::uint64_t written = 0;
  absl::Status refused;  // The first line that was; those behind it may have been written.
};

absl::StatusOr<pb::RequestOp> CommandOf(const std::string& line, std::uint64_t number,
                                        const PutFlags& flags) {
  const std::size_t tab = line.find('\t');
  if (tab == 0 || tab == std::string::npos) {
    return BadArguments(fmt::format("line {} is not a key, a tab and a value", number));
  }
  CAIRN_ASSIGN_OR_RETURN(pb::PutRequest put, flags.Request({line.substr(0, tab), line.substr(tab + 1)}));
  pb::RequestOp command;
  *command.mutable_request_put() = std::move(put);
  return command;
}

absl::Status PutLines(std::istream& input, const PutFlags& flags, Pipeline& pipeline,
                      const Progress& progress) {
  std::uint64_t number = 0;
  for (std::string line; std::getline(input, line);) {
    CAIRN_ASSIGN_OR_RETURN(pb::RequestOp command, CommandOf(line, ++number, flags));
    CAIRN_RETURN_IF_ERROR(pipeline.Send(std::move(command)));
    if (!progress.refused.ok()) break;
  }
  if (input.bad()) return BadArguments("the file cannot be read to its end");
  return absl::OkStatus();
}

}  // namespace

int PutFile(Session& session, const std::string& path, const PutFlags& flags) {
  std::ifstream file;
  if (path != "-") {
    file.open(path);
    if (!file) {
      return session.Fail(
          BadArguments(fmt::format("cannot open {}: {}", path, std::generic_category().message(errno))));
    }
  }
  if (absl::Status status = session.Prepare(); !status.ok()) return session.Fail(status);
  Progress progress;
  const auto on_answer = [&progress](std::uint64_t number, const v1::PipelineAnswer& answer) {
    if (answer.code() == 0) {
      ++progress.written;
    } else if (progress.refused.ok()) {
      progress.refused = absl::Status(static_cast<absl::StatusCode>(answer.code()),
                                      fmt::format("line {}: {}", number, answer.message()));
    }
  };
  absl::StatusOr<std::unique_ptr<Pipeline>> pipeline =
      Pipeline::Open(session.client(), on_answer, {.call = session.call_options()});
  if (!pipeline.ok()) return session.Fail(pipeline.status());
  absl::Status status = PutLines(path == "-" ? std::cin : file, flags, **pipeline, progress);
  // What was sent before a mistake in the file takes effect: its end is awaited.
  const absl::Status end = (*pipeline)->Flush();
  if (status.ok()) status = end;
  if (status.ok()) status = progress.refused;
  const ExitCode told = session.Out(fmt::format("{} keys written\n", progress.written));
  return status.ok() ? told : session.Fail(status);
}

}  // namespace cairn::ctl
