# What --backup-dir needs, without libcurl and libsodium.
cairn_library(cairn_object_files
  SOURCES staged_file.cc timed_calls.cc
  DEPS cairn_config absl::strings absl::synchronization absl::time)

find_package(CURL 7.88 REQUIRED)
find_package(pugixml CONFIG REQUIRED)
pkg_check_modules(sodium REQUIRED IMPORTED_TARGET GLOBAL libsodium)
cairn_library(cairn_objects
  SOURCES directory_store.cc encrypted_store.cc object_key.cc open_store.cc range_reader.cc read_ahead.cc
          s3/aws_config.cc s3/aws_credentials.cc s3/aws_endpoint.cc s3/aws_responses.cc s3/aws_signature.cc
          s3/credential_process.cc s3/http_client.cc s3/s3_client.cc s3/s3_store.cc
  DEPS cairn_object_files)
target_link_libraries(cairn_objects PRIVATE CURL::libcurl OpenSSL::Crypto PkgConfig::sodium nlohmann_json::nlohmann_json
                      pugixml::pugixml)
