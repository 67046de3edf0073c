// The claims of a JWT, which are parsed once its signature is verified.

#include "kv/auth/jwt_signer.h"
#include "raft/base/assert.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

bool RunJwtClaims(std::string_view bytes) {
  const auto claims = kv::auth::JwtSigner::ParseClaims(bytes);
  if (!claims) return false;
  CAIRN_ASSERT(claims->principal.login_revision != 0, "revision 0 would skip the checks of a token");
  return true;
}

std::vector<std::string> JwtClaimsSeeds() {
  return {
      R"({"username":"a user with a name that is long enough to be mutated","revision":3,"exp":1900000000})",
      R"({"username":"root","revision":1e30,"exp":1e300,"nbf":-1e300,"iat":-1e300,"aud":["some audience"]})",
      R"({"username":"root","revision":3,"cairn_cluster":"cdf818194e3a8c32","cairn_password":"c29tZSBkaWdlc3Q"})",
      R"({"username_base64":"Y2Fm6Q","revision":2.5,"nbf":0.5,"iss":"an issuer, which is ignored"})"};
}

}  // namespace

extern const Target kJwtClaims = {"jwt_claims", RunJwtClaims, JwtClaimsSeeds};

}  // namespace cairn::fuzz
