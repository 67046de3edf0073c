// The thread sanitizer knows that a write to a socket precedes a read from one, but it ignores gRPC's calls
// (tests/tsan.supp). So it would not see that a test's request precedes the server's work, and that work the
// response. Each step of a client's call therefore also uses a socket where the sanitizer sees it.

#include <grpcpp/support/client_interceptor.h>
#include <netinet/in.h>
#include <sys/socket.h>

namespace {

int SocketConnectedToItself() {
  const int socket = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  sockaddr_in loopback{};
  loopback.sin_family = AF_INET;
  loopback.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* const address = reinterpret_cast<sockaddr*>(&loopback);
  socklen_t size = sizeof(loopback);
  const bool bound = ::bind(socket, address, size) == 0 && ::getsockname(socket, address, &size) == 0;
  return bound && ::connect(socket, address, size) == 0 ? socket : -1;
}

struct SocketOrder final : grpc::experimental::Interceptor {
  void Intercept(grpc::experimental::InterceptorBatchMethods* batch) override {
    static const int socket = SocketConnectedToItself();
    char byte = 0;
    ::send(socket, &byte, 1, 0);
    ::recv(socket, &byte, 1, MSG_DONTWAIT);
    batch->Proceed();
  }
};

struct SocketOrderFactory final : grpc::experimental::ClientInterceptorFactoryInterface {
  SocketOrderFactory() { grpc::experimental::RegisterGlobalClientInterceptorFactory(this); }
  grpc::experimental::Interceptor* CreateClientInterceptor(grpc::experimental::ClientRpcInfo*) override {
    return new SocketOrder;
  }
} factory;

}  // namespace
