cairn_test(cairnd_test
  SOURCES stop_signal_test.cc test_clock_test.cc
  DEPS cairnd_parts
  PCH grpc)
