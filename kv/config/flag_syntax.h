// The command-line syntax that cairnd and cairnctl share. Each program looks up flags and words errors
// itself.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::kv {

enum class FlagDialect : std::uint8_t {
  kServer,  // As etcd (Go's flag package): -name means --name.
  kClient,  // As etcdctl (pflag): -w is a shorthand, and its value may follow directly, as in -wjson.
};

// Iterates over a command line, which must outlive it, and splits flags into name and value.
class FlagScanner {
 public:
  FlagScanner(std::span<const std::string> arguments, FlagDialect dialect)
      : rest_(arguments), dialect_(dialect) {}

  // Advances to the next argument. Returns false at the end.
  bool Next();
  // Returns the current flag's inline value, else "true" for a switch, else consumes the next argument, if
  // any.
  std::optional<std::string_view> TakeValue(bool is_switch);

  [[nodiscard]] std::string_view argument() const { return argument_; }
  [[nodiscard]] std::span<const std::string> rest() const { return rest_; }
  [[nodiscard]] bool is_flag() const { return argument_.size() > 1 && argument_[0] == '-'; }
  // REQUIRES for these three: is_flag().
  [[nodiscard]] bool is_shorthand() const { return dialect_ == FlagDialect::kClient && argument_[1] != '-'; }
  [[nodiscard]] std::string_view name() const { return name_; }
  [[nodiscard]] bool has_inline_value() const { return !suffix_.empty(); }

 private:
  std::span<const std::string> rest_;
  const FlagDialect dialect_;
  std::string_view argument_;
  std::string_view name_;
  std::string_view suffix_;  // The text after the name, including any '='.
};

// Accepts the spellings of Go's strconv.ParseBool.
std::optional<bool> ParseSwitch(std::string_view text);
// Accepts a sign, underscores and the prefixes 0x, 0o and 0b.
std::optional<std::int64_t> ParseNumber(std::string_view text);
// Parses a Go duration such as 1m30s. kClient accepts no '+' and no unit below ms, and rounds down.
std::optional<std::int64_t> ParseMilliseconds(std::string_view text,
                                              FlagDialect dialect = FlagDialect::kServer);

// Parses a size with an optional, case-insensitive unit: 512MiB, 512Mi, 512m, "1.5 GB". KB, MB, GB and TB are
// powers of 1,000, all other units of 1,024.
std::optional<std::uint64_t> ParseByteSize(std::string_view text);

// Levenshtein's distance, one row at a time. cairnd and cairnctl suggest names by it.
inline std::size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::size_t diagonal = std::exchange(row[0], i);
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t replaced = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = std::exchange(row[j], std::min({row[j] + 1, row[j - 1] + 1, replaced}));
    }
  }
  return row[b.size()];
}

}  // namespace cairn::kv
