#include <absl/synchronization/notification.h>
#include <fcntl.h>
#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <csignal>
#include <thread>

#include "kv/api/port/net/acceptor.h"
#include "tests/kv/api/raw_client.h"
#include "tests/kv/tls/test_pki.h"

namespace cairn::kv::api {
namespace {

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
    source_ = tls::CredentialsSource::Open("client", policy, [this](const tls::HandshakeFailure& failure) {
                if (failed_.HasBeenNotified()) return;
                failure_ = failure;
                failed_.Notify();
                if (hold_handshakes_) release_.WaitForNotification();
              }).value();
    options.listen = {{.host = "127.0.0.1", .port = 0, .tls = source_}, {.host = "127.0.0.1", .port = 0}};
    acceptor_ = Acceptor::Bind(options).value();
    const auto receive = [this](AcceptedConnection accepted) {
      EXPECT_EQ(accepted.first_bytes, Http2Preface());
      server_ = std::move(accepted.socket);
      delivered_.Notify();
    };
    acceptor_->Start(receive, receive);
  }

  void TearDown() override { acceptor_.reset(); }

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
    if (SSL_connect(client_.get()) == 1) Send(Http2Preface());
  }

  void Send(std::string_view bytes) {
    SSL_write(client_.get(), bytes.data(), static_cast<int>(bytes.size()));
  }
  bool Delivered() {
    return delivered_.WaitForNotificationWithTimeout(absl::Seconds(20)) && server_->Attach(loop_);
  }

  bool Await(void (Socket::*wait)(EventLoop::Job)) {
    ready_ = false;
    ((*server_).*wait)([this] { ready_ = true; });
    const auto deadline = EventLoop::Clock::now() + std::chrono::seconds(20);
    while (!ready_ && loop_.RunOneUntil(deadline)) {
    }
    return ready_;
  }

  // Fewer bytes at the end of the input.
  std::string ServerReads(std::size_t size) {
    std::string bytes;
    char buffer[4096];
    while (bytes.size() < size) {
      if (!Await(&Socket::AwaitReadable)) return "a timeout";
      const ReadResult read = server_->Read(buffer);
      if (read.closed()) break;
      bytes.append(buffer, read.bytes);
    }
    return bytes;
  }

  void ServerResponds(std::string_view bytes) {
    server_->Write(bytes);
    server_->EndOutput();
    EXPECT_TRUE(Await(&Socket::AwaitFlushed));
  }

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
  tls::HandshakeFailure failure_;
  absl::Notification delivered_;
  EventLoop loop_;
  bool ready_ = false;
  std::unique_ptr<Socket> server_;
  UniqueFd socket_{::socket(AF_INET, SOCK_STREAM, 0)};
  tls::Owned<SSL_CTX> context_{SSL_CTX_new(TLS_client_method())};
  tls::Owned<SSL> client_{SSL_new(context_.get())};
  std::shared_ptr<tls::CredentialsSource> source_;
  std::unique_ptr<Acceptor> acceptor_;
};

TEST_F(TlsPort, CarriesMoreThanAllBuffersHoldAndPassesOnAHalfClose) {
  Connect(Issue("client"));
  ASSERT_TRUE(Delivered());
  std::string sent;
  for (int i = 0; sent.size() < (16 << 20); ++i) sent += std::to_string(i) + std::string(250, '.');
  const std::jthread echo([&] { ServerResponds(ServerReads(SIZE_MAX)); });
  Send(sent);
  SSL_shutdown(client_.get());
  EXPECT_TRUE(ClientReadsToEnd() == sent);
}

TEST_F(TlsPort, AnEstablishedConnectionDoesNotWaitForHandshakes) {
  hold_handshakes_ = true;
  Connect(Issue("client"));
  ASSERT_TRUE(Delivered());
  RawClient plain(acceptor_->ports().at(0));
  plain.Send(Http2Preface());
  EXPECT_TRUE(failed_.WaitForNotificationWithTimeout(absl::Seconds(20)));

  Send("x");
  EXPECT_EQ(ServerReads(1), "x");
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
  EXPECT_EQ(ServerReads(1), "");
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

TEST_F(TlsPort, BytesOutsideARecordFailTheConnection) {
  Connect(Issue("client"));
  ASSERT_TRUE(Delivered());
  ASSERT_EQ(::write(socket_.get(), "not a record", 12), 12);
  EXPECT_EQ(ServerReads(1), "");
}

TEST_F(TlsPort, AFloodOfRecordsWithoutDataFailsTheConnection) {
  Connect(Issue("client"));
  ASSERT_TRUE(Delivered());
  SSL_set_block_padding(client_.get(), 4096);
  const std::jthread client([this] {
    for (int i = 0; i < 100; ++i) {
      SSL_key_update(client_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
      SSL_do_handshake(client_.get());
    }
    Send("x");
  });
  EXPECT_EQ(ServerReads(1), "");
  server_.reset();
}

TEST_F(TlsPort, ContinuesAfterAKeyUpdateAndWithShortRecords) {
  SSL_set_tlsext_max_fragment_length(client_.get(), TLSEXT_max_fragment_length_512);
  Connect(Issue("client"));
  ASSERT_TRUE(Delivered());
  ASSERT_EQ(SSL_key_update(client_.get(), SSL_KEY_UPDATE_REQUESTED), 1);
  std::string bytes(5000, 'x');
  Send(bytes);
  EXPECT_EQ(ServerReads(bytes.size()), bytes);
  ServerResponds(bytes);
  EXPECT_EQ(ClientReadsToEnd(), bytes);
}

}  // namespace
}  // namespace cairn::kv::api
