#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "kv/api/port/net/read_result.h"
#include "kv/tls/source.h"

namespace cairn::kv::api {

// Decrypts and encrypts for a connection whose handshake is complete. One thread at a time.
class TlsStream {
 public:
  // Borrows the non-blocking `socket`. The client was verified with `credentials`. Null if memory is short.
  static std::unique_ptr<TlsStream> Open(tls::Owned<SSL> session, int socket,
                                         std::shared_ptr<tls::CredentialsSource> source,
                                         std::shared_ptr<const tls::Credentials> credentials);

  // These methods append the records to send to `output`, so that many take one system call.
  ReadResult Read(std::span<char> buffer, std::string& output);
  [[nodiscard]] bool Encrypt(std::string_view bytes, std::string& output);
  void AppendCloseNotify(std::string& output);

  // Whether OpenSSL holds input that the socket will not signal.
  [[nodiscard]] bool has_buffered_input() const { return buffered_; }
  // Nullopt without a verified certificate.
  [[nodiscard]] std::optional<std::string> CommonName() const;
  // Verifies the client again if the credentials were reloaded, and reports a failure under `address`.
  [[nodiscard]] bool IsStillTrusted(const std::string& address);

 private:
  // OpenSSL's BIO.
  struct Wire {
    static const BIO_METHOD* Method();
    static int Receive(BIO* bio, char* buffer, int size);
    static int Collect(BIO* bio, const char* bytes, int size);
    static long Control(BIO* bio, int command, long number, void* pointer);

    int socket = -1;
    std::string* output = nullptr;
    std::size_t received = 0;  // Since Read() last returned data.
    bool ended = false;
  };

  TlsStream() = default;
  ReadResult StopReading(std::size_t total);

  std::shared_ptr<tls::CredentialsSource> source_;
  std::shared_ptr<const tls::Credentials> credentials_;
  Wire wire_;
  tls::Owned<SSL> session_;
  bool buffered_ = false;
};

}  // namespace cairn::kv::api
