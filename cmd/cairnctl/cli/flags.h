#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace cairn::ctl {

// Declares a command's flags and parses its arguments as etcdctl does: flags and arguments mix, and `--` ends
// the flags. Help, completion and the request lines of `txn` use the same declarations.
//
// CLI11 (2.1.2) is unsuitable: it splits an argument such as [1,2], and JSON values are common here.
class FlagSet {
 public:
  // Milliseconds are a timeout, which needs its unit. Seconds are a TTL; see ParseTtl().
  using Target =
      std::variant<bool*, std::int64_t*, std::string*, std::chrono::milliseconds*, std::chrono::seconds*>;

  struct Flag {
    std::string name;
    char short_name = 0;  // 0: none.
    Target target;
    std::string help;
    std::string default_text;         // The target's value before parsing.
    std::vector<std::string> values;  // Values that completion offers; may be empty.
    bool set = false;
    std::vector<std::string> given = {};            // Each value on the command line.
    std::optional<std::size_t> next_argument = {};  // The positional argument directly after it, by index.

    [[nodiscard]] std::string Text() const;  // The target's current value.
  };

  // The target's current value is the default. REQUIRES: it outlives the set, and `name` is new.
  FlagSet& Add(std::string name, Target target, std::string help, std::vector<std::string> values = {},
               char short_name = 0);

  // Adds the flags of a new `Flags`, which the set owns.
  template <typename Flags>
  Flags& AddOwned() {
    const auto flags = std::make_shared<Flags>();
    owned_.push_back(flags);
    flags->AddTo(*this);
    return *flags;
  }

  // The positional arguments.
  struct Parsed {
    std::vector<std::string> arguments;
    std::size_t before_dashes = 0;  // The number of arguments before `--`, or all of them.
    bool dashes = false;            // There was a `--`.
  };
  absl::StatusOr<Parsed> Parse(const std::vector<std::string>& arguments);
  const Parsed& parsed() const { return parsed_; }  // The last result of Parse().

  // Sets a text flag that was repeated to all of its values, separated by commas. Otherwise the last counts.
  void JoinRepeated(std::string_view name);

  // The flag that `argument` names as --name or -n, if it takes a value. Otherwise null.
  const Flag* FindWithValue(std::string_view argument) const;
  // The name of the flag that Parse() rejected as unknown, or empty.
  const std::string& unknown() const { return unknown_; }

  bool IsSet(std::string_view name) const;
  const std::vector<Flag>& flags() const { return flags_; }
  // Assigns `value`, as for a variable or a context.
  absl::Status Set(std::string_view name, std::string_view value);
  // Whether the command line has the flag. IsSet() is also true after Set().
  bool IsTyped(std::string_view name) const;
  // Takes back what Set() did, unless the command line has the flag too.
  void UnsetUnlessTyped(std::string_view name);

 private:
  Flag* Find(std::string_view name);
  absl::StatusOr<Flag*> FindShort(char name, std::string_view group);
  absl::Status Assign(Flag& flag, std::string_view value);

  std::vector<Flag> flags_;                   // In the order of declaration.
  std::vector<std::shared_ptr<void>> owned_;  // Not shared: the pointer only erases the type.
  Parsed parsed_;
  std::string unknown_;
};

std::string DurationText(std::chrono::milliseconds time);

}  // namespace cairn::ctl
