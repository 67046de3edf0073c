#include "cmd/cairnctl/commands/kv/put_file.h"

#include <absl/functional/function_ref.h>
#include <fmt/format.h>

#include <deque>
#include <utility>

#include "cmd/cairnctl/cli/input_file.h"
#include "cmd/cairnctl/commands/kv/put_line.h"
#include "kv/client/pipeline.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using kv::client::Pipeline;
namespace v1 = kv::client::v1;

struct PutFileProgress {
  std::deque<std::uint64_t> in_flight;  // Line numbers; bounded by the pipeline's window.
  std::uint64_t written = 0;
  absl::Status rejected;  // The first rejected line; later lines may have been written.
};

absl::Status ForEachPut(std::FILE* file, InputLineReader::Mode mode,
                        absl::FunctionRef<absl::Status(std::uint64_t number, const PutLine& put)> take) {
  InputLineReader reader(file, mode);
  while (const std::optional<std::string> line = reader.Next()) {
    const absl::StatusOr<std::optional<PutLine>> put = ParsePutLine(*line, mode);
    if (!put.ok()) return BadArguments(fmt::format("line {} {}", reader.number(), MessageOf(put.status())));
    if (put->has_value()) CAIRN_RETURN_IF_ERROR(take(reader.number(), **put));
  }
  return reader.status().ok() ? absl::OkStatus() : BadArguments(std::string(MessageOf(reader.status())));
}

absl::StatusOr<InputFile> OpenValidated(const std::string& path, InputLineReader::Mode mode) {
  if (mode == InputLineReader::Mode::kRaw) return InputFile::Open(path);
  CAIRN_ASSIGN_OR_RETURN(InputFile file, InputFile::OpenRewindable(path));
  const absl::Status status =
      ForEachPut(file.get(), mode, [](std::uint64_t, const PutLine&) { return absl::OkStatus(); });
  if (!status.ok())
    return BadArguments(fmt::format("{}. Nothing was written (--raw loads exact bytes)", MessageOf(status)));
  CAIRN_RETURN_IF_ERROR(file.Rewind());
  return file;
}

}  // namespace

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
  const auto send = [&](std::uint64_t number, const PutLine& put) -> absl::Status {
    pb::RequestOp command;
    CAIRN_ASSIGN_OR_RETURN(*command.mutable_request_put(),
                           flags.Request({std::string(put.key), std::string(put.value)}));
    progress.in_flight.push_back(number);
    CAIRN_RETURN_IF_ERROR(pipeline->Send(std::move(command)));
    return progress.rejected;
  };
  absl::Status status = ForEachPut(file.get(), mode, send);
  // Puts sent before an error still take effect, so wait for them.
  const absl::Status end = pipeline->Flush();
  if (!end.ok()) status = end;
  if (status.ok()) status = progress.rejected;
  absl::Status printed = context.Out(fmt::format("{} keys written\n", progress.written));
  return status.ok() ? printed : status;
}

}  // namespace cairn::ctl
