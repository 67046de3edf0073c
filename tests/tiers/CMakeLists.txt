# The checks that only the release tier has and that are no test program of their own. They run ./dev, which builds presets.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Release" OR CAIRN_SABOTAGE OR CMAKE_CROSSCOMPILING)
  return()
endif()

cairn_script_tests(tiers)

set(dev ${PROJECT_SOURCE_DIR}/dev)
cairn_tiered_test(release.torture TIER release SECONDS 200
  COMMAND ${dev} torture --secure --nemesis all --workload mixed --time 3m --max-rate 50)
cairn_tiered_test(release.instructions TIER release SECONDS 100 COMMAND ${dev} bench --micro)
cairn_tiered_test(release.random_histories TIER release SECONDS 60 ENVIRONMENT CAIRN_RANDOM_HISTORIES=100000
  COMMAND model_tests --gtest_filter=*RandomHistories*)
# In a shorter run, the peak's window can miss a compaction, and the queues that fill in the first seconds look like a leak.
cairn_script_test(release.overload ${PROJECT_SOURCE_DIR}/tests/bench/overload.py TIER release SECONDS 470 ALONE
  ARGUMENTS --minutes 3)

# .ci/other-builds makes their builds while the other tests run.
function(cairn_other_build_test name)
  cairn_tiered_test(release.${name} TIER release ALONE LABELS other-build ${ARGN})
  set_property(TEST release.${name} PROPERTY TIMEOUT 7200)  # It may have to make that build itself.
endfunction()
# These campaigns repeat the code of shorter tests with more seeds or data, and take most of the time.
cairn_other_build_test(asan SECONDS 1000
  COMMAND ${dev} test --asan --unit -E "MoreSeeds|^(Shapes/RandomTest|SlowRuns|HugeRequest|RangeCounts)[.]")
string(JOIN " " threaded ${CAIRN_THREADED_TESTS})
cairn_other_build_test(tsan SECONDS 300 COMMAND ${dev} test --tsan --only ${threaded})
cairn_other_build_test(tsan_torture SECONDS 100 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tsan_torture.sh)
cairn_other_build_test(sabotage SECONDS 600 COMMAND ${dev} sabotage --short)
cairn_other_build_test(fuzz SECONDS 200 COMMAND ${dev} fuzz 10)
