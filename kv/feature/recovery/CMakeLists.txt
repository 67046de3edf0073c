find_package(CURL 7.88 REQUIRED)
find_package(pugixml CONFIG REQUIRED)
cairn_library(cairn_archive
  SOURCES objects/directory_store.cc objects/object_store.cc objects/open_store.cc
          objects/read_ahead.cc
          objects/s3/aws_config.cc objects/s3/aws_credentials.cc objects/s3/aws_responses.cc objects/s3/aws_signature.cc
          objects/s3/http_client.cc objects/s3/s3_store.cc
          archive/archive_reader.cc archive/archiver.cc archive/base_backup.cc archive/catalog.cc archive/change_source.cc
          archive/cleanup.cc archive/clock_periods.cc archive/find_target.cc archive/format.cc archive/lost_manifests.cc
          archive/restore.cc archive/rows.cc archive/segment_reader.cc archive/target.cc archive/uploader.cc archive/verify.cc
  DEPS cairn_backup cairn_proto_server absl::cleanup
  PCH grpc)
target_include_directories(cairn_archive SYSTEM PRIVATE ${CURL_INCLUDE_DIRS})
target_link_libraries(cairn_archive PRIVATE ${CMAKE_DL_LIBS} OpenSSL::Crypto cairn_json
                      pugixml::pugixml)
