# These need a server, so tests/integration/client/recipes_test.py runs them and they are not registered one by one.
cairn_test_program(recipes_live_test SOURCES job_queue_test.cc registry_test.cc subscription_test.cc topic_test.cc DEPS cairn_recipes PCH grpc)

cairn_binary(recipes_actor SOURCES actor.cc DEPS cairn_recipes PCH grpc)
cairn_binary(recipes_bench SOURCES bench.cc DEPS cairn_recipes PCH grpc)
