#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/commands/kv/requests.h"

namespace cairn::ctl {

// A range of keys, or those in it that belong to one Kubernetes namespace.
struct KeySelection {
  KeySpan span;
  std::string kubernetes_namespace = {};  // If set, `span` is the API server's prefix.

  // REQUIRES: `key` is in `span`.
  [[nodiscard]] bool Includes(std::string_view key) const;
  [[nodiscard]] std::string HintIfNothingFound() const {
    return span.end.empty() ? "This selects one key; --prefix selects all that begin with it.\n" : "";
  }
};

class SelectionFlags {
 public:
  void AddTo(FlagSet& flags);
  [[nodiscard]] absl::StatusOr<KeySelection> Selection(const std::vector<std::string>& arguments) const;

 private:
  [[nodiscard]] absl::StatusOr<KeySelection> NamespaceSelection(
      const std::vector<std::string>& arguments) const;

  const FlagSet* flags_ = nullptr;
  bool prefix_ = false;
  bool from_key_ = false;
  std::string namespace_;
};

}  // namespace cairn::ctl
