add_test(NAME tidy.includes
  COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/includes_test.sh ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.sabotage
  COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/sabotage_test.sh ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.replacements
  COMMAND /usr/bin/python3 -B ${CMAKE_SOURCE_DIR}/tests/sabotage/replacements_test.py)
add_test(NAME tidy.one_definition
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/one_definition.py ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.unused_usings
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/unused_usings.py ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.links
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/links.py ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.manual
  COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/manual.py ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.printed_commands
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/printed_commands.py ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.cycles
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/cycles.py ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.namespaces
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/namespaces.py ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.deadlines
  COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/deadlines_test.sh ${CMAKE_SOURCE_DIR})
add_test(NAME tidy.threads
  COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/threads_test.sh ${CMAKE_SOURCE_DIR})
set_tests_properties(tidy.cycles tidy.deadlines tidy.links tidy.manual tidy.includes tidy.sabotage tidy.one_definition tidy.unused_usings
  tidy.namespaces tidy.printed_commands tidy.replacements tidy.threads PROPERTIES TIMEOUT 30 LABELS tidy)

# For `./dev lint`, which installs what this needs; clang-tidy loads it, so none of our sanitizers.
if(CAIRN_FUZZERS)
  add_library(cairn_tidy_plugins MODULE EXCLUDE_FROM_ALL own_declarations.cc sources_apart.cc)
  target_include_directories(cairn_tidy_plugins SYSTEM PRIVATE /usr/lib/llvm-22/include)
  target_compile_options(cairn_tidy_plugins PRIVATE -O0)
endif()
