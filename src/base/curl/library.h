// libcurl, loaded when it is first needed. Linking it would load 25 more libraries into every
// `steled` and `stele`. The static programs contain it.
#pragma once

#include <curl/curl.h>

#include "absl/status/statusor.h"

namespace stele::curl {

struct CurlLibrary {
  decltype(&curl_easy_init) init;
  decltype(&curl_easy_cleanup) cleanup;
  decltype(&curl_easy_reset) reset;
  decltype(&curl_easy_setopt) set;
  decltype(&curl_easy_perform) perform;
  decltype(&curl_easy_getinfo) get_info;
  decltype(&curl_easy_strerror) error_text;
  decltype(&curl_slist_append) append;
  decltype(&curl_slist_free_all) free_list;
};

// Thread-safe.
const absl::StatusOr<CurlLibrary>& LoadCurl();

}  // namespace stele::curl
