#pragma once

#include <cerrno>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

// How much a call matters that may fail for lack of space, quota or inodes (docs/internals/space.md).
// Thread-safe.
namespace cairn::files {

// Without a Remedy, as outside cairnd, every such call fails.
enum class Need : std::uint8_t {
  kOptional,    // It fails.
  kRepeatable,  // It draws on the reserve file down to its floor, and then fails.
  kUrgent,      // It draws on all of the reserve, and then fails.
  kVital,       // It draws on all of the reserve, and then waits.
};

// While it exists, this thread's calls have this need instead of their usual one.
class ScopedNeed {
 public:
  explicit ScopedNeed(Need need);
  ~ScopedNeed();
  ScopedNeed(const ScopedNeed&) = delete;
  ScopedNeed& operator=(const ScopedNeed&) = delete;

 private:
  std::optional<Need> outer_;
};

inline bool LacksSpace(int error) { return error == ENOSPC || error == EDQUOT; }

// Finds space for one call, from its first failure to its end.
class Remedy {
 public:
  virtual ~Remedy() = default;
  // Returns whether to repeat the call.
  virtual bool Try(std::string_view path, std::uint64_t bytes, Need need, int error) = 0;
};
// For the whole process, because the log and the storage engine write through layers that it shares.
void SetRemedy(std::unique_ptr<Remedy> (*make)());

// The attempts of one call, which takes about `bytes` at `path`. `path` outlives it.
class Attempts {
 public:
  Attempts(std::string_view path, std::uint64_t bytes, Need usual)
      : path_(path), bytes_(bytes), usual_(usual) {}
  ~Attempts();  // Keeps errno.
  Attempts(const Attempts&) = delete;
  Attempts& operator=(const Attempts&) = delete;

  // Call after a failure. Returns whether to repeat the call, and leaves errno at `error`.
  [[nodiscard]] bool Again(int error);

 private:
  const std::string_view path_;
  const std::uint64_t bytes_;
  const Need usual_;
  std::unique_ptr<Remedy> remedy_;
};

// Repeats a system call, which fails with a negative result and errno, on EINTR and as its need says.
template <typename Call>
auto Persist(std::string_view path, std::uint64_t bytes, Need usual, Call call) {
  for (Attempts attempts(path, bytes, usual);;) {
    const auto result = call();
    if (result >= 0 || !attempts.Again(errno)) return result;
  }
}

}  // namespace cairn::files
