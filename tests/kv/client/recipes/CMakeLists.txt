# These need a server, so tests/integration/recipes_test.py runs them and they are not registered one by one.
add_executable(recipes_live_test job_queue_test.cc registry_test.cc topic_test.cc)
cairn_common_(recipes_live_test client _test)
cairn_sanitized_(recipes_live_test)
target_link_libraries(recipes_live_test PRIVATE cairn_recipes GTest::gmock GTest::gtest_main)
target_compile_options(recipes_live_test PRIVATE ${CAIRN_TEST_OPTIMISATION})

cairn_binary(recipes_actor SOURCES actor.cc DEPS cairn_recipes PCH client)
cairn_binary(recipes_bench SOURCES bench.cc DEPS cairn_recipes PCH client)
