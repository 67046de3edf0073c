#pragma once

#include <absl/status/status.h>

#include <array>
#include <coroutine>
#include <cstddef>
#include <exception>
#include <new>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::api {

// Storage for the coroutine frames of one call, which are freed in reverse order of allocation. A frame that
// does not fit goes to the heap.
class FrameStack {
 public:
  static constexpr std::size_t kBytes = 1024;  // Enough for a put or a get.

  [[gnu::noinline]] void* Allocate(std::size_t frame_bytes) {
    const std::size_t bytes = (frame_bytes + 2 * sizeof(Header) - 1) / sizeof(Header) * sizeof(Header);
    if (bytes > kBytes - used_) return new (::operator new(bytes)) Header{nullptr, bytes} + 1;
    return new (&storage_[std::exchange(used_, used_ + bytes)]) Header{this, bytes} + 1;
  }
  [[gnu::noinline]] static void Free(void* frame) {
    Header* const header = static_cast<Header*>(frame) - 1;
    FrameStack* const stack = header->stack;
    if (stack == nullptr) return ::operator delete(header);
    stack->used_ -= header->bytes;
    CAIRN_ASSERT(static_cast<void*>(header) == &stack->storage_[stack->used_], "frame freed out of order");
  }
  [[nodiscard]] std::size_t used() const { return used_; }

 private:
  struct alignas(std::max_align_t) Header {
    FrameStack* stack;  // Null for a frame on the heap.
    std::size_t bytes;
  };

  std::size_t used_ = 0;
  alignas(Header) std::array<std::byte, kBytes> storage_;
};

// A coroutine that yields a status. It starts when awaited, so its reference parameters must outlive the
// Task. Its first parameter (or `*this`) provides the frame through frames(). A plain function may return a
// status as a finished Task, which needs no frame.
class [[nodiscard]] Task {
 public:
  struct Promise;
  using promise_type = Promise;
  using Handle = std::coroutine_handle<Promise>;

  struct Promise {
    struct ResumeParent : std::suspend_always {
      std::coroutine_handle<> await_suspend(Handle self) noexcept { return self.promise().parent; }
    };

    // Always inlined: GCC reports a template operator new as mismatched with its operator delete.
    template <class Owner, class... Rest>
    [[gnu::always_inline]] static void* operator new(std::size_t bytes, Owner& owner,
                                                     const Rest&... /*rest*/) {
      return owner.frames().Allocate(bytes);
    }
    [[gnu::always_inline]] static void operator delete(void* frame) { FrameStack::Free(frame); }

    Promise() = default;  // An aggregate could be initialized from the coroutine's arguments.
    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() noexcept { return {}; }
    ResumeParent final_suspend() noexcept { return {}; }
    void return_value(const absl::Status& result) { status = result; }
    void unhandled_exception() { std::terminate(); }

    std::coroutine_handle<> parent = std::noop_coroutine();
    absl::Status status;
  };

  Task(absl::Status status) : status_(std::move(status)) {}  // NOLINT(google-explicit-constructor)
  Task(Task&& other) noexcept
      : handle_(std::exchange(other.handle_, {})), status_(std::move(other.status_)) {}
  ~Task() {
    if (handle_) handle_.destroy();
  }

  void Start() { handle_.resume(); }  // Runs the outermost coroutine until it first waits.
  [[nodiscard]] bool done() const { return !handle_ || handle_.done(); }

  [[nodiscard]] bool await_ready() const { return !handle_; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> parent) {
    handle_.promise().parent = parent;
    return handle_;
  }
  absl::Status await_resume() { return handle_ ? handle_.promise().status : status_; }

 private:
  explicit Task(Handle handle) : handle_(handle) {}

  Handle handle_;
  absl::Status status_;  // The result, if there is no coroutine.
};

}  // namespace cairn::kv::api

// CAIRN_RETURN_IF_ERROR and CAIRN_ASSIGN_OR_RETURN for coroutines.
// NOLINTBEGIN(bugprone-macro-parentheses)
#define CAIRN_CO_RETURN_IF_ERROR(expression)          \
  do {                                                \
    ::absl::Status cairn_status_ = expression;        \
    if (!cairn_status_.ok()) co_return cairn_status_; \
  } while (false)

#define CAIRN_CO_ASSIGN_OR_RETURN_(result, declaration, expression) \
  auto result = expression;                                         \
  if (!result.ok()) co_return result.status();                      \
  declaration = *std::move(result)
#define CAIRN_CO_ASSIGN_OR_RETURN(declaration, expression) \
  CAIRN_CO_ASSIGN_OR_RETURN_(CAIRN_CONCAT_(cairn_result_, __LINE__), declaration, expression)
// NOLINTEND(bugprone-macro-parentheses)
