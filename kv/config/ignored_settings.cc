#include "kv/config/ignored_settings.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace cairn::kv {
namespace {

struct CriticalFlag {
  std::string_view name;
  // Other spellings begin with one of these, once the word "client" is removed.
  std::array<std::string_view, 3> stems;
  std::string_view substitute = {};  // A flag that has the same effect.
};

constexpr auto kSecurityFlags = std::to_array<CriticalFlag>({
    {"trusted-ca-file", {"trustedca", "cafile"}},
    {"client-cert-auth", {"certauth"}, "trusted-ca-file"},
    {"client-crl-file", {"crl"}},
    {"client-cert-allowed-hostname", {"certallowed"}},
    {"peer-trusted-ca-file", {"peertrustedca", "peercafile"}},
    {"peer-client-cert-auth", {"peercertauth"}, "peer-trusted-ca-file"},
    {"peer-crl-file", {"peercrl"}},
    {"peer-cert-allowed-cn", {"peercertallowedcn", "peerallowedcn"}},
    {"peer-cert-allowed-hostname", {"peercertallowedhost", "peerallowedhost"}},
    {"root-password-file", {"rootpass"}},
    {"join-secret-file", {"joinsecret"}},
    {"archive-key-file", {"archivekey"}},
    {"host-whitelist", {"hostwhitelist"}},
    {"audit-log", {"auditlog"}},
    {"audit-prefix", {"auditprefix"}},
});

constexpr CriticalFlag kDataDirectory = {"data-dir", {"datadir", "datapath"}};
constexpr CriticalFlag kClusterState = {"initial-cluster-state", {"state", "clusterstate", "initialstate"}};
constexpr auto kFoundingFlags = std::to_array<CriticalFlag>({
    {"initial-cluster", {}, "discovery-srv"},
    {"discovery-srv", {}, "initial-cluster"},
    {"self-managed", {}},
    {"found-before", {}},
    {"follow-etcd", {}},
    {"restore-from", {"restorefrom", "startfromsnapshot"}},  // The second is a variable of Bitnami's image.
});

std::string LettersOf(std::string_view name) {
  std::string letters = absl::AsciiStrToLower(std::string(name));
  std::erase_if(letters, [](char c) { return !absl::ascii_isalnum(static_cast<unsigned char>(c)); });
  return letters;
}

bool Spells(const IgnoredSetting& ignored, const CriticalFlag& flag) {
  const std::string value = absl::AsciiStrToLower(ignored.value);
  if (value.empty() || value == "*" || value == "no" || value == "off" || ParseSwitch(value) == false)
    return false;
  if (FindFlag(ignored.name) != nullptr) return ignored.name == flag.name;
  std::string name = LettersOf(ignored.name);
  if (name.starts_with("cfg")) name.erase(0, 3);  // Bitnami's prefix for a key of the configuration file.
  const auto is_typo = [](std::string_view given, std::string_view meant) {
    return EditDistance(given, meant) <= std::min<std::size_t>(meant.size() / 6, 2);
  };
  const std::string shortened = absl::StrReplaceAll(name, {{"client", ""}});
  return is_typo(name, LettersOf(flag.name)) || std::ranges::any_of(flag.stems, [&](std::string_view stem) {
           return !stem.empty() && (shortened.starts_with(stem) || is_typo(shortened, stem));
         });
}

bool IsInForce(const FlagValues& flags, const CriticalFlag& flag) {
  if (flag.name == "root-password-file" && flags.has_password_variable()) return true;
  return flags.Has(flag.substitute) ||
         (FindFlag(flag.name)->is_switch() ? flags.Switch(flag.name) : flags.Has(flag.name));
}

absl::Status IgnoredError(const IgnoredSetting& ignored, const CriticalFlag& flag, std::string_view harm) {
  return absl::InvalidArgumentError(fmt::format(
      "{}, so {}; set --{} where it takes effect, or remove that setting", ignored.reason, harm, flag.name));
}

}  // namespace

absl::Status CheckIgnoredSecurity(const FlagValues& flags) {
  for (const IgnoredSetting& ignored : flags.ignored()) {
    for (const CriticalFlag& flag : kSecurityFlags) {
      if (Spells(ignored, flag) && !IsInForce(flags, flag))
        return IgnoredError(ignored, flag, "this member would be less protected than configured");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckIgnoredBeforeFounding(const FlagValues& flags, const Settings& settings,
                                        const std::function<bool(const std::string&)>& has_data) {
  constexpr std::string_view kHarm = "this member would found an empty cluster";
  const std::string& directory = settings.data_directory;
  const bool is_default = directory == settings.name + ".cairn" || directory == settings.name + ".etcd";
  for (const IgnoredSetting& ignored : flags.ignored()) {
    // The default is in the working directory, which is seldom on the volume that was meant. A file that
    // names another directory is deliberate: Debian's unit always sets the variable, and its installation
    // leaves a member there.
    if (Spells(ignored, kDataDirectory) && ignored.value != directory &&
        (is_default || (!ignored.is_beside_file && has_data && has_data(ignored.value))))
      return IgnoredError(ignored, kDataDirectory, fmt::format("{} in {}", kHarm, directory));
    if (Spells(ignored, kClusterState) && ignored.value == "existing")
      return IgnoredError(ignored, kClusterState, kHarm);
    for (const CriticalFlag& flag : kFoundingFlags) {
      if (Spells(ignored, flag) && !IsInForce(flags, flag)) return IgnoredError(ignored, flag, kHarm);
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv
