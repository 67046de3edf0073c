#include "kv/tls/dial_protocol.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>

#include "kv/tls/pem.h"

namespace cairn::kv::tls {
namespace {

// The carrier's subject is this tag, the two versions and the ciphers.
constexpr char kCarrierTag[] = "cairn dial protocol";
// In TLS 1.2 these also limit the curve of the server's certificate.
constexpr char kDialGroups[] = "P-256:P-384:P-521";

std::atomic<decltype(SSL_CTX_get_security_callback(nullptr))> g_default_security_callback;

// The sources of identities, by the serial number of their carrier. Thread-safe.
class CarriedIdentities {
 public:
  static CarriedIdentities& Get() {
    static auto* const all = new CarriedIdentities;  // gRPC's threads may dial during exit.
    return *all;
  }

  std::int64_t Add(const std::weak_ptr<const IdentitySource>& source) {
    const std::lock_guard lock(mutex_);
    std::erase_if(sources_, [](const auto& each) { return each.second.expired(); });
    sources_[++serial_] = source;
    return serial_;
  }

  std::shared_ptr<const IdentitySource> Find(std::int64_t serial) {
    const std::lock_guard lock(mutex_);
    const auto found = sources_.find(serial);
    return found != sources_.end() ? found->second.lock() : nullptr;
  }

 private:
  std::mutex mutex_;
  std::map<std::int64_t, std::weak_ptr<const IdentitySource>> sources_;
  std::int64_t serial_ = 0;
};

bool PresentCarriedIdentity(SSL* session, std::int64_t serial) {
  const std::shared_ptr<const IdentitySource> source = CarriedIdentities::Get().Find(serial);
  const std::shared_ptr<const Identity> identity = source != nullptr ? (*source)() : nullptr;
  if (identity == nullptr) return true;
  return SSL_use_cert_and_key(session, identity->chain.front().get(), identity->key.get(), nullptr, 1) == 1 &&
         std::all_of(identity->chain.begin() + 1, identity->chain.end(), [session](const auto& issuer) {
           return SSL_add1_chain_cert(session, issuer.get()) == 1;
         });
}

std::optional<Protocol> CarriedBy(const X509& certificate) {
  const X509_NAME* const subject = X509_get_subject_name(&certificate);
  const auto field = [subject](int index) {
    return std::string(BytesOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index))));
  };
  Protocol protocol;
  if (X509_NAME_entry_count(subject) != 4 || field(0) != kCarrierTag ||
      !absl::SimpleAtoi(field(1), &protocol.min_version) ||
      !absl::SimpleAtoi(field(2), &protocol.max_version)) {
    return std::nullopt;
  }
  protocol.ciphers = field(3);
  return protocol;
}

// False fails the handshake.
bool ApplyCarriedProtocol(SSL* session) {
  X509_STORE* const store = SSL_CTX_get_cert_store(SSL_get_SSL_CTX(session));
  if (store == nullptr) return true;
  STACK_OF(X509)* const roots = X509_STORE_get1_all_certs(store);
  if (roots == nullptr) return false;
  const std::optional<Protocol> protocol =
      sk_X509_num(roots) == 1 ? CarriedBy(*sk_X509_value(roots, 0)) : std::nullopt;
  const std::int64_t serial =
      protocol ? ASN1_INTEGER_get(X509_get0_serialNumber(sk_X509_value(roots, 0))) : 0;
  sk_X509_pop_free(roots, X509_free);
  return !protocol ||
         (SSL_set_min_proto_version(session, protocol->min_version) == 1 &&
          SSL_set_max_proto_version(session, protocol->max_version) == 1 &&
          SSL_set_cipher_list(session, protocol->ciphers.c_str()) == 1 &&
          SSL_set1_groups_list(session, kDialGroups) == 1 && PresentCarriedIdentity(session, serial));
}

// The one callback that gRPC leaves in place and that OpenSSL calls before it writes the ClientHello.
int OnSecurityQuery(const SSL* session, const SSL_CTX* context, int operation, int bits, int nid, void* other,
                    void* data) {
  if (operation == SSL_SECOP_VERSION && session != nullptr && SSL_is_server(session) == 0 &&
      SSL_in_before(session) == 1) {
    auto* const starting = const_cast<SSL*>(session);
    SSL_set_security_callback(starting, g_default_security_callback);  // Runs once per session.
    if (!ApplyCarriedProtocol(starting)) {
      SSL_set_security_callback(starting,
                                [](const SSL*, const SSL_CTX*, int, int, int, void*, void*) { return 0; });
      return 0;
    }
  }
  return g_default_security_callback.load()(session, context, operation, bits, nid, other, data);
}

void OnNewContext(void* parent, void* /*item*/, CRYPTO_EX_DATA* /*data*/, int /*index*/, long /*number*/,
                  void* /*argument*/) {
  auto* const context = static_cast<SSL_CTX*>(parent);
  g_default_security_callback = SSL_CTX_get_security_callback(context);
  SSL_CTX_set_security_callback(context, &OnSecurityQuery);
}

}  // namespace

absl::StatusOr<std::string> MakeProtocolCarrier(const Protocol& protocol,
                                                const std::weak_ptr<const IdentitySource>& identity) {
  static const int hook = SSL_CTX_get_ex_new_index(0, nullptr, &OnNewContext, nullptr, nullptr);
  const Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const Owned<X509> carrier(X509_new());
  const auto add = [&carrier](const std::string& field) {
    return X509_NAME_add_entry_by_NID(X509_get_subject_name(carrier.get()), NID_description,
                                      V_ASN1_UTF8STRING,
                                      reinterpret_cast<const unsigned char*>(field.c_str()), -1, -1, 0) == 1;
  };
  const bool made = hook >= 0 && key != nullptr && carrier != nullptr && add(kCarrierTag) &&
                    add(std::to_string(protocol.min_version)) && add(std::to_string(protocol.max_version)) &&
                    add(protocol.ciphers) &&
                    ASN1_INTEGER_set_int64(X509_get_serialNumber(carrier.get()),
                                           CarriedIdentities::Get().Add(identity)) == 1 &&
                    X509_set_issuer_name(carrier.get(), X509_get_subject_name(carrier.get())) == 1 &&
                    X509_gmtime_adj(X509_getm_notBefore(carrier.get()), 0) != nullptr &&
                    X509_gmtime_adj(X509_getm_notAfter(carrier.get()), 0) != nullptr &&
                    X509_set_pubkey(carrier.get(), key.get()) == 1 &&
                    X509_sign(carrier.get(), key.get(), EVP_sha256()) > 0;
  if (!made) return absl::InternalError("cannot set TLS versions for dialling: " + TakeOpenSslError());
  return ToPem(*carrier);
}

}  // namespace cairn::kv::tls
