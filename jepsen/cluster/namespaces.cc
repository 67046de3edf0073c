#include "jepsen/cluster/namespaces.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <sstream>
#include <system_error>

#include "jepsen/cluster/process.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// An unused MAC address: frames sent to it are dropped silently.
constexpr char kBlackholeMac[] = "02:00:00:00:00:00";
constexpr std::chrono::seconds kIpTimeout{10};

// Runs ip(8) in the namespace `network`, or else in the current one.
absl::Status Ip(std::optional<int> network, const std::string& arguments) {
  ProcessOptions options{.command = {"/sbin/ip"}, .log = "/dev/null", .network = network};
  std::istringstream words(arguments);
  for (std::string word; words >> word;) options.command.push_back(word);
  Process process(std::move(options));
  CAIRN_RETURN_IF_ERROR(process.Start());
  if (const ExitStatus end = process.Wait(kIpTimeout); end.status != 0) {
    return absl::PermissionDeniedError(fmt::format("ip {} {}", arguments, end.description()));
  }
  return absl::OkStatus();
}

// Invalid if the system has no network namespaces.
UniqueFd OpenCurrentNamespace() { return UniqueFd(open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)); }

absl::Status EnterNewNamespace() {
  if (unshare(CLONE_NEWNET) == 0) return absl::OkStatus();
  return absl::PermissionDeniedError("no network namespace: " + std::generic_category().message(errno));
}

}  // namespace

std::string Namespaces::AddressOf(std::size_t node) { return fmt::format("10.66.0.{}", node + 1); }

absl::StatusOr<std::unique_ptr<Namespaces>> Namespaces::Create(std::size_t nodes) {
  std::unique_ptr<Namespaces> namespaces(new Namespaces());
  const UniqueFd before = OpenCurrentNamespace();
  if (!before.valid()) return absl::PermissionDeniedError("this system has no network namespaces");
  absl::Status status = namespaces->Build(nodes);
  if (!status.ok()) {
    const int back = setns(before.get(), CLONE_NEWNET);
    CAIRN_ASSERT(back == 0, "cannot return to the original network namespace: errno {}", errno);
    return status;
  }
  return namespaces;
}

absl::Status Namespaces::Build(std::size_t nodes) {
  while (nodes_.size() < nodes) {
    CAIRN_RETURN_IF_ERROR(EnterNewNamespace());
    nodes_.push_back(OpenCurrentNamespace());
  }
  CAIRN_RETURN_IF_ERROR(EnterNewNamespace());
  CAIRN_RETURN_IF_ERROR(Ip({}, "link set lo up"));
  CAIRN_RETURN_IF_ERROR(Ip({}, "link add switch type bridge"));
  CAIRN_RETURN_IF_ERROR(Ip({}, "address add 10.66.0.254/24 dev switch"));
  CAIRN_RETURN_IF_ERROR(Ip({}, "link set switch up"));
  for (std::size_t node = 0; node < nodes; ++node) CAIRN_RETURN_IF_ERROR(Connect(node));
  return absl::OkStatus();
}

absl::Status Namespaces::Connect(std::size_t node) const {
  const int netns = nodes_[node].get();
  const std::string name = fmt::format("n{}", node + 1);
  CAIRN_RETURN_IF_ERROR(Ip(
      {}, fmt::format("link add {} type veth peer name cable netns /proc/{}/fd/{}", name, getpid(), netns)));
  CAIRN_RETURN_IF_ERROR(Ip({}, fmt::format("link set {} master switch up", name)));
  CAIRN_RETURN_IF_ERROR(Ip(netns, "link set lo up"));
  CAIRN_RETURN_IF_ERROR(Ip(netns, fmt::format("address add {}/24 dev cable", AddressOf(node))));
  return Ip(netns, "link set cable up");
}

void Namespaces::SetLink(std::size_t from, std::size_t to, const LinkRules& rules) {
  CAIRN_ASSERT(rules == LinkRules{.cut = rules.cut}, "a namespace link is either up or down");
  if (from == to) return;
  const std::string address = AddressOf(to);
  const absl::Status status = Ip(
      nodes_[from].get(), rules.cut ? fmt::format("neighbour replace {} lladdr {} nud permanent dev cable",
                                                  address, kBlackholeMac)
                                    : fmt::format("neighbour flush to {} nud permanent dev cable", address));
  CAIRN_ASSERT(status.ok(), "{}", MessageOf(status));
}

void Namespaces::Heal() {
  for (const UniqueFd& node : nodes_) {
    const absl::Status status = Ip(node.get(), "neighbour flush nud permanent dev cable");
    CAIRN_ASSERT(status.ok(), "{}", MessageOf(status));
  }
}

}  // namespace cairn::jepsen
