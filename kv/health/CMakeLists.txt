cairn_library(cairn_health SOURCES health_policy.cc progress_monitor.cc DEPS cairn_membership PCH grpc)
