#include "kv/api/net/direct_tls.h"

#include <sys/socket.h>

#include <array>
#include <atomic>
#include <utility>

namespace cairn::kv::api {
namespace {

using SharedStream = std::shared_ptr<TlsStream>;

struct DirectOffer {
  int descriptor = -1;
  const SharedStream* stream = nullptr;
  bool accepted = false;
};
constinit thread_local DirectOffer t_offer;

// By descriptor; higher ones are relayed. It has no lock, since close() must work in a signal handler and
// before main(). An entry is deleted only when its descriptor is closed, which no use of it may overlap.
constinit std::array<std::atomic<const SharedStream*>, 1 << 18> g_streams{};

bool FitsTable(int descriptor) { return static_cast<std::size_t>(descriptor) < g_streams.size(); }
auto& TableEntry(int descriptor) { return g_streams[static_cast<std::size_t>(descriptor)]; }

TlsStream* StreamOf(int descriptor) {
  const SharedStream* const stream = FitsTable(descriptor) ? TableEntry(descriptor).load() : nullptr;
  return stream == nullptr ? nullptr : stream->get();
}

}  // namespace

bool OfferDirectTls(int descriptor, const SharedStream& stream, absl::FunctionRef<void()> hand_over) {
  if (FitsTable(descriptor)) t_offer = {.descriptor = descriptor, .stream = &stream};
  hand_over();
  return std::exchange(t_offer, {}).accepted;
}

extern "C" {
int LibcEpollCtl(int epoll, int operation, int descriptor, epoll_event* event) asm("__real_epoll_ctl");
ssize_t LibcRecvmsg(int descriptor, msghdr* message, int flags) asm("__real_recvmsg");
ssize_t LibcSendmsg(int descriptor, const msghdr* message, int flags) asm("__real_sendmsg");
int LibcClose(int descriptor) asm("__real_close");
[[gnu::used]] int DirectEpollCtl(int epoll, int operation, int descriptor,
                                 epoll_event* event) asm("__wrap_epoll_ctl");
[[gnu::used]] ssize_t DirectRecvmsg(int descriptor, msghdr* message, int flags) asm("__wrap_recvmsg");
[[gnu::used]] ssize_t DirectSendmsg(int descriptor, const msghdr* message, int flags) asm("__wrap_sendmsg");
[[gnu::used]] int DirectClose(int descriptor) asm("__wrap_close");
}

int DirectEpollCtl(int epoll, int operation, int descriptor, epoll_event* event) {
  const int result = LibcEpollCtl(epoll, operation, descriptor, event);
  if (result != 0 || descriptor != t_offer.descriptor || operation != EPOLL_CTL_ADD) return result;
  t_offer.descriptor = -1;
  // A server that asks for less would change its registration later.
  constexpr std::uint32_t kPermanent = EPOLLIN | EPOLLOUT | EPOLLET;
  t_offer.accepted = event->events == kPermanent && (*t_offer.stream)->Watch(epoll, *event);
  if (t_offer.accepted) TableEntry(descriptor) = new SharedStream(*t_offer.stream);
  return 0;
}

ssize_t DirectRecvmsg(int descriptor, msghdr* message, int flags) {
  TlsStream* const stream = StreamOf(descriptor);
  if (stream == nullptr || flags != 0) return LibcRecvmsg(descriptor, message, flags);
  message->msg_namelen = 0;
  message->msg_controllen = 0;
  message->msg_flags = 0;
  return stream->Read({message->msg_iov, message->msg_iovlen});
}

ssize_t DirectSendmsg(int descriptor, const msghdr* message, int flags) {
  TlsStream* const stream = StreamOf(descriptor);
  if (stream == nullptr) return LibcSendmsg(descriptor, message, flags);
  return stream->Write({message->msg_iov, message->msg_iovlen});
}

// Forgets the descriptor before the kernel can reuse its number.
int DirectClose(int descriptor) {
  if (descriptor == t_offer.descriptor) t_offer.descriptor = -1;
  if (TlsStream* const stream = StreamOf(descriptor)) {
    stream->Unwatch();
    delete TableEntry(descriptor).exchange(nullptr);
  }
  return LibcClose(descriptor);
}

}  // namespace cairn::kv::api
