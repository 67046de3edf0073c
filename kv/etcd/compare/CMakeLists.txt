cairn_library(cairn_compare
  SOURCES choice.cc comparison.cc connection.cc key_pages.cc members.cc rows.cc
  DEPS cairn_auth cairn_client cairn_kv_model
  PCH client)
