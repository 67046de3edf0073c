cairn_test(raft_log_test
  SOURCES crash_search.cc damage_search.cc disk_test.cc extra_spares_test.cc format_test.cc log_script.cc recovery_test.cc segmented_log_test.cc
          metadata_test.cc test_disks.cc
  DEPS cairn_log cairn_sim_disk)
