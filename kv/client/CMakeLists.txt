# Members use it too, for their own calls.
cairn_library(cairn_checked_channel SOURCES checked_channel.cc DEPS gRPC::grpc++ PCH none)

cairn_library(cairn_client
  SOURCES auth.cc cache.cc call.cc client.cc cluster.cc connect_diagnosis.cc election.cc election_view.cc endpoint.cc endpoints.cc
          failure.cc guarded_write.cc health_memory.cc hosts_file.cc keep_alive.cc keep_alive_schedule.cc key_turns.cc kv.cc lease.cc
          lock.cc login.cc maintenance.cc pipeline.cc queue_keys.cc queue_place.cc retry.cc rotation.cc server_error.cc session.cc
          silence_monitor.cc snapshot.cc subscription.cc tls.cc transaction.cc wait.cc watch.cc watch_cursor.cc watch_loop.cc
          watch_set.cc write_session.cc
  DEPS cairn_base cairn_proto_etcd_stubs cairn_proto_members cairn_proto_session cairn_tls_dial cairn_checked_channel absl::strings
  PCH grpc)

if(TARGET nlohmann_json::nlohmann_json)
  add_subdirectory(recipes)
endif()

# For programs that use the client, installed or as a subproject.
target_compile_features(cairn_client INTERFACE cxx_std_23)
target_compile_options(cairn_client INTERFACE -Wno-cpp)  # For Abseil's headers, as in cmake/CairnOptions.cmake.
