#include "kv/tls/source.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>
#include <gmock/gmock.h>

#include "kv/tls/policy.h"
#include "tests/kv/tls/test_pki.h"

namespace cairn::kv::tls {
namespace {

using testing::HasSubstr;

class TlsSource : public testing::Test, public TestPki {
 protected:
  absl::StatusOr<std::shared_ptr<CredentialsSource>> Open() {
    return CredentialsSource::Open("peer", policy,
                                   [this](const HandshakeFailure& failure) { reported_.push_back(failure); });
  }
  std::string Dial(const KeyPair& server, const std::string& host = "127.0.0.1",
                   VerifyMode check = VerifyMode::kHandshake) {
    return Open().value()->current()->VerifyServer(server.certificate, host, check).ToString();
  }

  std::vector<HandshakeFailure> reported_;
};

TEST_F(TlsSource, AServerMustNameTheHostThatWasDialled) {
  EXPECT_EQ(Dial(Issue("a")), "OK");
  EXPECT_EQ(Dial(Issue("a", "one.test"), "ONE.test"), "OK");
  EXPECT_THAT(Dial(Issue("a"), "127.0.0.2"), HasSubstr("matches 127.0.0.2"));
  EXPECT_THAT(Dial(Issue("one.test"), "one.test"), HasSubstr("matches one.test"));
}

TEST_F(TlsSource, AServerMustBeTrusted) {
  EXPECT_THAT(Dial(TestPki().Issue("foreign")), HasSubstr("issuer"));
  EXPECT_THAT(Dial(Issue("a", "127.0.0.1", -1)), HasSubstr("expired"));
  EXPECT_EQ(Dial(Issue("a", "127.0.0.1", -1), "127.0.0.1", VerifyMode::kOpenConnection), "OK");
  const CertificateRequest client{
      .common_name = "a", .use = CertificateRequest::Use::kClient, .hosts = {"127.0.0.1"}};
  EXPECT_THAT(Dial(*IssueCertificate(client, &authority)), HasSubstr("purpose"));
}

TEST_F(TlsSource, RevokingAnIntermediateRevokesWhatItSigned) {
  const KeyPair intermediate = NewAuthority(&authority);
  KeyPair leaf = *IssueCertificate({.common_name = "a", .hosts = {"127.0.0.1"}}, &intermediate);
  leaf.certificate += intermediate.certificate;
  EXPECT_EQ(Dial(leaf), "OK");
  Revoke(intermediate);
  EXPECT_THAT(Dial(leaf), HasSubstr("revoked"));
}

TEST_F(TlsSource, OnlyAllowedNamesPass) {
  policy.allowed_common_names = {"a", "b"};
  EXPECT_EQ(Dial(Issue("b")), "OK");
  EXPECT_THAT(Dial(Issue("b\nc")), HasSubstr("'b\\nc': it has none of the allowed names"));
  policy.allowed_common_names = {};
  policy.allowed_hosts = {"one.test"};
  EXPECT_EQ(Dial(Issue("a", "one.test"), "one.test"), "OK");
  EXPECT_THAT(Dial(Issue("one.test")), HasSubstr("allowed names"));
}

TEST_F(TlsSource, ATruncatedCertificateIsSkippedAndCounted) {
  const std::string second = NewAuthority().certificate;
  for (std::size_t size = 1; size + 1 < second.size(); ++size) {
    const std::string cut = authority.certificate + second.substr(0, size);
    EXPECT_EQ(ParseCertificates(cut).value().size(), 1U) << size;
    EXPECT_EQ(SplitPem(cut).damaged, size > 5 ? 1 : 0) << size;  // Dashes alone are a separator.
  }
}

TEST_F(TlsSource, ADamagedBlockIsSkippedAtTheStartButNewDamageFailsAReload) {
  const std::string cut = NewAuthority().certificate.substr(0, 200) + "\n";
  Write("ca.crt", cut + authority.certificate);
  const std::shared_ptr<CredentialsSource> source = Open().value();
  EXPECT_EQ(source->current()->damaged_blocks().at(policy.ca_file), 1);

  Write("ca.crt", cut + authority.certificate + "---\n");
  EXPECT_TRUE(source->Reload().value() || source->Reload().value());
  Write("ca.crt", cut + authority.certificate + cut);
  EXPECT_FALSE(source->Reload().value());
  EXPECT_THAT(source->Reload().status().ToString(), HasSubstr("ca.crt: a PEM block is truncated"));
}

TEST_F(TlsSource, ADamagedRevocationListIsNeverSkipped) {
  const std::string der = ReadTlsFile(policy.crl_file).value();
  const std::string pem =
      "-----BEGIN X509 CRL-----\n" + absl::Base64Escape(der) + "\n-----END X509 CRL-----\n";
  EXPECT_EQ(ParseRevocationLists(der + der + "\n").value().size(), 2U);
  EXPECT_EQ(ParseRevocationLists(pem + pem + "---").value().size(), 2U);
  EXPECT_FALSE(ParseRevocationLists(der + der.substr(0, 50)).ok());
  EXPECT_FALSE(ParseRevocationLists(pem + pem.substr(0, 50)).ok());
}

TEST_F(TlsSource, AKeyIsReadWhateverItsLabel) {
  EXPECT_TRUE(ParsePrivateKey(absl::StrReplaceAll(authority.key, {{"PRIVATE", "RSA PRIVATE"}})).ok());
  EXPECT_THAT(ParsePrivateKey(absl::StrReplaceAll(authority.key, {{"PRIVATE", "ENCRYPTED PRIVATE"}}))
                  .status()
                  .ToString(),
              HasSubstr("passphrase"));
}

TEST_F(TlsSource, AWeakCipherSuiteIsSkippedAmongGoodOnes) {
  policy.cipher_suites = {"TLS_RSA_WITH_3DES_EDE_CBC_SHA", "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA"};
  EXPECT_THAT(Open().status().ToString(), HasSubstr("insecure"));
  policy.cipher_suites.emplace_back("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");
  EXPECT_EQ(ProtocolOf(policy).value().ciphers, "ECDHE-RSA-AES128-GCM-SHA256");
}

TEST_F(TlsSource, LookAlikeIntermediatesEndTheSearch) {
  KeyPair issuer = NewAuthority(&authority);
  std::string chain = issuer.certificate;
  for (int i = 0; i < 20; ++i) {  // All have the same name.
    issuer = NewAuthority(&issuer);
    chain += issuer.certificate;
  }
  KeyPair leaf = *IssueCertificate({.common_name = "a", .hosts = {"127.0.0.1"}}, &issuer);
  leaf.certificate += chain;
  EXPECT_EQ(Dial(leaf), "OK");
  Write("ca.crt", NewAuthority().certificate);
  EXPECT_THAT(Dial(leaf), HasSubstr("too many certificates"));
}

TEST_F(TlsSource, ABundleIsReadWholeHoweverItsPartsWereSaved) {
  const std::string& one = authority.certificate;
  for (const std::string& saved :
       {"\xEF\xBB\xBF" + one, absl::StrReplaceAll(one, {{"\n", "\r\n"}}),
        absl::StrReplaceAll(one, {{"\n", " \n\n  "}}), one.substr(0, one.size() - 1), "# comment\n" + one}) {
    EXPECT_EQ(ParseCertificates(saved + saved).value().size(), 2U) << saved;
  }
}

TEST_F(TlsSource, AHalfReplacedPairLeavesTheOldOneInForce) {
  const std::shared_ptr<CredentialsSource> source = Open().value();
  const auto before = source->current();
  const KeyPair next = Issue("next");
  Write("server.crt", next.certificate);
  EXPECT_FALSE(source->Reload().value());
  EXPECT_THAT(source->Reload().status().ToString(), HasSubstr("server.key: the key does not match"));
  EXPECT_FALSE(source->Reload().value());
  EXPECT_TRUE(source->reload_failing());
  EXPECT_EQ(source->current(), before);

  Write("server.key", next.key);
  EXPECT_FALSE(source->Reload().value());
  EXPECT_TRUE(source->Reload().value());
  EXPECT_FALSE(source->reload_failing());
  EXPECT_EQ(source->current()->outbound().certificate, next.certificate);
}

TEST_F(TlsSource, AnEmptyOrMissingFileIsAnErrorThatNamesIt) {
  for (std::string* path : {&policy.certificate_file, &policy.key_file, &policy.ca_file, &policy.crl_file}) {
    for (const std::string& bad : {Write("empty", ""), *path + ".missing"}) {
      const std::string good = std::exchange(*path, bad);
      EXPECT_THAT(Open().status().ToString(), HasSubstr(bad));
      *path = good;
    }
  }
}

TEST_F(TlsSource, ReportsAreRateLimitedAndAllFailuresCounted) {
  const std::shared_ptr<CredentialsSource> source = Open().value();
  const auto now = std::chrono::steady_clock::now();
  for (int i = 0; i < 100; ++i) source->RecordFailure("peer", "cause", now);
  source->RecordFailure("peer", "cause", now + CredentialsSource::kReportWindow);
  ASSERT_EQ(reported_.size(), 11U);
  EXPECT_EQ(reported_.back().suppressed, 90U);
  EXPECT_EQ(source->failures(), 101U);
}

}  // namespace
}  // namespace cairn::kv::tls
