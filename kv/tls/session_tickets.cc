#include "kv/tls/session_tickets.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace cairn::kv::tls {
namespace {

bool Randomize(std::span<unsigned char> bytes) {
  return RAND_priv_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1;
}

}  // namespace

TicketKey::~TicketKey() {
  OPENSSL_cleanse(cipher.data(), cipher.size());
  OPENSSL_cleanse(mac.data(), mac.size());
}

std::optional<TicketKey> TicketKeys::Current(std::chrono::steady_clock::time_point now) {
  const absl::MutexLock lock(&mu_);
  DropExpired(now);
  if (keys_.empty() || now >= keys_.back().created + kTicketLifetime) {
    TicketKey key{.created = now};
    if (!Randomize(key.name) || !Randomize(key.cipher) || !Randomize(key.mac)) return std::nullopt;
    keys_.push_back(key);
  }
  return keys_.back();
}

std::optional<TicketKey> TicketKeys::Find(const TicketKey::Name& name,
                                          std::chrono::steady_clock::time_point now) {
  const absl::MutexLock lock(&mu_);
  DropExpired(now);
  const auto found = std::ranges::find(keys_, name, &TicketKey::name);
  return found == keys_.end() ? std::nullopt : std::optional(*found);
}

void TicketKeys::DropExpired(std::chrono::steady_clock::time_point now) {
  while (!keys_.empty() && now >= keys_.front().created + 2 * kTicketLifetime) keys_.pop_front();
}

namespace {

// Keeps a ticket, and the ClientHello that returns it, within one TLS record.
constexpr int kMaxTicketChainBytes = 8 << 10;

// Owned by the SSL_CTX.
struct TicketState {
  std::function<bool(const PresentedChain&)> is_trusted;
  TicketKeys keys;
};

int TicketStateIndex() {
  const auto destroy = [](void*, void* state, CRYPTO_EX_DATA*, int, long, void*) {
    delete static_cast<TicketState*>(state);
  };
  static const int index = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, destroy);
  return index;
}

TicketState& TicketStateOf(const SSL* session) {
  return *static_cast<TicketState*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(session), TicketStateIndex()));
}

bool IsTicketWithheld(const SSL* session) { return SSL_get_num_tickets(session) == 0; }

Owned<X509> NewReference(X509* certificate) {
  X509_up_ref(certificate);
  return Owned<X509>(certificate);
}

// OpenSSL puts only the leaf into a ticket, but verification needs the whole chain.
int SaveIntermediates(SSL* session, void* /*argument*/) {
  if (SSL_session_reused(session) == 1 || IsTicketWithheld(session)) return 1;  // A renewal inherits them.
  const STACK_OF(X509)* const intermediates = SSL_get_peer_cert_chain(session);
  std::string pem;
  for (int i = 0; i < sk_X509_num(intermediates); ++i) pem += ToPem(*sk_X509_value(intermediates, i));
  return SSL_SESSION_set1_ticket_appdata(SSL_get_session(session), pem.data(), pem.size());
}

Certificates ChainInTicket(SSL_SESSION* ticket) {
  Certificates chain;
  X509* const leaf = SSL_SESSION_get0_peer(ticket);
  if (leaf == nullptr) return chain;
  void* pem = nullptr;
  std::size_t size = 0;
  SSL_SESSION_get0_ticket_appdata(ticket, &pem, &size);
  // If memory is too short to parse them, a leaf that needs them fails verification.
  if (size > 0) chain = ParseCertificates({static_cast<const char*>(pem), size}).value_or(Certificates());
  chain.insert(chain.begin(), NewReference(leaf));
  return chain;
}

SSL_TICKET_RETURN CheckTicket(SSL* session, SSL_SESSION* ticket, const unsigned char* /*key_name*/,
                              std::size_t /*key_name_size*/, SSL_TICKET_STATUS status, void* /*argument*/) {
  if (status != SSL_TICKET_SUCCESS) return SSL_TICKET_RETURN_IGNORE_RENEW;
  const Certificates chain = ChainInTicket(ticket);
  if (!chain.empty() && !TicketStateOf(session).is_trusted(AsPresented(chain)))
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  // TLS 1.3 clients use each ticket once (RFC 8446, C.4).
  return SSL_version(session) == TLS1_3_VERSION ? SSL_TICKET_RETURN_USE_RENEW : SSL_TICKET_RETURN_USE;
}

// Sets up the algorithms that OpenSSL uses with its own key, which it never rotates.
int SelectTicketKey(SSL* session, unsigned char* name, unsigned char* iv, EVP_CIPHER_CTX* cipher,
                    EVP_MAC_CTX* mac, int encrypt) {
  constexpr int kError = -1;
  constexpr int kNoTicket = 0;
  constexpr int kSelected = 1;
  TicketKeys& keys = TicketStateOf(session).keys;
  const auto now = std::chrono::steady_clock::now();
  std::optional<TicketKey> key;
  if (encrypt == 1) {
    if (IsTicketWithheld(session)) return kNoTicket;  // TLS 1.2 has announced one, and sends it empty.
    key = keys.Current(now);
    if (!key || RAND_bytes(iv, EVP_MAX_IV_LENGTH) != 1) return kError;
    std::ranges::copy(key->name, name);
  } else {
    TicketKey::Name wanted;
    std::copy_n(name, wanted.size(), wanted.begin());
    key = keys.Find(wanted, now);
    if (!key) return kNoTicket;
  }
  std::string digest = OSSL_DIGEST_NAME_SHA2_256;
  const std::array parameters = {OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest.data(), 0),
                                 OSSL_PARAM_construct_end()};
  const bool ready =
      EVP_MAC_init(mac, key->mac.data(), key->mac.size(), parameters.data()) == 1 &&
      EVP_CipherInit_ex(cipher, EVP_aes_256_cbc(), nullptr, key->cipher.data(), iv, encrypt) == 1;
  return ready ? kSelected : kError;
}

}  // namespace

absl::Status EnableSessionTickets(SSL_CTX& context, std::function<bool(const PresentedChain&)> is_trusted) {
  // Without one, OpenSSL fails a handshake that resumes a verified client.
  constexpr std::array<unsigned char, 1> kSessionIdContext = {1};
  auto state = std::make_unique<TicketState>();
  state->is_trusted = std::move(is_trusted);
  SSL_CTX_set_session_cache_mode(&context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_timeout(&context, kTicketLifetime.count());
  if (SSL_CTX_set_num_tickets(&context, 1) != 1 ||
      SSL_CTX_set_session_id_context(&context, kSessionIdContext.data(), kSessionIdContext.size()) != 1 ||
      SSL_CTX_set_session_ticket_cb(&context, &SaveIntermediates, &CheckTicket, nullptr) != 1 ||
      SSL_CTX_set_tlsext_ticket_key_evp_cb(&context, &SelectTicketKey) != 1 ||
      SSL_CTX_set_ex_data(&context, TicketStateIndex(), state.get()) != 1) {
    return absl::InternalError("cannot enable TLS session tickets: " + TakeOpenSslError());
  }
  static_cast<void>(state.release());
  return absl::OkStatus();
}

void WithholdTicketIfTooLarge(SSL& session, const PresentedChain& chain) {
  int bytes = 0;
  for (const X509* const certificate : chain) bytes += i2d_X509(certificate, nullptr);
  if (bytes > kMaxTicketChainBytes) SSL_set_num_tickets(&session, 0);
}

Certificates ClientChainOf(const SSL& session) {
  if (SSL_session_reused(&session) == 1) return ChainInTicket(SSL_get_session(&session));
  Certificates chain;
  if (X509* const leaf = SSL_get0_peer_certificate(&session)) chain.push_back(NewReference(leaf));
  const STACK_OF(X509)* const intermediates = SSL_get_peer_cert_chain(&session);
  for (int i = 0; i < sk_X509_num(intermediates); ++i)
    chain.push_back(NewReference(sk_X509_value(intermediates, i)));
  return chain;
}

}  // namespace cairn::kv::tls
