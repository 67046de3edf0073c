foreach(model copies membership self_managed)
  cairn_tiered_test(model.${model} TIER release SECONDS 50 NEEDS spin COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.sh ${model})
endforeach()
