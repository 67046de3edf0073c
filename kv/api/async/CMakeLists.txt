cairn_library(cairn_api_async SOURCES completion_queue.cc worker.cc DEPS cairn_api_net cairn_replica)
