#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace cairn::ctl {

// An object that Kubernetes' API server stored as protobuf. Only the envelope and the position of the name
// are known here, which are the same for all kinds.
struct KubernetesValue {
  std::string api_version;
  std::string kind;
  std::string name_space;  // Empty for a cluster-scoped object.
  std::string name;
  std::string message;  // The serialized object.

  // Returns nullopt for any other value.
  static std::optional<KubernetesValue> Parse(std::string_view value);
  // A heading, and then the fields by number, one on each line.
  [[nodiscard]] std::string Text() const;
};

}  // namespace cairn::ctl
