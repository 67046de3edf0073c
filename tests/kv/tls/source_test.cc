#include "kv/tls/source.h"

#include <absl/strings/str_replace.h>
#include <gmock/gmock.h>

#include "tests/kv/tls/test_pki.h"

namespace cairn::tls {
namespace {

using testing::HasSubstr;

class TlsSource : public testing::Test, public TestPki {
 protected:
  absl::StatusOr<std::shared_ptr<Source>> Open() {
    return Source::Open("peer", policy, [this](const Failure& failure) { reported_.push_back(failure); });
  }
  std::string Dial(const KeyPair& server, const std::string& host = "127.0.0.1",
                   Check check = Check::kHandshake) {
    return Open().value()->current()->VerifyServer(server.certificate, host, check).ToString();
  }

  std::vector<Failure> reported_;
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
  EXPECT_EQ(Dial(Issue("a", "127.0.0.1", -1), "127.0.0.1", Check::kOpenConnection), "OK");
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

TEST_F(TlsSource, ABundleThatIsCutInsideACertificateIsRefused) {
  const std::string second = NewAuthority().certificate;
  for (std::size_t size = 1; size + 1 < second.size(); ++size) {
    EXPECT_FALSE(ParseCertificates(authority.certificate + second.substr(0, size)).ok()) << size;
  }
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
  const std::shared_ptr<Source> source = Open().value();
  const auto before = source->current();
  const KeyPair next = Issue("next");
  Write("server.crt", next.certificate);
  EXPECT_FALSE(source->Reload().value());
  EXPECT_THAT(source->Reload().status().ToString(), HasSubstr("server.key does not match"));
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
  const std::shared_ptr<Source> source = Open().value();
  const auto now = std::chrono::steady_clock::now();
  for (int i = 0; i < 100; ++i) source->NoteFailure("peer", "cause", now);
  source->NoteFailure("peer", "cause", now + Source::kReportWindow);
  ASSERT_EQ(reported_.size(), 11U);
  EXPECT_EQ(reported_.back().suppressed, 90U);
  EXPECT_EQ(source->failures(), 101U);
}

}  // namespace
}  // namespace cairn::tls
