#include "server/traces/http_post.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace starling::http {
namespace {

// A short count ends the transfer with CURLE_WRITE_ERROR.
std::size_t append_to_body(const char* bytes, std::size_t, std::size_t size, void* body) {
  constexpr std::size_t max_body_bytes = 64u << 10;
  std::string& text = *static_cast<std::string*>(body);
  size = std::min(size, max_body_bytes - text.size());
  text.append(bytes, size);
  return size;
}

int is_cancelled(void* flag, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return *static_cast<std::atomic<bool>*>(flag) ? 1 : 0;
}

std::string describe_failure(CURLcode code) {
  switch (code) {
    case CURLE_ABORTED_BY_CALLBACK:
      return "was not waited for";
    case CURLE_OPERATION_TIMEDOUT:
      return "does not answer in time";
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_WEIRD_SERVER_REPLY:
      return "does not speak HTTP";
    case CURLE_PEER_FAILED_VERIFICATION:
      return "has a certificate of an unknown CA or for another name, or an expired one";
    default:
      return std::string("cannot be reached: ") + curl_easy_strerror(code);
  }
}

}  // namespace

HttpPost::HttpPost(const Url& url, const std::string& content_type)
    : headers_(curl_slist_append(nullptr, ("Content-Type: " + content_type).c_str()),
               curl_slist_free_all),
      curl_(curl_easy_init(), curl_easy_cleanup) {
  CURL* const curl = curl_.get();
  curl_easy_setopt(curl, CURLOPT_URL, to_string(url).c_str());
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers_.get());
  curl_easy_setopt(curl, CURLOPT_PROXY, "");
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, append_to_body);
  curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, is_cancelled);
  curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &cancelled_);
  curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  for (const auto& [variable, option] :
       {std::pair{"SSL_CERT_FILE", CURLOPT_CAINFO}, std::pair{"SSL_CERT_DIR", CURLOPT_CAPATH}}) {
    if (const char* const path = std::getenv(variable)) {
      curl_easy_setopt(curl, option, path);
    }
  }
}

Expected<PostAnswer> HttpPost::send(std::string_view body, std::chrono::milliseconds timeout) {
  CURL* const curl = curl_.get();
  PostAnswer answer;
  curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the size is set above
  curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body.data());
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, static_cast<long>(timeout.count()));
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &answer.body);
  const CURLcode code = cancelled_ ? CURLE_ABORTED_BY_CALLBACK : curl_easy_perform(curl);
  if (code != CURLE_OK && code != CURLE_WRITE_ERROR) {
    return errors::unavailable(describe_failure(code));
  }
  constexpr curl_off_t max_wait_seconds = 300;
  long status = 0;
  curl_off_t wait_seconds = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &wait_seconds);
  answer.status = static_cast<unsigned>(status);
  answer.retry_after =
      std::chrono::seconds(std::clamp<curl_off_t>(wait_seconds, 0, max_wait_seconds));
  return answer;
}

}  // namespace starling::http
