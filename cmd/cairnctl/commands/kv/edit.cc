#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/put.h"
#include "cmd/cairnctl/output/pretty_value.h"
#include "kv/config/environment.h"
#include "kv/model/text.h"
#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/base/utf8.h"

namespace cairn::ctl {
namespace {

constexpr Usage kEditUsage = {
    .path = "edit",
    .arguments = "<key>",
    .summary = "Opens a value in an editor, and writes it unless the key changed meanwhile",
    .details =
        "Runs $EDITOR, or else $VISUAL or vi. An absent key is created, and a leased key keeps its lease.\n"
        "The line break that editors add at the end is dropped, unless the value had one. A value that was\n"
        "JSON must remain JSON. If nothing can be written, the error names a file with the edited text.",
    .examples =
        "cairnctl edit /app/config\n"
        "cairnctl edit /app/config --pretty   indents one line of JSON for the editor",
};

// Only the user can enter it, which also protects the editor's swap and backup files.
absl::StatusOr<std::string> MakeEditDirectory() {
  std::error_code error;
  std::string path = std::filesystem::temp_directory_path(error) / "cairnctl-edit-XXXXXX";
  if (!error && mkdtemp(path.data()) != nullptr) return path;
  return absl::FailedPreconditionError("cannot use the temporary directory (TMPDIR): " +
                                       (error ? error.message() : ErrnoText(errno)));
}

absl::Status RunEditor(const std::string& path) {
  std::string editor = kv::Getenv("EDITOR").value_or("");
  if (editor.empty()) editor = kv::Getenv("VISUAL").value_or("");
  if (editor.empty() && isatty(STDIN_FILENO) == 0)
    return BadArguments("edit needs a terminal, or a program in EDITOR");
  if (editor.empty()) editor = "vi";
  // The variable is a shell command by convention. Unlike RunChild(), system() leaves standard input and
  // Ctrl-C to the editor.
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread starts processes or handles signals.
  if (std::system(fmt::format("{} {}", editor, kv::ShellWord(path)).c_str()) == 0) return absl::OkStatus();
  return absl::AbortedError(
      fmt::format("nothing was written: the editor '{}' failed; EDITOR selects another", editor));
}

// Converts between a stored value and the text that the editor gets.
class EditedValue {
 public:
  EditedValue(const std::string& value, bool pretty)
      : value_(value),
        json_(LayOutJson(value, JsonLayout::kIndented)),
        indents_(pretty && json_ && value.find('\n') >= value.size() - 1) {}

  [[nodiscard]] const char* file_name() const { return json_ ? "value.json" : "value.txt"; }
  [[nodiscard]] std::string Text() const {
    if (indents_) return *json_ + "\n";
    return value_.empty() || value_.ends_with('\n') ? value_ : value_ + "\n";
  }

  [[nodiscard]] absl::StatusOr<std::string> ValueOf(std::string text) const {
    if (text == Text()) return value_;
    const std::optional<std::string> compact = LayOutJson(text, JsonLayout::kCompact);
    if (json_ && !compact)
      return BadInput(
          "nothing was written: the value is no longer a valid JSON object or array; `put` writes any text");
    if (indents_) text = *compact + "\n";
    if (text.ends_with('\n') && !value_.ends_with('\n')) text.pop_back();
    return text;
  }

 private:
  const std::string value_;
  const std::optional<std::string> json_;  // Indented.
  const bool indents_;
};

struct EditFlags {
  bool pretty = false;

  void AddTo(FlagSet& flags) {
    flags.Add("pretty", &pretty, "indent one line of JSON for the editor, and store it as one line again");
  }
};

absl::Status EditAndPut(CommandContext& context, const mvccpb::KeyValue& stored, const EditedValue& value,
                        const std::string& path) {
  CAIRN_RETURN_IF_ERROR(files::Append(path, value.Text()));
  CAIRN_RETURN_IF_ERROR(RunEditor(path));
  CAIRN_ASSIGN_OR_RETURN(const std::string text, files::ReadAll(path));
  pb::PutRequest put;
  put.set_key(stored.key());
  put.set_lease(stored.lease());
  CAIRN_ASSIGN_OR_RETURN(*put.mutable_value(), value.ValueOf(text));
  if (put.value() == stored.value()) {
    context.Err("The value is unchanged, so nothing was written.\n");
    return absl::OkStatus();
  }
  CAIRN_ASSIGN_OR_RETURN(const pb::PutResponse response,
                         PutIf(context, put, {.revision = stored.mod_revision()}));
  return context.Write(context.printer().Put(response));
}

absl::Status RunEdit(CommandContext& context, const Arguments& arguments, const EditFlags& flags) {
  if (arguments.size() != 1) return BadArguments("edit needs one key");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  pb::RangeRequest request;
  request.set_key(arguments[0]);
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse found,
                         context.client().kv().Get(request, context.call_options()));
  mvccpb::KeyValue stored = found.kvs().empty() ? mvccpb::KeyValue() : found.kvs(0);
  stored.set_key(arguments[0]);
  if (!IsUtf8(stored.value()) || stored.value().find('\0') != std::string::npos)
    return absl::FailedPreconditionError(
        "the value is not text, and an editor could damage it; `get --pretty` shows it");

  const EditedValue value(stored.value(), flags.pretty);
  CAIRN_ASSIGN_OR_RETURN(const std::string directory, MakeEditDirectory());
  const std::string path = directory + "/" + value.file_name();
  absl::Status status = EditAndPut(context, stored, value, path);
  if (status.ok() || files::ReadAll(path).value_or(value.Text()) == value.Text()) {
    files::RemoveTree(directory);
  } else {
    context.Err(fmt::format("The edited text is kept in {}\n", path));
  }
  return status;
}

}  // namespace

constexpr CliCommand kEditCommand = {kEditUsage, WithFlags<EditFlags, RunEdit>};

}  // namespace cairn::ctl
