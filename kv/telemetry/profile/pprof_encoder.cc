#include "kv/telemetry/profile/pprof_encoder.h"

#include "kv/telemetry/profile/symbols.h"
#include "pprof/profile.pb.h"

namespace cairn::kv::profile {
namespace {

// Frames of the allocator, so that memory counts for its caller.
constexpr char kAllocatorFrames[] =
    "(.* )?tcmalloc::allocate_full.*|tc_(new|malloc|calloc|realloc|.*memalign).*";

class ProfileBuilder {
 public:
  std::string Encode(const Profile& profile) {
    Intern("");
    SetType(*out_.add_sample_type(), profile.count_type, "count");
    SetType(*out_.add_sample_type(), profile.amount_type, profile.amount_unit);
    SetType(*out_.mutable_period_type(), profile.amount_type, profile.amount_unit);
    out_.set_period(profile.period);
    out_.set_duration_nanos(profile.duration.count());
    out_.set_time_nanos((std::chrono::system_clock::now().time_since_epoch() - profile.duration).count());
    if (profile.amount_unit == "bytes") out_.set_drop_frames(Intern(kAllocatorFrames));

    std::map<std::uintptr_t, std::string> names;
    for (const auto& [stack, values] : profile.samples) {
      pprof::Sample& sample = *out_.add_sample();
      sample.add_value(values.count);
      sample.add_value(values.amount);
      for (const std::uintptr_t address : stack) {
        if (address == 0) continue;  // An address is also the ID of its location.
        sample.add_location_id(address);
        names.try_emplace(address);
      }
    }
    const std::vector<Mapping> mappings = ExecutableMappings();
    for (const Mapping& mapping : mappings) AddMapping(mapping);
    NameFunctions(names, mappings.front());
    for (const auto& [address, name] : names) AddLocation(address, name);
    return out_.SerializeAsString();
  }

 private:
  std::int64_t Intern(std::string_view text) {
    const auto [found, added] = strings_.try_emplace(std::string(text), out_.string_table_size());
    if (added) out_.add_string_table(found->first);
    return found->second;
  }

  void SetType(pprof::ValueType& out, std::string_view type, std::string_view unit) {
    out.set_type(Intern(type));
    out.set_unit(Intern(unit));
  }

  void AddMapping(const Mapping& mapping) {
    pprof::Mapping& out = *out_.add_mapping();
    out.set_id(static_cast<std::uint64_t>(out_.mapping_size()));
    out.set_memory_start(mapping.start);
    out.set_memory_limit(mapping.limit);
    out.set_file_offset(mapping.file_offset);
    out.set_filename(Intern(mapping.file));
    // Otherwise pprof would take names from an unrelated file at this path on its own host.
    out.set_has_functions(true);
  }

  void AddLocation(std::uintptr_t address, const std::string& name) {
    pprof::Location& location = *out_.add_location();
    location.set_id(address);
    location.set_address(address);
    for (const pprof::Mapping& mapping : out_.mapping()) {
      if (address >= mapping.memory_start() && address < mapping.memory_limit())
        location.set_mapping_id(mapping.id());
    }
    if (name.empty()) return;
    const auto [found, added] = functions_.try_emplace(name, functions_.size() + 1);
    location.add_line()->set_function_id(found->second);
    if (!added) return;
    pprof::Function& function = *out_.add_function();
    function.set_id(found->second);
    function.set_name(Intern(name));  // pprof demangles it.
    function.set_system_name(function.name());
  }

  pprof::Profile out_;
  std::map<std::string, std::int64_t> strings_;
  std::map<std::string, std::uint64_t> functions_;
};

}  // namespace

std::string EncodeForPprof(const Profile& profile) { return ProfileBuilder().Encode(profile); }

}  // namespace cairn::kv::profile
