cairn_library(cairn_jepsen_workload
  SOURCES auth.cc bank.cc client_threads.cc contracts.cc counter.cc lease.cc list_append.cc load_client.cc lock.cc members.cc
          probe.cc register.cc registry.cc serializable.cc sets.cc space.cc space_client.cc txn.cc watch.cc workload.cc
  DEPS cairn_jepsen_history cairn_client
  PCH grpc)
