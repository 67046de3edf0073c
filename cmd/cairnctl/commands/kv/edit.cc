#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <tuple>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/input_limits.h"
#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/commands/kv/put.h"
#include "cmd/cairnctl/output/pretty_value.h"
#include "kv/config/environment.h"
#include "kv/model/text.h"
#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/saved_text.h"
#include "raft/base/status.h"
#include "raft/utf8/utf8.h"

namespace cairn::ctl {
namespace {

constexpr Usage kEditUsage = {
    .path = "edit",
    .arguments = "<key>",
    .summary = "Opens a value in an editor, and writes it unless the key changed meanwhile",
    .details =
        "Runs $EDITOR, or else $VISUAL or vi. An absent key is created, and a leased key keeps its lease.\n"
        "The line break that editors add at the end is dropped, unless the value had one, and so are CRs "
        "and\n"
        "a byte order mark that the value lacked. Saving an empty file cancels. A value that was JSON must\n"
        "remain JSON: on a terminal, you can correct an error in the editor. If nothing can be written, the\n"
        "error names a file with the edited text.",
    .examples =
        "cairnctl edit /app/config\n"
        "cairnctl edit /app/config --pretty   indents one line of JSON for the editor",
};

// An editor that returns sooner has probably handed the file to a window.
constexpr std::chrono::seconds kDetachedEditorTime{2};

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

// Where and why `text` is no JSON object or array.
std::string JsonErrorIn(const std::string& text) {
  std::size_t offset = std::min(text.find_first_not_of(" \t\r\n"), text.size());
  std::string cause = "expected an object or array, nested at most 64 deep";
  try {
    std::ignore = nlohmann::json::parse(text);
  } catch (const nlohmann::json::parse_error& error) {
    offset = std::min(error.byte - 1, text.size());
    // The library's message begins with its own position, and may end with a part of the input.
    cause = error.what();
    cause = cause.substr(0, cause.find("; last read"));
    cause.erase(0, !cause.contains(" - ") ? 0 : cause.find(" - ") + 3);
  } catch (const nlohmann::json::exception&) {
    cause = "a number is too large";
  }
  const std::string_view before = std::string_view(text).substr(0, offset);
  return fmt::format("line {}, column {}: {}", 1 + std::ranges::count(before, '\n'),
                     before.size() - (before.rfind('\n') + 1) + 1, cause);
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

  // Removes what an editor adds by itself, unless the value had it.
  [[nodiscard]] std::string WithoutAdditions(std::string text) const {
    if (!value_.starts_with(kByteOrderMark)) text = std::string(SkipByteOrderMarks(text));
    if (Text().find("\r\n") == std::string::npos) absl::StrReplaceAll({{"\r\n", "\n"}}, &text);
    return text;
  }

  // Returns nullopt if a JSON value is no longer valid.
  [[nodiscard]] std::optional<std::string> ValueOf(std::string text) const {
    if (text == Text()) return value_;
    const std::optional<std::string> compact = LayOutJson(text, JsonLayout::kCompact);
    if (json_ && !compact) return std::nullopt;
    if (indents_) text = *compact + "\n";
    if (text.ends_with('\n') && !value_.ends_with('\n')) {
      text.pop_back();
      if (text.ends_with('\r') && !value_.ends_with('\r')) text.pop_back();
    }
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

// A script's editor would change the text a second time, so only a person's answer opens it again.
bool WantsToEditAgain(CommandContext& context, const std::string& error) {
  if (isatty(STDIN_FILENO) == 0 || !CommandContext::OnTerminal()) return false;
  context.Err(fmt::format("The JSON is invalid at {}.\nEdit it again? [Y/n] ", error));
  const std::optional<std::string> answer = InputLineReader(stdin).Next();
  return answer &&
         (answer->empty() || absl::ascii_tolower(static_cast<unsigned char>(answer->front())) == 'y');
}

absl::StatusOr<std::string> ReadEditedFile(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t size, files::Size(path));
  if (size <= kMaxRequestInputBytes) return files::ReadAll(path);
  return BadInput(
      fmt::format("nothing was written: the file is longer than {} MiB", kMaxRequestInputBytes >> 20));
}

bool HasUnsavedEdits(const std::string& path, const std::string& original) {
  const files::FileHead file = files::ReadHead(path, original.size() + 1);
  return file.error == 0 && file.bytes != original;
}

absl::StatusOr<std::string> EditUntilValid(CommandContext& context, const EditedValue& value,
                                           const std::string& path) {
  CAIRN_RETURN_IF_ERROR(files::Append(path, value.Text()));
  while (true) {
    CAIRN_RETURN_IF_ERROR(RunEditor(path));
    CAIRN_ASSIGN_OR_RETURN(const std::string bytes, ReadEditedFile(path));
    absl::StatusOr<std::string> decoded = DecodeText(bytes, Lines::kVerbatim);
    if (!decoded.ok()) return BadInput(fmt::format("nothing was written: {}", MessageOf(decoded.status())));
    std::string text = value.WithoutAdditions(*std::move(decoded));
    if (text != value.Text() && absl::StripAsciiWhitespace(text).empty())
      return absl::CancelledError(
          "nothing was written: the file is empty; `put KEY \"\"` stores an empty value");
    if (std::optional<std::string> edited = value.ValueOf(text)) return *std::move(edited);
    const std::string error = JsonErrorIn(text);
    if (!WantsToEditAgain(context, error))
      return BadInput(fmt::format(
          "nothing was written: the value is no longer valid JSON ({}); `put` writes any text", error));
  }
}

absl::Status EditAndPut(CommandContext& context, const mvccpb::KeyValue& stored, const EditedValue& value,
                        const std::string& path) {
  pb::PutRequest put;
  put.set_key(stored.key());
  put.set_lease(stored.lease());
  const auto opened = std::chrono::steady_clock::now();
  CAIRN_ASSIGN_OR_RETURN(*put.mutable_value(), EditUntilValid(context, value, path));
  if (put.value() == stored.value()) {
    context.Err("The value is unchanged, so nothing was written.\n");
    if (std::chrono::steady_clock::now() - opened < kDetachedEditorTime)
      context.Err("If the editor opens a window of its own, make it wait, as in EDITOR='code --wait'.\n");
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
  if (!IsUtf8(stored.value()) || stored.value().contains('\0'))
    return absl::FailedPreconditionError(
        "the value is not text, and an editor could damage it; `get --pretty` shows it");

  const EditedValue value(stored.value(), flags.pretty);
  CAIRN_ASSIGN_OR_RETURN(const std::string directory, MakeEditDirectory());
  const std::string path = directory + "/" + value.file_name();
  absl::Status status = EditAndPut(context, stored, value, path);
  if (status.ok() || absl::IsCancelled(status) || !HasUnsavedEdits(path, value.Text())) {
    files::RemoveTree(directory);
  } else {
    context.Err(fmt::format("The edited text is kept in {}\n", path));
  }
  return status;
}

}  // namespace

constexpr CliCommand kEditCommand = {kEditUsage, WithFlags<EditFlags, RunEdit>};

}  // namespace cairn::ctl
