# Other builds lack some of the long tests.
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND TARGET cairnd)
  add_test(NAME checks COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/checks_test.py)
  set_tests_properties(checks PROPERTIES TIMEOUT 120 ENVIRONMENT "PYTHONPATH=${CMAKE_SOURCE_DIR}/.ci/checks;BUILD=${CMAKE_BINARY_DIR}")
endif()
