cairn_test(raft_base_test SOURCES files_test.cc histogram_test.cc job_test.cc payload_test.cc saved_text_test.cc status_test.cc thread_test.cc DEPS cairn_base)
