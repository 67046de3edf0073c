#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "kv/client/server_error.h"
#include "kv/model/member.h"
#include "kv/model/text.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kClusterResizeUsage = {
    .path = "cluster resize",
    .arguments = "[voters]",
    .summary = "Declares the number of voters of a self-managed cluster",
    .details =
        "Acts on the cluster at --endpoints, whose members run with --self-managed. New members join up to\n"
        "that number. Surplus ones leave, the last name first, and the command waits for that: stop their\n"
        "processes only afterwards. After a timeout the size stays declared. Without a number it only "
        "reports.",
    .examples =
        "cairnctl cluster resize 5\n"
        "cairnctl cluster resize --wait   until all have joined",
};

std::string JoinedMemberNames(const google::protobuf::RepeatedPtrField<pb::Member>& members, bool json) {
  std::vector<std::string> names;
  for (const pb::Member& member : members) {
    const std::string name = member.name().empty() ? fmt::format("{:x}", member.id()) : member.name();
    names.push_back(json ? kv::JsonString(name) : kv::EscapeUnprintable(name));
  }
  return JoinText(names, json ? "," : ", ");
}

std::string SizeText(const v1::ResizeResponse& state, bool json) {
  const std::string voters = JoinedMemberNames(state.voters(), json);
  const std::string joining = JoinedMemberNames(state.joining(), json);
  if (json)
    return fmt::format(R"({{"size":{},"voters":[{}],"joining":[{}]}})", state.size(), voters, joining);
  return fmt::format("declared size: {}; voters: {}{}", state.size(), voters,
                     joining.empty() ? "" : "; joining: " + joining);
}

struct ClusterResizeFlags {
  bool wait = false;
  std::chrono::milliseconds timeout = std::chrono::minutes(5);

  void AddTo(FlagSet& flags) {
    flags.Add("wait", &wait, "also wait until the cluster has that many voters, and nobody is joining")
        .Add("timeout", &timeout, "how long to wait and retry");
  }
};

bool IsSizeReached(const v1::ResizeResponse& state, const ClusterResizeFlags& flags) {
  return !state.has_surplus() &&
         (!flags.wait || (std::cmp_equal(state.voters_size(), state.size()) && state.joining().empty()));
}

// The given endpoints may all be of members that leave.
std::unique_ptr<kv::client::Client> ConnectToVoters(CommandContext& context,
                                                    const v1::ResizeResponse& state) {
  pb::MemberListResponse voters;
  *voters.mutable_members() = state.voters();
  const auto endpoints = kv::client::ClientEndpoints(voters, context.tls());
  if (!endpoints.ok() || endpoints->empty()) return nullptr;
  return std::make_unique<kv::client::Client>(*endpoints, context.channel_options());
}

absl::StatusOr<v1::ResizeResponse> AwaitSize(CommandContext& context, std::uint32_t size,
                                             const ClusterResizeFlags& flags) {
  const auto deadline = std::chrono::steady_clock::now() + flags.timeout;
  std::unique_ptr<kv::client::Client> voters;
  std::string shown;
  // This loop retries, and has to get past an endpoint that has left.
  kv::client::CallOptions options = context.call_options();
  options.timeout = std::min(options.timeout, kv::client::CallOptions().timeout);
  for (std::uint32_t declare = size;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    auto state = context.client().cluster().Resize(declare, options);
    if (!state.ok() && voters != nullptr) state = voters->cluster().Resize(0, options);
    if (size == 0 && !flags.wait) return state;
    if (state.ok()) {
      if (size != 0 && state->size() != size)
        return absl::AbortedError(fmt::format("the size has been changed to {} meanwhile", state->size()));
      if (IsSizeReached(*state, flags)) return state;
      declare = 0;
      if (voters == nullptr) voters = ConnectToVoters(context, *state);
    } else if (!absl::IsUnavailable(state.status()) && !absl::IsDeadlineExceeded(state.status()) &&
               !absl::IsResourceExhausted(state.status()) &&
               !IsError(state.status(), kv::client::ServerError::kLearner)) {
      return state;
    }
    const std::string text =
        state.ok() ? SizeText(*state, /*json=*/false) : std::string(MessageOf(state.status()));
    if (std::chrono::steady_clock::now() >= deadline) {
      if (!state.ok()) return state;
      return absl::AbortedError(
          fmt::format("the size is not reached after {} ({}); 'cairnctl doctor' says why",
                      DurationText(flags.timeout), text));
    }
    if (std::exchange(shown, text) != text) context.Err(fmt::format("waiting: {}\n", text));
  }
}

absl::Status RunClusterResize(CommandContext& context, const Arguments& arguments,
                              const ClusterResizeFlags& flags) {
  std::uint32_t size = 0;
  if (arguments.size() > 1 || (arguments.size() == 1 && (!absl::SimpleAtoi(arguments[0], &size) || size < 1 ||
                                                         size > kv::kMaxDeclaredSize))) {
    return BadArguments(
        fmt::format("cluster resize takes one number from 1 to {}; to stop a cluster, stop its members",
                    kv::kMaxDeclaredSize));
  }
  const bool json = context.options().format == "json";
  if (!json && context.options().format != "simple")
    return BadFeature("cluster resize supports the output formats simple and json");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const v1::ResizeResponse state, AwaitSize(context, size, flags));
  if (size > 0 && size % 2 == 0)
    context.Err(fmt::format("Warning: {} voters survive no more failures than {}\n", size, size - 1));
  return context.Write(SizeText(state, json) + "\n");
}

}  // namespace

constexpr CliCommand kClusterResizeCommand = {kClusterResizeUsage,
                                              WithFlags<ClusterResizeFlags, RunClusterResize>};

}  // namespace cairn::ctl
