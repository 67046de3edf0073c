#include "kv/client/tls.h"

#include <absl/strings/str_replace.h>
#include <gmock/gmock.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "kv/client/client.h"
#include "kv/tls/issue.h"
#include "raft/base/status.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::client {
namespace {

using ::testing::HasSubstr;

class ClientTls : public ::testing::Test {
 protected:
  using Use = tls::CertificateRequest::Use;

  static tls::KeyPair NewAuthority() {
    return tls::IssueCertificate({.common_name = "CA", .use = Use::kAuthority}, nullptr).value();
  }

  static std::string Rejection(const TlsOptions& options) {
    const absl::Status status = LoadTls(options).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status));
    return std::string(MessageOf(status));
  }

  std::string Write(const std::string& name, const std::string& text) const {
    std::string path = directory_.path() + "/" + name;
    std::ofstream(path) << text;
    // Files that are written within one tick of the kernel's clock would have the same time.
    std::filesystem::last_write_time(path, std::filesystem::file_time_type::clock::now());
    return path;
  }

  // Whether a call reaches a server on 127.0.0.1 that requires client certificates and has one for `host`.
  bool Reaches(const std::string& host, const TlsCredentials& loaded = nullptr) const {
    const tls::KeyPair pair = tls::IssueCertificate({.common_name = "server", .hosts = {host}}, &ca_).value();
    grpc::SslServerCredentialsOptions wanted(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
    wanted.pem_root_certs = ca_.certificate;
    wanted.pem_key_cert_pairs.push_back({pair.key, pair.certificate});
    pb::KV::Service service;
    int port = 0;
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::SslServerCredentials(wanted), &port)
        .RegisterService(&service);
    const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();

    const Endpoint endpoint = ParseEndpoint("127.0.0.1:" + std::to_string(port),
                                            loaded != nullptr ? loaded : LoadTls(options_).value())
                                  .value();
    const auto stub = pb::KV::NewStub(MakeChannel(endpoint, {.dial_timeout = std::chrono::minutes(1)}));
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::minutes(1));
    pb::RangeResponse response;
    return stub->Range(&context, {}, &response).error_code() == grpc::StatusCode::UNIMPLEMENTED;
  }

  const kv::test::TempDirectory directory_;
  const tls::KeyPair ca_ = NewAuthority();
  const tls::KeyPair client_ =
      tls::IssueCertificate({.common_name = "root", .use = Use::kClient}, &ca_).value();
  TlsOptions options_{.ca_file = Write("ca.crt", ca_.certificate),
                      .cert_file = Write("client.crt", client_.certificate),
                      .key_file = Write("client.key", client_.key)};
};

TEST_F(ClientTls, PresentsItsCertificate) {
  EXPECT_TRUE(Reaches("127.0.0.1"));
  options_.cert_file = options_.key_file = "";
  EXPECT_FALSE(Reaches("127.0.0.1"));
}

TEST_F(ClientTls, ANewConnectionPresentsTheLastCompletePairOfFiles) {
  const tls::KeyPair other_ca = NewAuthority();
  const tls::KeyPair stranger =
      tls::IssueCertificate({.common_name = "root", .use = Use::kClient}, &other_ca).value();
  Write("client.crt", stranger.certificate);
  Write("client.key", stranger.key);
  const TlsCredentials loaded = LoadTls(options_).value();
  EXPECT_FALSE(Reaches("127.0.0.1", loaded));
  Write("client.crt", client_.certificate);
  Write("client.key", client_.key);
  EXPECT_TRUE(Reaches("127.0.0.1", loaded));
  Write("client.crt", stranger.certificate);
  EXPECT_TRUE(Reaches("127.0.0.1", loaded));
  Write("client.key", stranger.key);
  EXPECT_FALSE(Reaches("127.0.0.1", loaded));
}

TEST_F(ClientTls, ANewConnectionTrustsTheCurrentAuthorities) {
  const TlsCredentials loaded = LoadTls(options_).value();
  Write("ca.crt", NewAuthority().certificate);
  EXPECT_FALSE(Reaches("127.0.0.1", loaded));
  Write("ca.crt", ca_.certificate);
  EXPECT_TRUE(Reaches("127.0.0.1", loaded));
}

TEST_F(ClientTls, VerifiesHostAndAuthorityUnlessToldNotTo) {
  EXPECT_FALSE(Reaches("elsewhere"));
  Write("ca.crt", NewAuthority().certificate);
  EXPECT_FALSE(Reaches("127.0.0.1"));
  options_.insecure_skip_verify = true;
  EXPECT_TRUE(Reaches("elsewhere"));
}

TEST_F(ClientTls, TriesEveryAuthorityOfTheIssuersName) {
  Write("ca.crt", NewAuthority().certificate + ca_.certificate + NewAuthority().certificate + "---");
  EXPECT_TRUE(Reaches("127.0.0.1"));
}

TEST_F(ClientTls, ReadsBundlesWithCrlfAndByteOrderMarks) {
  const auto windows = [](const std::string& pem) {
    return "\xEF\xBB\xBF" + absl::StrReplaceAll(pem, {{"\n", "\r\n"}});
  };
  const tls::KeyPair other =
      tls::IssueCertificate({.common_name = "other", .use = Use::kAuthority}, nullptr).value();
  Write("ca.crt", windows(other.certificate) + windows(ca_.certificate));
  options_.cert_file = options_.key_file =
      Write("both.pem", windows(client_.key) + windows(client_.certificate));
  EXPECT_TRUE(Reaches("127.0.0.1"));
}

TEST_F(ClientTls, NamesTheFileThatCannotBeUsed) {
  for (const std::string& path :
       {directory_.path() + "/missing", directory_.path(), Write("empty", ""), Write("text", "hello\n"),
        Write("binary", std::string(3, '\0')), Write("large", std::string(17 << 20, 'x')),
        Write("truncated", client_.certificate.substr(0, 200))}) {
    for (const auto file : {&TlsOptions::ca_file, &TlsOptions::cert_file, &TlsOptions::key_file}) {
      TlsOptions options = options_;
      options.*file = path;
      EXPECT_THAT(Rejection(options), HasSubstr(path + ": "));
    }
  }
}

TEST_F(ClientTls, NeedsACertificateWithItsOwnKey) {
  EXPECT_THAT(Rejection({.cert_file = options_.cert_file}), HasSubstr("together"));
  EXPECT_THAT(Rejection({.key_file = options_.key_file}), HasSubstr("together"));
  Write("client.key", ca_.key);
  EXPECT_THAT(Rejection(options_), HasSubstr("client.key: the key does not match"));
}

}  // namespace
}  // namespace cairn::kv::client
