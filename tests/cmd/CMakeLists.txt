add_subdirectory(cairnd)
add_subdirectory(cairnctl)
add_subdirectory(cairn-bench)
add_subdirectory(cairn-torture)

cairn_test(cmd_monotonic_waits_test SOURCES monotonic_waits_test.cc DEPS cairn_monotonic_waits cairn_base)
