# Real processes. Each NAME_test.py declares its own tier, time and needs (README.md).
cairn_script_tests(integration)

cairn_binary(apply_alone SOURCES harness/apply_alone.cc DEPS cairn_apply PCH grpc)
cairn_binary(increments SOURCES api/increments.cc DEPS cairn_client PCH grpc)

add_library(failing_space MODULE space/failing_space.cc)
target_compile_options(failing_space PRIVATE -fno-sanitize=all -U_FORTIFY_SOURCE)
target_link_options(failing_space PRIVATE -fno-sanitize=all)
set_target_properties(failing_space PROPERTIES LIBRARY_OUTPUT_DIRECTORY $<TARGET_FILE_DIR:cairnd>)

add_subdirectory(acceptance)
