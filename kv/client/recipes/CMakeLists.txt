cairn_library(cairn_recipes
  SOURCES consumer.cc instance.cc job_queue.cc pickers.cc registration.cc registry.cc reopening_session.cc service_view.cc topic.cc
          transaction.cc waiting.cc worker_pool.cc
  DEPS cairn_client
  PCH grpc)
# Header-only and in none of our headers, so users of the package do not need it.
target_link_libraries(cairn_recipes PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)

# examples/CMakeLists.txt builds the same programs against the installed package.
if(PROJECT_IS_TOP_LEVEL)
  foreach(name registry topic job_queue)
    cairn_binary(${name}_example SOURCES examples/${name}_example.cc DEPS cairn_recipes PCH grpc)
  endforeach()
endif()
