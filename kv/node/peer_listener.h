#pragma once

#include <memory>
#include <vector>

#include "kv/api/port/net/acceptor.h"
#include "kv/config/urls.h"

namespace cairn::kv::node {

// The addresses of the peer port, and its share of the descriptors.
api::Acceptor::Options PeerListenerOf(const std::vector<Url>& urls,
                                      const std::shared_ptr<tls::CredentialsSource>& tls);

}  // namespace cairn::kv::node
