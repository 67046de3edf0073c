#include "cmd/cairn-torture/verbs.h"

#include <cairn_version.h>
#include <fmt/format.h>
#include <openssl/crypto.h>

#include <array>
#include <cstdio>
#include <string_view>

#include "kv/config/hide_passwords.h"

namespace cairn::torture {
namespace {

struct Verb {
  std::string_view name;
  std::string_view summary;
  int (*run)(int argc, char** argv);
};

constexpr std::array kVerbs = {
    Verb{"run", "inject faults into a cluster under load or under your command, and check the results", Run},
    Verb{"failover", "measure write unavailability after a leader failure", Failover},
    Verb{"kills", "kill the nodes in turn, as fast as they come back", Kills},
    Verb{"migrate", "replace etcd with cairn under load, with faults at chosen steps", Migrate},
    Verb{"check", "check a recorded history", Check},
    Verb{"report", "write the HTML report and the summary of a run", Report},
};

void PrintHelp(std::FILE* out) {
  fmt::print(out, "cairn-torture VERB [OPTIONS]; 'cairn-torture VERB --help' says more.\n\n");
  for (const Verb& verb : kVerbs) fmt::print(out, "  {:<10} {}\n", verb.name, verb.summary);
}

}  // namespace

int Main(int argc, char** argv) {
  kv::HidePasswords(argc, argv);
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);  // gRPC's threads may still use OpenSSL during exit.
  const std::string_view name = argc > 1 ? argv[1] : "";
  for (const Verb& verb : kVerbs) {
    if (verb.name == name) return verb.run(argc - 1, argv + 1);
  }
  if (name == "--version") {
    fmt::print("cairn-torture {} ({})\n", CAIRN_VERSION, cairn::BuildCommit());
    return kPassed;
  }
  const bool asked = name == "--help" || name == "-h" || name == "help";
  if (!asked && !name.empty()) fmt::print(stderr, "Error: there is no verb '{}'\n", name);
  PrintHelp(asked ? stdout : stderr);
  return asked ? kPassed : kUndecided;
}

}  // namespace cairn::torture
