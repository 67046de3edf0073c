# The sabotage build compiles copies of the sources into which tests/sabotage/replacements.py has put the bugs. A unit
# without a bug keeps the sources and flags of the release build, so ccache serves it.

set(CAIRN_SABOTAGED_DIR ${PROJECT_BINARY_DIR}/sabotaged)
set(CAIRN_SABOTAGED "")
if(CAIRN_SABOTAGE)
  execute_process(COMMAND /usr/bin/python3 -B tests/sabotage/replacements.py --out ${CAIRN_SABOTAGED_DIR}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE CAIRN_SABOTAGED OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE "\n" ";" CAIRN_SABOTAGED "${CAIRN_SABOTAGED}")
  file(GLOB bug_files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/sabotage/bugs/*.toml)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tests/sabotage/replacements.py ${bug_files} ${CAIRN_SABOTAGED})
endif()

# If the source whose absolute path is in `variable` has a copy, sets `variable` to the copy, which gets the source's flags.
function(cairn_sabotage_ variable)
  file(RELATIVE_PATH name ${PROJECT_SOURCE_DIR} ${${variable}})
  if(NOT name IN_LIST CAIRN_SABOTAGED)
    return()
  endif()
  set(copy ${CAIRN_SABOTAGED_DIR}/${name})
  foreach(property COMPILE_DEFINITIONS COMPILE_OPTIONS SKIP_PRECOMPILE_HEADERS)
    get_property(value SOURCE ${${variable}} PROPERTY ${property})
    set_property(SOURCE ${copy} PROPERTY ${property} ${value})
  endforeach()
  set(${variable} ${copy} PARENT_SCOPE)
endfunction()
