#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "kv/api/port/http/http_message.h"

namespace cairn::kv::api {

// Parses one request incrementally with Boost.Beast. Adds our limits, and what RFC 9112 §2.2 allows and Beast
// rejects: empty lines before a request, and lines of the head that end in a bare LF. Safe for any bytes.
//
// Each call removes from `input` what it has parsed. After kMore, call again with more bytes appended. Not
// thread-safe.
class HttpParser {
 public:
  enum class Result : std::uint8_t { kMore, kDone, kBad, kBodyTooLarge };

  HttpParser();
  ~HttpParser();

  Result ParseHead(std::string& input);
  // Appends the decoded body to `body`, which grows to `limit` bytes at most. Trailers are discarded.
  // REQUIRES: ParseHead() has returned kDone.
  Result ParseBody(std::string& input, std::string& body, std::size_t limit);

  // Complete once ParseHead() has returned kDone.
  [[nodiscard]] const HttpRequest& request() const;
  [[nodiscard]] HttpRequest& request();
  // Whether the method is HEAD. Also known after kBad.
  [[nodiscard]] bool is_head_method() const { return is_head_method_; }
  // The status to respond with after kBad.
  [[nodiscard]] int error_status() const { return error_status_; }
  // Approximate memory held by request().
  [[nodiscard]] std::size_t buffered_bytes() const;

 private:
  class Beast;

  Result ParseCompleteHead(const std::string& head);
  Result Fail(int status);

  const std::unique_ptr<Beast> beast_;
  std::size_t head_bytes_ = 0;  // Searched for the end of the head so far.
  bool is_head_method_ = false;
  int error_status_ = 0;
};

}  // namespace cairn::kv::api
