#include "kv/api/port/net/event_loop.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/basic_stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <utility>

namespace cairn::kv::api {
namespace {

constexpr int kMaxReadyJobs = 256;
constexpr std::chrono::milliseconds kCheckInterval{100};
constexpr std::chrono::milliseconds kCheckSlice{2};

}  // namespace

void EventLoop::Inbox::Push(Job job) {
  const absl::MutexLock lock(&mu_);
  if (loop_ == nullptr) return;
  loop_->Post([this, job = std::move(job)]() mutable {
    if (IsOpen()) job();
  });
}

void EventLoop::Inbox::Close() {
  const absl::MutexLock lock(&mu_);
  loop_ = nullptr;
}

bool EventLoop::Inbox::IsOpen() {
  const absl::MutexLock lock(&mu_);
  return loop_ != nullptr;
}

EventLoop::EventLoop(std::mutex* mutex)
    : mutex_(mutex),
      inbox_(std::make_shared<Inbox>(*this)),
      io_(std::make_unique<boost::asio::io_context>(1)) {
  // Asio opens its epoll descriptors with the first I/O object, and throws if it cannot. That must happen at
  // startup, not when a client connects to a process at its descriptor limit.
  const boost::asio::steady_timer first_io_object(*io_);
  io_->get_executor().on_work_started();  // An idle loop waits instead of stopping.
}

EventLoop::~EventLoop() { inbox_->Close(); }

void EventLoop::Execute(Job& job) {
  const auto lock = mutex_ == nullptr ? std::unique_lock<std::mutex>() : std::unique_lock(*mutex_);
  job();
  job = nullptr;
}

void EventLoop::Post(Job job) {
  boost::asio::post(*io_, [this, job = std::move(job)]() mutable { Execute(job); });
}

void EventLoop::After(Clock::duration delay, Job job) {
  const auto timer = std::make_shared<boost::asio::steady_timer>(*io_, delay);
  timer->async_wait(
      [this, timer, job = std::move(job)](const boost::system::error_code&) mutable { Execute(job); });
}

EventLoop::Check EventLoop::AddCheck(Job check) {
  if (!std::exchange(checks_scheduled_, true)) After(kCheckInterval, [this] { RunChecks(); });
  return checks_.insert(checks_.end(), std::move(check));
}

void EventLoop::RemoveCheck(Check check) {
  if (next_check_ == check) ++next_check_;
  checks_.erase(check);
}

void EventLoop::RunChecks() {
  checks_scheduled_ = !checks_.empty();
  if (!checks_scheduled_) return;
  if (next_check_ == checks_.end()) next_check_ = checks_.begin();
  const Clock::time_point end = Clock::now() + kCheckSlice;
  while (next_check_ != checks_.end() && Clock::now() < end) (*next_check_++)();
  After(next_check_ == checks_.end() ? kCheckInterval : kCheckSlice / 2, [this] { RunChecks(); });
}

void EventLoop::RunOne() { io_->run_one(); }

bool EventLoop::RunOneUntil(Clock::time_point deadline) { return io_->run_one_until(deadline) > 0; }

bool EventLoop::RunReady() {
  for (int i = 0; i < kMaxReadyJobs; ++i) {
    if (io_->poll_one() == 0) return false;
  }
  return true;
}

struct DescriptorWatch::Registration {
  explicit Registration(EventLoop& events) : loop(events), watched(events.io()) {}

  void Await(boost::asio::posix::descriptor_base::wait_type type, EventLoop::Job ready) {
    watched.async_wait(type, [&events = loop, ready = std::move(ready)](
                                 const boost::system::error_code&) mutable { events.Execute(ready); });
  }

  EventLoop& loop;
  boost::asio::posix::basic_stream_descriptor<boost::asio::io_context::executor_type> watched;
};

DescriptorWatch::DescriptorWatch(EventLoop& loop, int descriptor)
    : registration_(std::make_unique<Registration>(loop)) {
  boost::system::error_code reported_by_valid;
  registration_->watched.assign(descriptor, reported_by_valid);
}

// release() completes the waits, and keeps Asio from closing the descriptor.
DescriptorWatch::~DescriptorWatch() { registration_->watched.release(); }

bool DescriptorWatch::valid() const { return registration_->watched.is_open(); }

void DescriptorWatch::AwaitReadable(EventLoop::Job ready) {
  registration_->Await(boost::asio::posix::descriptor_base::wait_read, std::move(ready));
}

void DescriptorWatch::AwaitWritable(EventLoop::Job ready) {
  registration_->Await(boost::asio::posix::descriptor_base::wait_write, std::move(ready));
}

}  // namespace cairn::kv::api
