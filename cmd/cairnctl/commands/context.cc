#include <absl/functional/function_ref.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/contexts/context_file.h"
#include "cmd/cairnctl/launcher/launcher_command.h"
#include "cmd/cairnctl/launcher/small_file.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
#include "kv/model/text.h"
#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::ctl {
namespace {

// Rewrites the file atomically, under a lock that keeps concurrent commands from losing a change.
absl::Status ChangeContextFile(absl::FunctionRef<absl::Status(ContextFile&)> change) {
  if (ContextFile::Path().empty())
    return BadArguments("HOME is not set; name a file in CAIRNCTL_CONTEXTS_FILE");
  CAIRN_ASSIGN_OR_RETURN(const std::filesystem::path path, ResolvedPath(ContextFile::Path()));
  if (std::error_code error; std::filesystem::is_other(path, error))
    return BadArguments(path.string() + " is not a regular file");
  const std::string directory = path.parent_path();
  CAIRN_RETURN_IF_ERROR(EnsureDirectory(directory));
  const UniqueFd lock(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock.valid() || flock(lock.get(), LOCK_EX) != 0)
    return absl::UnavailableError(fmt::format("cannot lock {}: {}", directory, ErrnoText(errno)));
  CAIRN_ASSIGN_OR_RETURN(ContextFile file, ContextFile::Load());
  CAIRN_RETURN_IF_ERROR(change(file));
  return files::Replace(directory, path.filename(), file.Text());
}

constexpr Usage kContextAddUsage = {
    .path = "context add",
    .arguments = "<name>",
    .summary = "Saves endpoints, certificates and a user under a name",
    .details =
        "Takes them from the global flags and their variables, and replaces a context of that name.\n"
        "No password is stored: commands ask for it, or read CAIRNCTL_PASSWORD. The file is\n"
        "$CAIRNCTL_CONTEXTS_FILE, or else cairn/contexts.yaml in $XDG_CONFIG_HOME or ~/.config.",
    .examples =
        "cairnctl context add prod --endpoints n1.example:2379,n2.example:2379 --cacert ca.crt --user alice\n"
        "cairnctl --context prod ls",
};

ContextSettings GivenSettings(const CommandContext& context) {
  ContextSettings settings;
  for (const FlagSet::Flag& flag : context.flags().flags()) {
    std::string value = flag.Text();
    if (!flag.set || value.empty() || std::ranges::count(kContextFlags, flag.name) == 0) continue;
    if (flag.name == "user") value = value.substr(0, value.find(':'));
    // Links stay unresolved, because renewing a certificate often redirects one.
    if (std::error_code error; std::ranges::count(kContextPathFlags, flag.name) > 0)
      value = std::filesystem::absolute(value, error);
    settings[flag.name] = value;
  }
  return settings;
}

absl::Status RunContextAdd(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 1) return BadArguments("context add needs one name, and --endpoints");
  const std::string& name = arguments[0];
  const GlobalOptions& options = context.options();
  CAIRN_ASSIGN_OR_RETURN(const kv::client::TlsCredentials tls, options.tls.Load());
  if (const auto endpoints = kv::client::ParseEndpoints(options.endpoints, tls); !endpoints.ok())
    return BadArguments(std::string(MessageOf(endpoints.status())));
  const ContextSettings settings = GivenSettings(context);
  CAIRN_RETURN_IF_ERROR(CheckContext(name, settings));
  bool added = false;
  CAIRN_RETURN_IF_ERROR(ChangeContextFile([&](ContextFile& file) {
    added = file.contexts.insert_or_assign(name, settings).second;
    return absl::OkStatus();
  }));
  if (!options.password.empty() || options.user.contains(':'))
    context.Err("The password is not stored. Commands ask for it, or read CAIRNCTL_PASSWORD.\n");
  return context.Write(fmt::format("Context {} {}. To make it the default: cairnctl context use {}\n",
                                   Quoted(name), added ? "added" : "replaced", kv::ShellWord(name)));
}

constexpr Usage kContextUseUsage = {
    .path = "context use",
    .arguments = "<context>",
    .summary = "Makes a context the default for later commands",
    .details =
        "Flags win over this context. While a variable names other endpoints, commands need --context or\n"
        "--endpoints. Without any of these, cairnctl uses 127.0.0.1:2379.",
    .examples =
        "cairnctl context use prod\n"
        "cairnctl context use --none",
};

struct ContextUseFlags {
  bool none = false;

  void AddTo(FlagSet& flags) { flags.Add("none", &none, "use no context"); }
};

absl::Status RunContextUse(CommandContext& context, const Arguments& arguments,
                           const ContextUseFlags& flags) {
  if (arguments.size() != (flags.none ? 0U : 1U))
    return BadArguments("context use needs one name, or --none");
  const std::string name = flags.none ? "" : arguments[0];
  const std::string& exported = context.options().context;
  if (!exported.empty() && exported != name && !context.flags().IsTyped("context"))
    return BadArguments(
        fmt::format("CAIRNCTL_CONTEXT would still select {}; unset it first", Quoted(exported)));
  CAIRN_RETURN_IF_ERROR(ChangeContextFile([&](ContextFile& file) {
    file.current = name;
    return flags.none ? absl::OkStatus() : file.Find(name).status();
  }));
  if (flags.none) return context.Write("No context is in use.\n");
  return context.Write(fmt::format("Context {} is in use.\n", Quoted(name)));
}

constexpr Usage kContextListUsage = {
    .path = "context list",
    .arguments = "",
    .summary = "Lists the contexts, and marks the one in use",
    .details = "",
    .examples =
        "cairnctl context list\n"
        "cairnctl context list -w jsonl",
};

absl::Status RunContextList(CommandContext& context, const Arguments& arguments) {
  if (!arguments.empty()) return BadArguments("context list takes no arguments");
  const bool json = context.options().format == "jsonl";
  if (!json && context.options().format != "simple")
    return BadFeature("context list supports the output formats simple and jsonl");
  CAIRN_ASSIGN_OR_RETURN(const ContextFile file, ContextFile::Load());
  const std::string& current = context.flags().IsSet("context") ? context.options().context : file.current;
  if (file.contexts.empty()) context.Hint("There are no contexts; `cairnctl context add` makes one.\n");
  for (const auto& [name, settings] : file.contexts) {
    std::string text = fmt::format("{} {:<12}", name == current ? '*' : ' ', QuotedUnlessPlain(name));
    JsonLine object;
    object.Bytes("name", name).Raw("current", fmt::to_string(name == current));
    for (const char* flag : kContextFlags) {
      if (!settings.contains(flag)) continue;
      text += fmt::format(" --{}={}", flag, kv::ShellWord(settings.at(flag)));
      object.Bytes(flag, settings.at(flag));
    }
    CAIRN_RETURN_IF_ERROR(context.Write(json ? object.Line() : text + "\n"));
  }
  return current.empty() ? absl::OkStatus() : file.Find(current).status();
}

constexpr Usage kContextRemoveUsage = {
    .path = "context remove",
    .arguments = "<context>",
    .summary = "Removes a context",
    .details = "Its certificate files are kept. If it was in use, none is afterwards.",
    .examples = "cairnctl context remove prod",
};

absl::Status RunContextRemove(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 1) return BadArguments("context remove needs one name");
  const std::string& name = arguments[0];
  CAIRN_RETURN_IF_ERROR(ChangeContextFile([&name](ContextFile& file) {
    if (file.current == name) file.current.clear();
    return file.contexts.erase(name) > 0 ? absl::OkStatus() : file.Find(name).status();
  }));
  return context.Write(fmt::format("Context {} removed.\n", Quoted(name)));
}

}  // namespace

constexpr CliCommand kContextAddCommand = {kContextAddUsage, WithoutFlags<RunContextAdd>};
constexpr CliCommand kContextUseCommand = {kContextUseUsage, WithFlags<ContextUseFlags, RunContextUse>};
constexpr CliCommand kContextListCommand = {kContextListUsage, WithoutFlags<RunContextList>};
constexpr CliCommand kContextRemoveCommand = {kContextRemoveUsage, WithoutFlags<RunContextRemove>};

}  // namespace cairn::ctl
