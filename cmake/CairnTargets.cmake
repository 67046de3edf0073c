# The few kinds of targets there are. Components list their files; flags and precompiled headers are here.
#
# Two precompiled headers: `light` (the standard library, Abseil, fmt) and `grpc` (light plus gRPC and etcd's messages); tests
# have each with GoogleTest in it. A target takes `light` unless it says PCH grpc. raft/core cannot include gRPC by accident:
# its include path is common, but it links nothing of it, and tests/tidy checks what it includes.

include(CairnUnity)

# A test spends its time in what it tests. Under a sanitizer even -O1 makes it take three times as long to compile.
if(NOT DEFINED CAIRN_TEST_OPTIMISATION)
  set(CAIRN_TEST_OPTIMISATION $<IF:$<CONFIG:Release>,-Og,-O0> $<$<CONFIG:Release>:-g0>)
endif()
if(CAIRN_SANITIZE MATCHES "thread")
  set(CAIRN_TEST_OPTIMISATION -O1)  # There every call and every access to memory is dear: tests took minutes.
endif()

# Inside another project there are none: its flags may differ from target to target.
set(precompiled "")
if(PROJECT_IS_TOP_LEVEL)
  set(precompiled light grpc)
  add_custom_target(cairn_precompiled_headers)
endif()
function(cairn_pch_host name header)
  set(stub ${PROJECT_BINARY_DIR}/pch/${name}.cc)
  if(NOT EXISTS ${stub})
    file(WRITE ${stub} "// Carries a precompiled header.\n")
  endif()
  add_library(${name} OBJECT ${stub})
  target_link_libraries(${name} PRIVATE cairn_flags ${ARGN})
  add_dependencies(cairn_precompiled_headers ${name})
  # By its name below the root, not by its path, so that the file is the same in every clone (see CairnOptions).
  target_precompile_headers(${name} PRIVATE <cmake/${header}>)
  if(CCACHE)
    set_target_properties(${name} PROPERTIES
      CXX_COMPILER_LAUNCHER "${PROJECT_SOURCE_DIR}/cmake/sum_pch.sh;${CMAKE_CXX_COMPILER_LAUNCHER}")
  endif()
endfunction()
set(CAIRN_PCH_LIBRARIES_light absl::status fmt::fmt)
set(CAIRN_PCH_LIBRARIES_grpc gRPC::grpc++ protobuf::libprotobuf ${CAIRN_PCH_LIBRARIES_light})
foreach(pch IN LISTS precompiled)
  set(hosts cairn_pch_${pch})
  cairn_pch_host(cairn_pch_${pch} pch_${pch}.h ${CAIRN_PCH_LIBRARIES_${pch}})
  if(CAIRN_TESTS)
    list(APPEND hosts cairn_pch_${pch}_test)
    cairn_pch_host(cairn_pch_${pch}_test pch_${pch}.h ${CAIRN_PCH_LIBRARIES_${pch}} GTest::gmock)
    target_precompile_headers(cairn_pch_${pch}_test PRIVATE <gmock/gmock.h>)
    target_compile_options(cairn_pch_${pch}_test PRIVATE ${CAIRN_TEST_OPTIMISATION})
  endif()
  if(NOT pch STREQUAL "light")
    foreach(host IN LISTS hosts)
      target_include_directories(${host} SYSTEM PRIVATE ${PROJECT_BINARY_DIR}/generated)
      add_dependencies(${host} cairn_proto_etcd_sources)
    endforeach()
  endif()
endforeach()

# Our flags are for what is built here, not for programs that use an installed library. Tests add `_test`.
function(cairn_common_ name pch)
  target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:cairn_flags>)
  cairn_unity_(${name})
  if(pch STREQUAL "none")
    return()
  elseif(NOT pch)
    set(pch light)
  endif()
  if(PROJECT_IS_TOP_LEVEL)
    target_precompile_headers(${name} REUSE_FROM cairn_pch_${pch}${ARGN})
  endif()
  target_link_libraries(${name} PRIVATE ${CAIRN_PCH_LIBRARIES_${pch}})
endfunction()

# Executables of the thread sanitizer's build tell it about Abseil's locks (the file says why).
if(CAIRN_SANITIZE MATCHES "thread")
  add_library(cairn_absl_synchronization_tsan OBJECT ${PROJECT_SOURCE_DIR}/tests/sanitize/absl_synchronization_tsan.cc)
  target_link_libraries(cairn_absl_synchronization_tsan PRIVATE cairn_flags absl::synchronization)
endif()
function(cairn_sanitized_ name)
  if(TARGET cairn_absl_synchronization_tsan)
    target_link_libraries(${name} PRIVATE cairn_absl_synchronization_tsan absl::synchronization)
  endif()
endfunction()

# cairn_library(NAME SOURCES a.cc ... [DEPS targets...] [PCH light|grpc|none])
function(cairn_library name)
  cmake_parse_arguments(ARG "" "PCH" "SOURCES;DEPS" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  cairn_common_(${name} "${ARG_PCH}")
  target_link_libraries(${name} PUBLIC ${ARG_DEPS})
endfunction()

# cairn_cold(LEVEL TARGET...): for code that is not on the path of an ordinary request. -O1 compiles a third faster than
# -O2, and -Og up to a third faster again (docs/internals/architecture.md).
function(cairn_cold level)
  if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_FLAGS_RELEASE MATCHES "-O2" AND NOT CAIRN_PROFILE)
    # -O2 implies these, and GCC rejects a precompiled header that differs in them.
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
      list(APPEND level -munroll-only-small-loops -mvzeroupper)
    elseif(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
      list(APPEND level -mearly-ra=all)
    endif()
    set_property(TARGET ${ARGN} APPEND PROPERTY COMPILE_OPTIONS "$<$<CONFIG:Release>:${level}>")
  endif()
endfunction()

# cairn_layers(FOLDER... FEATURE_USES USER:USED...): adds the target that checks the order of kv's folders.
function(cairn_layers)
  cmake_parse_arguments(ARG "" "" "FEATURE_USES" ${ARGN})
  list(JOIN ARG_UNPARSED_ARGUMENTS "," layers)
  list(JOIN ARG_FEATURE_USES "," uses)
  add_custom_target(cairn_check_layers ALL
    COMMAND ${CMAKE_COMMAND} -DROOT=${PROJECT_SOURCE_DIR} -DLAYERS=${layers} -DUSES=${uses}
            -P ${PROJECT_SOURCE_DIR}/cmake/CheckLayers.cmake
    VERBATIM)
endfunction()

# cairn_binary(NAME SOURCES ... [DEPS ...] [PCH ...])
function(cairn_binary name)
  cmake_parse_arguments(ARG "" "PCH" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  cairn_common_(${name} "${ARG_PCH}")
  target_link_libraries(${name} PRIVATE ${ARG_DEPS})
  cairn_sanitized_(${name})
endfunction()

# cairn_fuzzer(NAME SOURCES ... [DEPS ...]): libFuzzer; exists only when configured with CAIRN_FUZZERS=ON and clang.
function(cairn_fuzzer name)
  if(NOT CAIRN_FUZZERS)
    return()
  endif()
  cmake_parse_arguments(ARG "" "PCH" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  cairn_common_(${name} "${ARG_PCH}")
  target_link_libraries(${name} PRIVATE ${ARG_DEPS})
  cairn_sanitized_(${name})
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  set_property(GLOBAL APPEND PROPERTY CAIRN_ALL_FUZZERS ${name})
endfunction()

# Appends to `generated` the files with this suffix that protoc makes of each proto, given these arguments.
function(cairn_protoc_ protos suffix)
  set(out ${PROJECT_BINARY_DIR}/generated)
  foreach(proto IN LISTS protos)
    string(REGEX REPLACE "\\.proto$" ${suffix} stem ${out}/${proto})
    add_custom_command(
      OUTPUT ${stem}.cc ${stem}.h
      COMMAND ${CMAKE_COMMAND} -E make_directory ${out}
      COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR}/proto ${ARGN} ${proto}
      WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/proto
      DEPENDS ${PROJECT_SOURCE_DIR}/proto/${proto}
      VERBATIM)
    list(APPEND generated ${stem}.cc ${stem}.h)
  endforeach()
  set(generated ${generated} PARENT_SCOPE)
endfunction()

# Appends to `generated` one source that includes the others, except those with flags of their own. protoc gives two static
# arrays the same name in every file, so macros rename them. The messages of other versions of Protobuf may share further names,
# and are compiled alone.
function(cairn_group_generated_ name)
  set(text "")
  foreach(source IN LISTS generated)
    get_property(definitions SOURCE ${source} PROPERTY COMPILE_DEFINITIONS)
    file(RELATIVE_PATH path ${PROJECT_BINARY_DIR}/generated ${source})
    string(MAKE_C_IDENTIFIER ${path} id)
    if(path MATCHES "grpc\\.pb\\.cc$")
      string(APPEND text "#include \"${path}\"\n")
    elseif(path MATCHES "\\.cc$" AND Protobuf_VERSION MATCHES "^3\\.21\\." AND NOT definitions)
      string(APPEND text "#define schemas schemas_${id}\n#define file_default_instances instances_${id}\n"
                         "#include \"${path}\"\n#undef schemas\n#undef file_default_instances\n")
    else()
      continue()
    endif()
    set_source_files_properties(${source} PROPERTIES HEADER_FILE_ONLY ON)
  endforeach()
  if(text)
    # The library has a field named `schemas`, which must be declared before the macro.
    file(CONFIGURE OUTPUT ${name}.cc CONTENT "#include <google/protobuf/generated_message_reflection.h>\n${text}" @ONLY)
    set(generated ${generated} ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc PARENT_SCOPE)
  endif()
endfunction()

# cairn_proto_library(NAME [MESSAGES a.proto ...] [STUBS a.proto ...] [DEPS ...]): the messages of some files, and gRPC's
# stubs for the services of some. Files are named relative to proto/.
function(cairn_proto_library name)
  cmake_parse_arguments(ARG "" "" "MESSAGES;STUBS;DEPS" ${ARGN})
  set(out ${PROJECT_BINARY_DIR}/generated)
  set(generated "")
  cairn_protoc_("${ARG_MESSAGES}" .pb --cpp_out=${out})
  cairn_protoc_("${ARG_STUBS}" .grpc.pb --grpc_out=${out} --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>)
  add_custom_target(${name}_sources DEPENDS ${generated})
  cairn_group_generated_(${name})
  add_library(${name} STATIC ${generated})
  add_dependencies(${name} ${name}_sources)
  target_include_directories(${name} SYSTEM PUBLIC $<BUILD_INTERFACE:${out}>)
  # Generated code is not ours: it is built with the same sanitizers, but without our warnings and without line tables.
  target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:cairn_flags> PUBLIC protobuf::libprotobuf ${ARG_DEPS})
  target_compile_options(${name} PRIVATE -w $<$<AND:$<BOOL:${PROJECT_IS_TOP_LEVEL}>,$<CONFIG:Release>>:-g0>)
  if(CAIRN_SANITIZE OR CAIRN_FUZZERS)
    target_compile_options(${name} PRIVATE -O0)  # As for tests. The precompiled header does not go with that.
  elseif(PROJECT_IS_TOP_LEVEL)
    target_precompile_headers(${name} REUSE_FROM cairn_pch_grpc)
  endif()
  target_link_libraries(${name} PRIVATE absl::status fmt::fmt gRPC::grpc++)
  if(ARG_STUBS)
    target_link_libraries(${name} PUBLIC gRPC::grpc++)
  endif()
endfunction()
