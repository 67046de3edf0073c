#include "kv/feature/profile/pprof_encoder.h"

#include <dlfcn.h>
#include <link.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "pprof/profile.pb.h"

namespace cairn::kv::profile {
namespace {

// An executable segment of this process.
struct Mapping {
  std::uintptr_t start = 0;
  std::uintptr_t limit = 0;
  std::uint64_t file_offset = 0;
  std::uintptr_t load_bias = 0;
  std::string_view file = {};
};

constexpr char kOwnProgram[] = "/proc/self/exe";  // Also after an upgrade has replaced the file.

// Unreadable entries stay zero.
template <class T>
std::vector<T> ReadTable(std::ifstream& file, std::uint64_t offset, std::size_t count) {
  std::vector<T> table(count);
  file.seekg(static_cast<std::streamoff>(offset));
  file.read(reinterpret_cast<char*>(table.data()), static_cast<std::streamsize>(count * sizeof(T)));
  return table;
}

int AddMappings(dl_phdr_info* object, std::size_t /*size*/, void* out) {
  auto& mappings = *static_cast<std::vector<Mapping>*>(out);
  for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
    if (segment.p_type != PT_LOAD || (segment.p_flags & PF_X) == 0) continue;
    const std::uintptr_t start = object->dlpi_addr + segment.p_vaddr;
    if (mappings.size() == mappings.capacity()) break;
    mappings.push_back({.start = start,
                        .limit = start + segment.p_memsz,
                        .file_offset = segment.p_offset,
                        .load_bias = object->dlpi_addr,
                        .file = object->dlpi_name});
  }
  return 0;
}

// The main program comes first.
std::vector<Mapping> ExecutableMappings() {
  std::vector<Mapping> mappings;
  // No allocation under the loader's lock: tcmalloc takes that lock to unwind while it holds its own.
  mappings.reserve(256);
  ::dl_iterate_phdr(&AddMappings, &mappings);
  std::error_code error;
  static const std::string program = std::filesystem::read_symlink(kOwnProgram, error).string();
  mappings.front().file = program;
  return mappings;
}

// Gives each address the mangled name of its function, if the program's symbol table or a library's exports
// have it. Reads the table once, where absl::Symbolize() would read it for each address.
void NameFunctions(std::map<std::uintptr_t, std::string>& names, const Mapping& program) {
  std::ifstream file(kOwnProgram, std::ios::binary);
  const auto header = ReadTable<Elf64_Ehdr>(file, 0, 1).front();
  const auto sections = ReadTable<Elf64_Shdr>(file, header.e_shoff, header.e_shnum);
  for (const Elf64_Shdr& section : sections) {
    if (section.sh_type != SHT_SYMTAB || section.sh_link >= sections.size()) continue;
    for (const auto& symbol :
         ReadTable<Elf64_Sym>(file, section.sh_offset, section.sh_size / sizeof(Elf64_Sym))) {
      if (ELF64_ST_TYPE(symbol.st_info) != STT_FUNC) continue;
      const std::uintptr_t start = program.load_bias + symbol.st_value;
      for (auto it = names.lower_bound(start); it != names.end() && it->first < start + symbol.st_size;
           ++it) {
        file.seekg(static_cast<std::streamoff>(sections[section.sh_link].sh_offset + symbol.st_name));
        std::getline(file, it->second, '\0');
      }
    }
  }
  for (auto& [address, name] : names) {
    Dl_info info{};
    if (name.empty() && ::dladdr(reinterpret_cast<void*>(address), &info) != 0 && info.dli_sname != nullptr)
      name = info.dli_sname;
  }
}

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
