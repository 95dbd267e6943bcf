#include "src/base/curl/library.h"

#include <dlfcn.h>

// Null, unless the program was linked with the library.
#pragma weak curl_global_init
#pragma weak curl_easy_init
#pragma weak curl_easy_cleanup
#pragma weak curl_easy_reset
#pragma weak curl_easy_setopt
#pragma weak curl_easy_perform
#pragma weak curl_easy_getinfo
#pragma weak curl_easy_strerror
#pragma weak curl_slist_append
#pragma weak curl_slist_free_all

namespace stele::curl {
namespace {

absl::StatusOr<CurlLibrary> FindCurl() {
  auto* global_init = &curl_global_init;
  void* const shared = global_init == nullptr ? dlopen("libcurl.so.4", RTLD_NOW) : nullptr;
  bool is_complete = true;
  const auto find = [shared, &is_complete](auto* linked, const char* name) {
    if (shared != nullptr) linked = reinterpret_cast<decltype(linked)>(dlsym(shared, name));
    is_complete &= linked != nullptr;
    return linked;
  };
  global_init = find(global_init, "curl_global_init");
  const CurlLibrary curl = {find(&curl_easy_init, "curl_easy_init"),
                            find(&curl_easy_cleanup, "curl_easy_cleanup"),
                            find(&curl_easy_reset, "curl_easy_reset"),
                            find(&curl_easy_setopt, "curl_easy_setopt"),
                            find(&curl_easy_perform, "curl_easy_perform"),
                            find(&curl_easy_getinfo, "curl_easy_getinfo"),
                            find(&curl_easy_strerror, "curl_easy_strerror"),
                            find(&curl_slist_append, "curl_slist_append"),
                            find(&curl_slist_free_all, "curl_slist_free_all")};
  if (is_complete && global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK) return curl;
  return absl::FailedPreconditionError(
      "libcurl.so.4 cannot be loaded; install libcurl4 and restart");
}

}  // namespace

const absl::StatusOr<CurlLibrary>& LoadCurl() {
  static const auto* const curl = new absl::StatusOr<CurlLibrary>(FindCurl());
  return *curl;
}

}  // namespace stele::curl
