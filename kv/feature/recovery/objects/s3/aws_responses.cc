#include "kv/feature/recovery/objects/s3/aws_responses.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <pugixml.hpp>
#include <sstream>

#include "kv/config/settings_text.h"
#include "raft/json/json.h"

namespace cairn::kv::recovery::s3 {
namespace {

constexpr const char* kS3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/";

std::string XmlText(const pugi::xml_document& document) {
  std::ostringstream text;
  document.save(text, "", pugi::format_raw);
  return text.str();
}

// Empty if the text is not XML. pugixml expands no entity that a document declares.
pugi::xml_document ParseXml(std::string_view xml) {
  pugi::xml_document document;
  if (!document.load_buffer(xml.data(), xml.size(), pugi::parse_default, pugi::encoding_utf8))
    document.reset();
  return document;
}

absl::Time TimeOrNever(const std::string& text) {
  absl::Time time;
  return absl::ParseTime(absl::RFC3339_full, text, &time, nullptr) ? time : absl::InfiniteFuture();
}

absl::StatusOr<AwsCredentials> CredentialsFrom(const auto& field, const char* token_name) {
  AwsCredentials found{.key_id = field("AccessKeyId"),
                       .secret = field("SecretAccessKey"),
                       .token = field(token_name),
                       .expiry = TimeOrNever(field("Expiration"))};
  if (found.key_id.empty() || found.secret.empty())
    return absl::UnavailableError("the response has no credentials");
  return found;
}

absl::StatusCode CodeOf(const AwsError& error) {
  const auto any_of = [&](std::initializer_list<std::string_view> codes) {
    return std::ranges::count(codes, error.code) > 0;
  };
  if (error.code == "NoSuchKey") return absl::StatusCode::kNotFound;
  if (error.status == 416) return absl::StatusCode::kOutOfRange;
  if (error.status == 507 || any_of({"QuotaExceeded", "XMinioAdminBucketQuotaExceeded"}))
    return absl::StatusCode::kResourceExhausted;
  if (error.status / 100 == 2 || error.status == 408 || error.status == 429 ||
      (error.status >= 500 && error.status != 501) ||
      any_of({"RequestTimeout", "SlowDown", "Throttling", "OperationAborted", "BadDigest", "IncompleteBody",
              "ExpiredToken", "TokenRefreshRequired", "IDPCommunicationError", "ConditionalRequestConflict"}))
    return absl::StatusCode::kUnavailable;
  if (error.code == "NoSuchUpload") return absl::StatusCode::kAborted;
  return error.status == 401 || error.status == 403 ? absl::StatusCode::kPermissionDenied
                                                    : absl::StatusCode::kUnknown;
}

}  // namespace

absl::Status AwsError::ToStatus(const std::string& token) const {
  std::string text = fmt::format("HTTP {}{}{}{}{}", status, code.empty() ? "" : " ", code,
                                 message.empty() ? "" : ": ", message);
  if (!token.empty()) absl::StrReplaceAll({{token, "(token)"}}, &text);
  std::ranges::replace_if(text, [](char each) { return each < ' ' || each > '~'; }, '?');
  if (code == "InvalidObjectState") return ColdObjectError(text.substr(0, 500));
  return {CodeOf(*this), text.substr(0, 500)};
}

std::optional<AwsError> ErrorIn(const HttpClientResponse& response, std::string_view root) {
  const bool success = response.status / 100 == 2;
  if (success && root.empty()) return std::nullopt;
  const pugi::xml_document document = ParseXml(response.body);
  // rclone leaves out the suffix of some roots.
  const std::string name = document.document_element().name();
  if (success && (name == root || name + "Result" == root)) return std::nullopt;
  const pugi::xml_node node = document.child("Error") ? document.child("Error")
                                                      : document.first_element_by_path("ErrorResponse/Error");
  AwsError error{.status = response.status,
                 .code = node.child_value("Code"),
                 .message = node.child_value("Message"),
                 .region = ValueOf(response.headers, "x-amz-bucket-region")};
  if (error.region.empty()) error.region = node.child_value("Region");
  if (success && !node)
    error.message = fmt::format("the response is not a complete {}; is this the right endpoint?", root);
  return error;
}

absl::StatusOr<Listing> ParseListing(std::string_view xml) {
  const pugi::xml_document document = ParseXml(xml);
  const pugi::xml_node root = document.document_element();
  if (!root) return absl::UnknownError("the listing is not XML");
  Listing listing;
  for (const pugi::xml_node each : root.children("Contents"))
    listing.objects.push_back(
        {.name = each.child_value("Key"), .stored_bytes = each.child("Size").text().as_ullong()});
  for (const pugi::xml_node each : root.children("CommonPrefixes"))
    listing.folders.emplace_back(each.child_value("Prefix"));
  for (const pugi::xml_node each : root.children("Upload"))
    listing.uploads.push_back({.key = each.child_value("Key"),
                               .id = each.child_value("UploadId"),
                               .started = TimeOrNever(each.child_value("Initiated"))});
  if (!root.child("IsTruncated").text().as_bool()) return listing;
  listing.next = {{"continuation-token", root.child_value("NextContinuationToken")},
                  {"key-marker", root.child_value("NextKeyMarker")},
                  {"upload-id-marker", root.child_value("NextUploadIdMarker")}};
  std::erase_if(listing.next, [](const auto& each) { return each.second.empty(); });
  if (listing.next.empty())
    return absl::UnknownError("the listing has no continuation token; the server must support ListObjectsV2");
  return listing;
}

absl::StatusOr<std::string> ParseUploadId(std::string_view xml) {
  std::string id = ParseXml(xml).document_element().child_value("UploadId");
  if (id.empty()) return absl::UnknownError("the server started an upload without an ID");
  return id;
}

std::set<std::string> ParseDeletedKeys(std::string_view xml) {
  const pugi::xml_document document = ParseXml(xml);
  std::set<std::string> keys;
  for (const pugi::xml_node each : document.document_element().children("Deleted"))
    keys.emplace(each.child_value("Key"));
  return keys;
}

absl::StatusOr<ObjectRange> ParseRange(HttpClientResponse response, std::uint64_t offset) {
  const std::uint64_t end = offset + response.body.size();
  ObjectRange range{
      .bytes = std::move(response.body), .object_bytes = end, .version = ValueOf(response.headers, "etag")};
  // rclone sends a range with the status 200.
  const std::string header = ValueOf(response.headers, "content-range");
  if (response.status == 200 && offset == 0 && header.empty()) return range;
  const std::string expected = fmt::format("bytes {}-{}/", offset, end - 1);
  if (end == 0 && header.ends_with("/0")) return range;
  if (header.starts_with(expected) && absl::SimpleAtoi(header.substr(expected.size()), &range.object_bytes) &&
      range.object_bytes >= end)
    return range;
  return absl::UnknownError("the server did not send the requested range");
}

absl::StatusOr<AwsCredentials> ParseWebIdentityCredentials(std::string_view xml) {
  const pugi::xml_document document = ParseXml(xml);
  const pugi::xml_node node =
      document.document_element().first_element_by_path("AssumeRoleWithWebIdentityResult/Credentials");
  return CredentialsFrom([&](const char* name) { return std::string(TrimSpace(node.child_value(name))); },
                         "SessionToken");
}

absl::StatusOr<AwsCredentials> ParseContainerCredentials(std::string_view json) {
  const nlohmann::json document = ParseJson(json);
  const auto field = [&](const char* name) {
    return document.contains(name) && document[name].is_string() ? document[name].get<std::string>() : "";
  };
  // A credential_process prints the same fields, with another name for the token.
  return CredentialsFrom(field, field("Token").empty() ? "SessionToken" : "Token");
}

std::string CompleteUploadDocument(const std::vector<std::string>& etags) {
  pugi::xml_document document;
  pugi::xml_node root = document.append_child("CompleteMultipartUpload");
  root.append_attribute("xmlns") = kS3Namespace;
  int number = 0;
  for (const std::string& etag : etags) {
    pugi::xml_node part = root.append_child("Part");
    part.append_child("ETag").text() = etag.c_str();
    part.append_child("PartNumber").text() = ++number;
  }
  return XmlText(document);
}

std::string DeleteDocument(const std::vector<std::string>& keys) {
  pugi::xml_document document;
  pugi::xml_node root = document.append_child("Delete");
  root.append_attribute("xmlns") = kS3Namespace;
  for (const std::string& key : keys) root.append_child("Object").append_child("Key").text() = key.c_str();
  return XmlText(document);
}

}  // namespace cairn::kv::recovery::s3
