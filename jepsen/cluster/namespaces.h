#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "jepsen/cluster/links.h"
#include "raft/base/unique_fd.h"

namespace cairn::jepsen {

// The other network between the nodes (see network.h), for root: each node has a network namespace of its
// own, with an address of its own, and one cable to a switch. Here packets are lost, and nobody holds
// connections: what the kernels do about that, and for how long, is part of the test.
//
// We live in the switch's namespace from then on, with our clients, and cannot reach anything else; nor can
// anybody reach the nodes. All of it is gone when the last process is that uses it.
class Namespaces final : public Links {
 public:
  // PermissionDenied, with the reason: this machine does not let us. Then nothing has changed.
  // REQUIRES: the main thread, and no other yet that opens connections; later ones follow us.
  static absl::StatusOr<std::unique_ptr<Namespaces>> Create(std::size_t nodes);

  static std::string AddressOf(std::size_t node);
  // For setns().
  int descriptor(std::size_t node) const { return nodes_.at(node).get(); }

  // REQUIRES: the rules say no more than whether it is cut.
  void SetLink(std::size_t from, std::size_t to, const LinkRules& rules) override;
  void Heal() override;

 private:
  Namespaces() = default;

  absl::Status Build(std::size_t nodes);
  absl::Status Connect(std::size_t node) const;

  std::vector<UniqueFd> nodes_;  // The namespace of each.
};

}  // namespace cairn::jepsen
