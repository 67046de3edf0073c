# What may be chosen when configuring, and the flags that every target is built with.

option(CAIRN_TESTS "Build the tests" ON)
option(CAIRN_FUZZERS "Build the libFuzzer targets (needs clang)" OFF)
option(CAIRN_SABOTAGE "Compile in the bugs that tests/sabotage switches on; nothing of such a build can be installed" OFF)
set(CAIRN_SANITIZE "" CACHE STRING "Sanitizers for everything we compile: '', 'address,undefined' or 'thread'")
set(CAIRN_UNITY_SOURCES 64 CACHE STRING "At most so many sources are compiled together; 1 compiles each alone")
set(CAIRN_PROFILE "" CACHE STRING "Profile-guided optimisation, twice in one build folder: 'generate', then 'use' (GCC)")

set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# The C++ runtime of a compiler outside the system's folders is usually newer than the system's, with which the programs
# would not start. The packages carry a copy instead (deploy/package/release.py).
set(runtime_owner ${CMAKE_CXX_COMPILER})
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  set(runtime_owner g++)  # As below.
endif()
execute_process(COMMAND ${runtime_owner} -print-file-name=libstdc++.so.6 OUTPUT_VARIABLE runtime
                OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
if(IS_ABSOLUTE ${runtime} AND NOT CMAKE_CROSSCOMPILING)
  file(REAL_PATH ${runtime} runtime)
  cmake_path(GET runtime PARENT_PATH runtime)
  if(NOT runtime MATCHES "^(/usr)?/lib(64)?(/[^/]+-linux-gnu)?$")
    # CMake pads its own RPATH variables with an empty entry, which makes the loader search the working directory.
    add_link_options(LINKER:-rpath,${runtime})
  endif()
endif()

find_program(CCACHE ccache)
if(CAIRN_PROFILE)
  set(CCACHE "")  # Such objects depend on where they lie and on counts that no two trainings share.
endif()
if(CCACHE)
  # ccache refuses precompiled headers without this sloppiness. With the base directory, what one clone has compiled serves
  # another: a clean clone is built in a minute where its like was built before.
  #
  # The depend mode saves a run of the preprocessor for each miss, and hashes the headers after the compilation instead.
  # ccache must therefore heed their time stamps, or a header that is edited meanwhile would be cached with the old object.
  #
  # ccache tells the compiler by its name. Unless it knows that it is GCC, a precompiled header serves only files of the same
  # age, so a wrapper named c++ would make every clone compile everything.
  set(compiler_type auto)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set(compiler_type gcc)
  endif()
  set(CMAKE_CXX_COMPILER_LAUNCHER
      ${CMAKE_COMMAND} -E env CCACHE_COMPILERTYPE=${compiler_type}
      CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1
      CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_PCH_EXTSUM=1 ${CCACHE})
endif()

# On for the presets, which build in build/NAME, with the compilers of CI. Other compilers and libraries have warnings
# that must not stop a user's build.
cmake_host_system_information(RESULT release QUERY DISTRIB_VERSION_CODENAME)
cmake_path(GET CMAKE_BINARY_DIR PARENT_PATH builds)
set(werror OFF)
if(builds STREQUAL "${CMAKE_SOURCE_DIR}/build"
   AND "${release} ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^bookworm (GNU 16|Clang 22)[.]")
  set(werror ON)
endif()
option(CAIRN_WERROR "Treat warnings as errors" ${werror})

add_library(cairn_flags INTERFACE)
target_compile_options(cairn_flags INTERFACE -Wall -Wextra -Wconversion $<$<BOOL:${CAIRN_WERROR}>:-Werror> -fno-omit-frame-pointer)
target_include_directories(cairn_flags INTERFACE ${CMAKE_SOURCE_DIR})
# Shared libraries can then link the installed client. It holds for all targets, because they share precompiled headers.
target_compile_options(cairn_flags INTERFACE -fPIC -fno-semantic-interposition)
# Debian 12's Abseil includes <ciso646>, which has a #warning.
target_compile_options(cairn_flags INTERFACE -Wno-cpp)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(cairn_flags INTERFACE -fpch-preprocess)
  # Each garbage collection of GCC walks the whole precompiled header. This delays them until 1.3 GB are in use.
  target_compile_options(cairn_flags INTERFACE --param=ggc-min-heapsize=1048576 --param=ggc-min-expand=25)
elseif(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  # GCC's -Wconversion does not speak of signs in C++; clang's does.
  target_compile_options(cairn_flags INTERFACE -Wthread-safety -Wno-sign-conversion)
  # Debian 12's Boost uses std::aligned_storage, which C++23 deprecates. GCC checks our own code.
  target_compile_options(cairn_flags INTERFACE -Wno-deprecated-declarations)
  # clang and clang-tidy would take the distribution's libstdc++, which may be older than that of the g++ on PATH.
  execute_process(COMMAND g++ -print-file-name= OUTPUT_VARIABLE gcc OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${gcc} gcc)
  add_compile_options(--gcc-install-dir=${gcc})
  add_link_options(--gcc-install-dir=${gcc})
  # Later versions of clang mangle some templates differently from the GCC that built Debian's libraries.
  target_compile_options(cairn_flags INTERFACE -fclang-abi-compat=17)
endif()
if(CAIRN_SANITIZE)
  target_compile_options(cairn_flags INTERFACE -fsanitize=${CAIRN_SANITIZE} -fno-sanitize-recover=all)
  target_link_options(cairn_flags INTERFACE -fsanitize=${CAIRN_SANITIZE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # Sanitizers confuse GCC's flow analysis into false reports about absl::StatusOr (GCC bug 105616).
    target_compile_options(cairn_flags INTERFACE -Wno-maybe-uninitialized -Wno-tsan)
  endif()
endif()
if(CAIRN_FUZZERS)
  target_compile_options(cairn_flags INTERFACE -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all)
  target_link_options(cairn_flags INTERFACE -fsanitize=address,undefined)
endif()
if(CAIRN_PROFILE STREQUAL "generate")
  # Atomic, or threads would lose counts and the profile contradict itself.
  target_compile_options(cairn_flags INTERFACE -fprofile-generate -fprofile-update=atomic)
  target_link_options(cairn_flags INTERFACE -fprofile-generate)
elseif(CAIRN_PROFILE STREQUAL "use")
  # What the training did not reach, elections and snapshots for example, is optimised as in any other build.
  target_compile_options(cairn_flags INTERFACE -fprofile-use -fprofile-partial-training -fprofile-correction -Wno-missing-profile)
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
  # At link time GCC no longer knows that fmt's is a system header, and sees an overflow there that fmt rules out.
  target_link_options(cairn_flags INTERFACE -Werror=odr -Wno-stringop-overflow)
elseif(CAIRN_PROFILE)
  message(FATAL_ERROR "CAIRN_PROFILE is '${CAIRN_PROFILE}': use 'generate' or 'use', or leave it to './dev build --pgo'")
endif()
