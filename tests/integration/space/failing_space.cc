// A library for LD_PRELOAD, which lets the calls below the directory SPACE_ROOT fail for lack of space.
//
// A call's kind is its function and its path without numbers. The SPACE_NTH call of each kind begins an
// outage, in which every call fails. Outages alternate between ENOSPC and EDQUOT, and every third begins with
// a partial write. Each is recorded in the file SPACE_LOG.

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <mutex>
#include <string>

namespace {

constexpr std::chrono::milliseconds kOutage{120};

struct Outages {
  // NOLINTBEGIN(concurrency-mt-unsafe): nothing sets these variables.
  const std::string root = std::getenv("SPACE_ROOT");
  const int nth = std::stoi(std::getenv("SPACE_NTH"));
  std::FILE* const log = std::fopen(std::getenv("SPACE_LOG"), "ae");
  // NOLINTEND(concurrency-mt-unsafe)
  std::mutex mu;
  std::map<std::string, int> calls;
  int count = nth;
  std::chrono::steady_clock::time_point end;
};

std::string PathOf(int descriptor) {
  std::array<char, 4096> path{};
  const ssize_t size =
      readlink(("/proc/self/fd/" + std::to_string(descriptor)).c_str(), path.data(), path.size());
  return {path.data(), static_cast<std::size_t>(size < 0 ? 0 : size)};
}
std::string PathOf(int directory, const char* name) {
  return *name == '/' ? name : PathOf(directory) + "/" + name;
}

// Removes each word that has a digit.
std::string WithoutNumbers(const std::string& path) {
  std::string result;
  for (std::size_t begin = 0; begin < path.size();) {
    const std::size_t end = std::min(path.find_first_of("/-._", begin), path.size());
    if (path.find_first_of("0123456789", begin) >= end) result += path.substr(begin, end - begin);
    result += path.substr(end, 1);
    begin = end + 1;
  }
  return result;
}

// Sets errno if the call fails. Otherwise it may halve `bytes`.
bool Fails(const char* function, const std::string& path, std::size_t* bytes = nullptr) {
  static auto* const outages = new Outages;
  if (!path.starts_with(outages->root)) return false;
  const std::string kind = std::string(function) + " " + WithoutNumbers(path.substr(outages->root.size()));
  const std::lock_guard lock(outages->mu);
  const auto now = std::chrono::steady_clock::now();
  if (now >= outages->end) {
    if (++outages->calls[kind] != outages->nth) return false;
    outages->end = now + kOutage;
    std::fputs((kind + "\n").c_str(), outages->log);
    std::fflush(outages->log);
    if (++outages->count % 3 == 0 && bytes != nullptr && *bytes > 1) {
      *bytes /= 2;
      return false;
    }
  }
  errno = outages->count % 2 == 0 ? ENOSPC : EDQUOT;
  return true;
}

template <typename Function>
Function* Next(Function* /*own*/, const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

int Open(int directory, const char* path, int flags, va_list rest) {
  const mode_t mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
  const bool creates = (flags & O_CREAT) != 0 && faccessat(directory, path, F_OK, 0) != 0;
  if (creates && Fails("open", PathOf(directory, path))) return -1;
  return Next(&openat, "openat")(directory, path, flags, mode);
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming,readability-inconsistent-declaration-parameter-name,cert-dcl50-cpp)
extern "C" {

int openat(int directory, const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const int result = Open(directory, path, flags, rest);
  va_end(rest);
  return result;
}
int open(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const int result = Open(AT_FDCWD, path, flags, rest);
  va_end(rest);
  return result;
}
int open64(const char* path, int flags, ...) __attribute__((alias("open")));

ssize_t write(int file, const void* data, std::size_t bytes) {
  return Fails("write", PathOf(file), &bytes) ? -1 : Next(&write, "write")(file, data, bytes);
}
ssize_t pwrite(int file, const void* data, std::size_t bytes, off_t at) {
  return Fails("write", PathOf(file), &bytes) ? -1 : Next(&pwrite, "pwrite")(file, data, bytes, at);
}
ssize_t pwrite64(int file, const void* data, std::size_t bytes, off_t at) __attribute__((alias("pwrite")));
ssize_t pwritev(int file, const iovec* pieces, int count, off_t at) {
  std::size_t bytes = pieces->iov_len;
  if (Fails("write", PathOf(file), &bytes)) return -1;
  if (bytes < pieces->iov_len) return Next(&pwrite, "pwrite")(file, pieces->iov_base, bytes, at);
  return Next(&pwritev, "pwritev")(file, pieces, count, at);
}
int fallocate(int file, int mode, off_t at, off_t bytes) {
  return Fails("allocate", PathOf(file)) ? -1 : Next(&fallocate, "fallocate")(file, mode, at, bytes);
}
int posix_fallocate(int file, off_t at, off_t bytes) {
  return Fails("allocate", PathOf(file)) ? errno : Next(&posix_fallocate, "posix_fallocate")(file, at, bytes);
}
int mkdir(const char* path, mode_t mode) noexcept {
  return access(path, F_OK) != 0 && Fails("mkdir", path) ? -1 : Next(&mkdir, "mkdir")(path, mode);
}
int link(const char* from, const char* to) noexcept {
  return Fails("link", to) ? -1 : Next(&link, "link")(from, to);
}
int renameat(int from_directory, const char* from, int directory, const char* to) noexcept {
  if (Fails("rename", PathOf(directory, to))) return -1;
  return Next(&renameat, "renameat")(from_directory, from, directory, to);
}
int rename(const char* from, const char* to) noexcept { return renameat(AT_FDCWD, from, AT_FDCWD, to); }

}  // extern "C"
// NOLINTEND(readability-identifier-naming,readability-inconsistent-declaration-parameter-name,cert-dcl50-cpp)
