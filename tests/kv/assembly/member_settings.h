#pragma once

#include <array>
#include <string>

#include "kv/config/flags.h"
#include "kv/config/make_settings.h"

namespace cairn::kv::assembly {

// A sole member on free ports.
inline Settings SettingsIn(const std::string& directory) {
  const FlagValues flags = ParseFlags(std::array{"--data-dir=" + directory}, {}).value();
  Settings settings = MakeSettings(flags, [](const std::string& /*path*/) { return false; }).value();
  settings.listen_client_urls =
      settings.listen_peer_urls = {{.host = "127.0.0.1", .text = "http://127.0.0.1:0"}};
  return settings;
}

}  // namespace cairn::kv::assembly
