# Overrides of the release preset that shorten the builds of .ci/toolchain.
set(CMAKE_CXX_FLAGS_DEBUG -Og CACHE STRING "" FORCE)
set(CAIRN_TEST_OPTIMISATION -O0)
set(CMAKE_LINKER_TYPE LLD)
