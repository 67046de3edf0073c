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

// Links made of one network namespace per member, joined by a bridge. Needs root. Unlike the proxies of
// network.h, a cut drops real packets, so the kernel's TCP timeouts are part of the test.
//
// The harness and its clients move into the bridge's namespace, which is isolated from the host's network.
// The kernel removes the namespaces when their last process exits.
class Namespaces final : public Links {
 public:
  // Returns PermissionDenied, with nothing changed, if namespaces are unavailable. REQUIRES: called on the
  // main thread before any thread that opens connections is started; later threads inherit the namespace.
  static absl::StatusOr<std::unique_ptr<Namespaces>> Create(std::size_t nodes);

  static std::string AddressOf(std::size_t node);
  // For setns().
  int descriptor(std::size_t node) const { return nodes_.at(node).get(); }

  // REQUIRES: `rules` sets nothing but `cut`.
  void SetLink(std::size_t from, std::size_t to, const LinkRules& rules) override;
  void Heal() override;

 private:
  Namespaces() = default;

  absl::Status Build(std::size_t nodes);
  absl::Status Connect(std::size_t node) const;

  std::vector<UniqueFd> nodes_;  // Each member's namespace.
};

}  // namespace cairn::jepsen
