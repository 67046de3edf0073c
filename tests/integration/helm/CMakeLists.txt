cairn_integration_test(helm_render LONG)
cairn_integration_test(helm_cluster LONG TIMEOUT 1800)
cairn_integration_test(helm_recovery LONG TIMEOUT 1800)
if(TARGET cairnd)
  set_property(TEST integration.helm_render integration.helm_cluster integration.helm_recovery
    APPEND PROPERTY ENVIRONMENT "PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/..")
endif()
