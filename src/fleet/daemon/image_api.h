// The agent's routes for pushed images. Each needs the secret of an image ticket.
//
//   POST /v1/images/missing     has {"PART": SIZE} by digest, and returns those that the host lacks
//   POST /v1/images/blob        has a piece of ?digest= in gzip's format, at ?offset=; &last ends
//   it GET  /v1/images/blob        returns ?digest= in gzip's format GET  /v1/images/provide runs
//   ImageHolder::Provide for ?id=, &from= and &load, and returns
//                               frames (model/exec.h)
#pragma once

#include <atomic>
#include <string>

#include "src/fleet/images/image_holder.h"
#include "src/http/server.h"

namespace stele::fleet {

class ImageApi {
 public:
  // The arguments must outlive it.
  ImageApi(client::Client& client, ImageHolder& holder) : client_(client), holder_(holder) {}

  static bool IsFor(const httplib::Request& request);
  // As in http::Handlers. A body is read only after the ticket has been checked.
  bool OnHead(const std::string& secret, const httplib::Request& request,
              httplib::Response& response);
  void OnBody(const std::string& secret, const httplib::Request& request, const std::string& body,
              httplib::Response& response) const;

 private:
  void ServeMissing(const std::string& body, httplib::Response& response) const;
  void ServeBlob(const std::string& digest, httplib::Response& response);
  void ServeProvide(const httplib::Request& request, httplib::Response& response);

  client::Client& client_;
  ImageHolder& holder_;
  std::atomic<int> streams_ = 0;
};

}  // namespace stele::fleet
