#include <absl/synchronization/notification.h>
#include <fcntl.h>
#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <csignal>
#include <thread>

#include "kv/api/net/acceptor.h"
#include "tests/kv/api/raw_client.h"
#include "tests/kv/tls/test_pki.h"

namespace cairn::kv::api {
namespace {

constexpr std::string_view kTlsGreeting = "GET / HTTP/1.1\r\n";

void BlockWithTimeout(int fd) {
  ::fcntl(fd, F_SETFL, 0);
  const timeval timeout{.tv_sec = 20, .tv_usec = 0};
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
    ::setsockopt(fd, SOL_SOCKET, option, &timeout, sizeof(timeout));
}

// One TLS client, and the socket that the server behind the acceptor gets for it.
class TlsPort : public testing::Test, public tls::TestPki {
 protected:
  void Listen(Acceptor::Options options = {}) {
    std::signal(SIGPIPE, SIG_IGN);
    source_ = tls::Source::Open("client", policy, [this](const tls::Failure& failure) {
                if (failed_.HasBeenNotified()) return;
                failure_ = failure;
                failed_.Notify();
                if (hold_handshakes_) release_.WaitForNotification();
              }).value();
    options.listen = {{.host = "127.0.0.1", .port = 0, .tls = source_}, {.host = "127.0.0.1", .port = 0}};
    acceptor_ = Acceptor::Bind(options).value();
    const auto receive = [this](UniqueFd socket, const std::string& first_bytes) {
      Accept(socket.get(), first_bytes);
      server_ = std::move(socket);
      delivered_.Notify();
    };
    acceptor_->Start(receive, receive);
  }

  void TearDown() override { acceptor_.reset(); }
  virtual void Greet() { Send(kTlsGreeting); }
  virtual void Accept(int socket, const std::string& first_bytes) {
    EXPECT_EQ(first_bytes, kTlsGreeting);
    BlockWithTimeout(socket);
  }

  void Connect(const tls::KeyPair& identity) {
    if (acceptor_ == nullptr) Listen();
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(acceptor_->ports().at(0));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    BlockWithTimeout(socket_.get());
    ASSERT_EQ(::connect(socket_.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    if (!identity.key.empty()) {
      SSL_use_certificate(client_.get(), tls::ParseCertificates(identity.certificate)->front().get());
      SSL_use_PrivateKey(client_.get(), tls::ParsePrivateKey(identity.key)->get());
    }
    SSL_set_fd(client_.get(), socket_.get());
    if (SSL_connect(client_.get()) == 1) Greet();
  }

  void Send(std::string_view bytes) {
    SSL_write(client_.get(), bytes.data(), static_cast<int>(bytes.size()));
  }
  bool Delivered() { return delivered_.WaitForNotificationWithTimeout(absl::Seconds(20)); }

  std::string ClientReadsToEnd() {
    std::string all;
    char buffer[4096];
    for (std::size_t got = 0; SSL_read_ex(client_.get(), buffer, sizeof(buffer), &got) == 1;)
      all.append(buffer, got);
    return all;
  }

  void ExpectRejected(const std::string& cause) {
    ASSERT_TRUE(failed_.WaitForNotificationWithTimeout(absl::Seconds(10)));
    EXPECT_THAT(failure_.cause, testing::HasSubstr(cause));
    EXPECT_THAT(failure_.peer, testing::StartsWith("127.0.0.1:"));
    acceptor_.reset();
    EXPECT_FALSE(delivered_.HasBeenNotified());
  }

  bool hold_handshakes_ = false;  // The thread that reports a failure waits for release_.
  absl::Notification release_;
  absl::Notification failed_;
  tls::Failure failure_;
  absl::Notification delivered_;
  UniqueFd server_;
  UniqueFd socket_{::socket(AF_INET, SOCK_STREAM, 0)};
  tls::Owned<SSL_CTX> context_{SSL_CTX_new(TLS_client_method())};
  tls::Owned<SSL> client_{SSL_new(context_.get())};
  std::shared_ptr<tls::Source> source_;
  std::unique_ptr<Acceptor> acceptor_;
};

TEST_F(TlsPort, RelaysMoreThanAllBuffersHoldAndPassesOnAHalfClose) {
  Connect(Issue("client"));
  ASSERT_TRUE(Delivered());
  std::string sent;
  for (int i = 0; sent.size() < (16 << 20); ++i) sent += std::to_string(i) + std::string(250, '.');
  const std::jthread echo([&] {
    std::string got;
    char buffer[512];
    for (ssize_t n = 0; (n = ::recv(server_.get(), buffer, sizeof(buffer), 0)) != 0;) {
      ASSERT_GT(n, 0);
      got.append(buffer, static_cast<std::size_t>(n));
    }
    EXPECT_EQ(::send(server_.get(), got.data(), got.size(), 0), std::ssize(got));
    server_.reset();
  });
  Send(sent);
  SSL_shutdown(client_.get());
  EXPECT_TRUE(ClientReadsToEnd() == sent);
}

TEST_F(TlsPort, AResponseArrivesThoughTheServerClosesWithUnreadInput) {
  Connect(Issue("client"));
  ASSERT_TRUE(Delivered());
  Send("unread");
  char first = 0;
  ASSERT_EQ(::recv(server_.get(), &first, 1, 0), 1);
  ASSERT_EQ(::send(server_.get(), "response", 8, 0), 8);
  server_.reset();
  Send("more");
  EXPECT_EQ(ClientReadsToEnd(), "response");
}

TEST_F(TlsPort, ShutdownSendsWhatWasWritten) {
  Connect(Issue("client"));
  ASSERT_TRUE(Delivered());
  acceptor_->Stop();
  ASSERT_EQ(::send(server_.get(), "response", 8, 0), 8);
  const std::jthread closer([this] {
    acceptor_->CloseTlsConnections(std::chrono::steady_clock::now() + std::chrono::seconds(20));
  });
  EXPECT_EQ(ClientReadsToEnd(), "response");
  EXPECT_EQ(SSL_get_shutdown(client_.get()), SSL_RECEIVED_SHUTDOWN);
  socket_.reset();
}

TEST_F(TlsPort, AnEstablishedConnectionDoesNotWaitForHandshakes) {
  hold_handshakes_ = true;
  Connect(Issue("client"));
  ASSERT_TRUE(Delivered());
  RawClient plain(acceptor_->ports().at(0));
  plain.Send(Http2Preface());
  EXPECT_TRUE(failed_.WaitForNotificationWithTimeout(absl::Seconds(20)));

  Send("x");
  char byte = 0;
  EXPECT_EQ(::recv(server_.get(), &byte, 1, 0), 1);
  release_.Notify();
}

TEST_F(TlsPort, ClientsThatGaveUpInTheQueueCostNoHandshake) {
  hold_handshakes_ = true;
  Listen();
  const std::uint16_t port = acceptor_->ports().at(0);
  RawClient holder(port);
  holder.Send(Http2Preface());
  ASSERT_TRUE(failed_.WaitForNotificationWithTimeout(absl::Seconds(20)));
  constexpr int kClients = 100;
  for (int i = 0; i < kClients; ++i) RawClient(port).Send(Http2Preface());
  // The same thread accepts for the plain port, so all of those have been passed on after this.
  RawClient last(acceptor_->ports().at(1));
  last.Send("\x01 no protocol\r\n");
  EXPECT_TRUE(last.AwaitClose());
  release_.Notify();

  Connect(Issue("client"));
  EXPECT_TRUE(Delivered());
  EXPECT_LT(source_->failures(), kClients / 2U);  // Each that is started fails.
}

TEST_F(TlsPort, RejectsAClientWithoutCertificate) {
  Connect({});
  ExpectRejected("did not return a certificate");
}

TEST_F(TlsPort, RejectsAForeignAuthority) {
  Connect(tls::TestPki().Issue("foreign"));
  ExpectRejected("CN 'foreign'");
}

TEST_F(TlsPort, RejectsACertificateOfAnotherAddress) {
  policy.check_client_address = true;
  Connect(Issue("client", "127.0.0.2"));
  ExpectRejected("matches 127.0.0.1");
}

TEST_F(TlsPort, AcceptsACertificateWhoseNameResolvesToTheClient) {
  policy.check_client_address = true;
  Connect(Issue("client", "localhost"));
  EXPECT_TRUE(Delivered());
}

TEST_F(TlsPort, RevocationClosesAnOpenConnection) {
  const tls::KeyPair identity = Issue("client");
  Connect(identity);
  ASSERT_TRUE(Delivered());
  Revoke(identity);
  ASSERT_TRUE(source_->Reload().value() || source_->Reload().value());
  char byte = 0;
  EXPECT_EQ(::recv(server_.get(), &byte, 1, 0), 0);
}

TEST_F(TlsPort, NamesPlaintextAsTheCause) {
  Listen();
  RawClient plain(acceptor_->ports().at(0));
  plain.Send(Http2Preface());
  ExpectRejected("does not speak TLS");
}

TEST_F(TlsPort, ASilentClientTimesOut) {
  Listen({.listen = {}, .half_open_deadline = std::chrono::milliseconds(10)});
  EXPECT_TRUE(RawClient(acceptor_->ports().at(0)).AwaitClose());
  ExpectRejected("timed out");
}

// The server uses its descriptor as gRPC does.
class DirectTls : public TlsPort {
 protected:
  void Greet() override { Send(Http2Preface()); }
  void Accept(int socket, const std::string& /*first_bytes*/) override {
    epoll_event event{.events = events_, .data = {}};
    EXPECT_EQ(::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, socket, &event), 0);
  }

  bool Open() {
    Connect(identity_);
    return Delivered();
  }

  bool Await(std::uint32_t wanted, int milliseconds = 20'000) {
    for (epoll_event event{}; ::epoll_wait(epoll_.get(), &event, 1, milliseconds) == 1;) {
      if ((event.events & wanted) != 0) return true;
    }
    return false;
  }

  // `call` is recvmsg or sendmsg.
  ssize_t InTwoPieces(auto call, std::span<char> bytes, int flags = 0) {
    const std::size_t cut = std::min<std::size_t>(9, bytes.size());
    iovec pieces[] = {{bytes.data(), cut}, {bytes.data() + cut, bytes.size() - cut}};
    msghdr message{};
    message.msg_iov = pieces;
    message.msg_iovlen = 2;
    return call(server_.get(), &message, flags);
  }

  // Stops early at the end of the input, or at an error.
  std::string ServerReads(std::size_t size) {
    std::string all(size, '\0');
    std::span<char> left(all);
    while (!left.empty()) {
      const ssize_t got = InTwoPieces(&::recvmsg, left.first(std::min<std::size_t>(left.size(), 50'000)));
      read_error_ = got < 0 ? errno : 0;
      if (read_error_ == EAGAIN && Await(EPOLLIN)) continue;
      if (got <= 0) break;
      left = left.subspan(static_cast<std::size_t>(got));
    }
    return all.substr(0, size - left.size());
  }

  // Returns what is left when a write fails.
  std::span<char> ServerWrites(std::span<char> bytes) {
    for (ssize_t sent = 0; !bytes.empty() && (sent = InTwoPieces(&::sendmsg, bytes, MSG_NOSIGNAL)) > 0;)
      bytes = bytes.subspan(static_cast<std::size_t>(sent));
    return bytes;
  }

  const tls::KeyPair identity_ = Issue("client");
  std::uint32_t events_ = EPOLLIN | EPOLLOUT | EPOLLET;
  UniqueFd epoll_{::epoll_create1(0)};
  int read_error_ = 0;
};

TEST_F(DirectTls, CarriesMoreThanAllBuffersHoldAndResumesABlockedWrite) {
  ASSERT_TRUE(Open());
  std::string sent;
  for (int i = 0; sent.size() < (16 << 20); ++i) sent += std::to_string(i) + std::string(250, '.');
  std::span<char> left = ServerWrites(sent);
  ASSERT_FALSE(left.empty());
  const std::jthread client([&] {
    Send(sent);
    SSL_shutdown(client_.get());
    EXPECT_TRUE(ClientReadsToEnd() == sent);
    EXPECT_NE(SSL_get_shutdown(client_.get()) & SSL_RECEIVED_SHUTDOWN, 0);
  });
  EXPECT_TRUE(ServerReads(sent.size() + 1) == sent);
  EXPECT_EQ(read_error_, 0);
  while (!(left = ServerWrites(left)).empty()) ASSERT_TRUE(Await(EPOLLOUT));
  server_.reset();
}

TEST_F(DirectTls, TheServerIsWokenForInputThatOpenSslMayHold) {
  ASSERT_TRUE(Open());
  EXPECT_TRUE(Await(EPOLLIN));
}

TEST_F(DirectTls, AWriteThatIsNotInterceptedIsEncryptedToo) {
  ASSERT_TRUE(Open());
  ASSERT_EQ(::write(server_.get(), "secret", 6), 6);
  server_.reset();
  EXPECT_EQ(ClientReadsToEnd(), "secret");
}

TEST_F(DirectTls, AServerThatPollsInAnotherWayIsRelayed) {
  events_ = EPOLLIN;
  ASSERT_TRUE(Open());
  Send("x");
  ASSERT_TRUE(Await(EPOLLIN));
  char byte = 0;
  EXPECT_EQ(::read(server_.get(), &byte, 1), 1);
}

TEST_F(DirectTls, RevocationDropsUnreadInputAndEndsWrites) {
  ASSERT_TRUE(Open());
  Send("ab");
  ASSERT_EQ(ServerReads(1), "a");
  Revoke(identity_);
  ASSERT_TRUE(source_->Reload().value() || source_->Reload().value());
  ASSERT_TRUE(Await(EPOLLHUP));
  EXPECT_EQ(ServerReads(1), "");
  std::string response = "response";
  EXPECT_EQ(ServerWrites(response).size(), response.size());
  EXPECT_EQ(ClientReadsToEnd(), "");
}

TEST_F(DirectTls, AClosedDescriptorHasNoEventsAndItsNumberCanBeReused) {
  ASSERT_TRUE(Open());
  int pair[2];
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
  const UniqueFd near(pair[0]);
  const UniqueFd far(pair[1]);
  const int number = server_.get();
  Send("old");
  server_.reset();
  EXPECT_FALSE(Await(EPOLLIN, 0));
  server_ = UniqueFd(::dup2(near.get(), number));
  ASSERT_EQ(::write(far.get(), "new", 3), 3);
  EXPECT_EQ(ServerReads(3), "new");
}

TEST_F(DirectTls, BytesOutsideARecordFailTheConnection) {
  ASSERT_TRUE(Open());
  ASSERT_EQ(::write(socket_.get(), "not a record", 12), 12);
  EXPECT_EQ(ServerReads(1), "");
  EXPECT_EQ(read_error_, ECONNRESET);
}

TEST_F(DirectTls, AFloodOfRecordsWithoutDataFailsTheConnection) {
  ASSERT_TRUE(Open());
  SSL_set_block_padding(client_.get(), 4096);
  const std::jthread client([this] {
    for (int i = 0; i < 100; ++i) {
      SSL_key_update(client_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
      SSL_do_handshake(client_.get());
    }
    Send("x");
  });
  EXPECT_EQ(ServerReads(1), "");
  EXPECT_EQ(read_error_, ECONNRESET);
  server_.reset();
}

TEST_F(DirectTls, ContinuesAfterAKeyUpdateAndWithShortRecords) {
  SSL_set_tlsext_max_fragment_length(client_.get(), TLSEXT_max_fragment_length_512);
  ASSERT_TRUE(Open());
  ASSERT_EQ(SSL_key_update(client_.get(), SSL_KEY_UPDATE_REQUESTED), 1);
  std::string bytes(5000, 'x');
  Send(bytes);
  EXPECT_EQ(ServerReads(bytes.size()), bytes);
  EXPECT_TRUE(ServerWrites(bytes).empty());
  server_.reset();
  EXPECT_EQ(ClientReadsToEnd(), bytes);
}

}  // namespace
}  // namespace cairn::kv::api
