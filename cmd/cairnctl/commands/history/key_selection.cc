#include "cmd/cairnctl/commands/history/key_selection.h"

#include <absl/strings/str_split.h>

#include "cmd/cairnctl/cli/exit_code.h"

namespace cairn::ctl {

// An object's key is RESOURCE/NAMESPACE/NAME, or RESOURCE/NAME if it is cluster-scoped. RESOURCE has two
// parts for services and endpoints, and for custom resources, whose group always contains a dot.
bool KeySelection::Includes(std::string_view key) const {
  if (kubernetes_namespace.empty()) return true;
  const std::vector<std::string> parts = absl::StrSplit(std::string(key.substr(span.key.size())), '/');
  if (parts[0] == "namespaces") return parts.size() == 2 && parts[1] == kubernetes_namespace;
  const std::size_t resource = parts[0] == "services" || parts[0].find('.') != std::string::npos ? 2 : 1;
  return parts.size() == resource + 2 && parts[resource] == kubernetes_namespace;
}

void SelectionFlags::AddTo(FlagSet& flags) {
  flags_ = &flags;
  flags.Add("prefix", &prefix_, "select the keys that begin with the given key")
      .Add("from-key", &from_key_, "select the keys that are greater than or equal to the given key")
      .Add("kubernetes-namespace", &namespace_,
           "select this namespace and its objects; the key is --etcd-prefix, by default /registry");
}

absl::StatusOr<KeySelection> SelectionFlags::Selection(const std::vector<std::string>& arguments) const {
  // An empty name, as from an unset variable, must not select everything.
  if (flags_->IsSet("kubernetes-namespace")) return NamespaceSelection(arguments);
  if (arguments.empty() || arguments.size() > 2)
    return BadArguments("give a key, and optionally a range_end");
  if ((prefix_ && from_key_) || ((prefix_ || from_key_) && arguments.size() == 2))
    return BadArguments("give only one of --prefix, --from-key and a range_end");
  if (prefix_) return KeySelection{.span = PrefixSpan(arguments[0])};
  if (from_key_) return KeySelection{.span = FromKeySpan(arguments[0])};
  if (arguments[0].empty()) return BadArguments("the key is empty; add --prefix to select all keys");
  if (arguments.size() == 2 && arguments[1] <= arguments[0])
    return BadArguments("range_end must be above the key");
  return KeySelection{.span = {.key = arguments[0], .end = arguments.size() == 2 ? arguments[1] : ""}};
}

absl::StatusOr<KeySelection> SelectionFlags::NamespaceSelection(
    const std::vector<std::string>& arguments) const {
  if (namespace_.empty() ||
      namespace_.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    return BadArguments("--kubernetes-namespace needs one name, of lower-case letters, digits and dashes");
  if (arguments.size() > 1 || from_key_)
    return BadArguments("with --kubernetes-namespace, give no key or the API server's --etcd-prefix");
  std::string root = arguments.empty() ? "/registry" : arguments[0];
  if (!root.starts_with('/')) root = "/" + root;  // As the API server does.
  if (!root.ends_with('/')) root += '/';
  return KeySelection{.span = PrefixSpan(root), .kubernetes_namespace = namespace_};
}

}  // namespace cairn::ctl
