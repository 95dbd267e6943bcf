// The agent's routes for pushed images. Each needs the secret of an image ticket.
//
//   POST /v1/images/missing     has {"PART": SIZE} by digest, and returns those that the host lacks
//   POST /v1/images/blob        has a gzip piece of ?digest= at ?offset=; &last ends it
//   GET  /v1/images/blob        returns ?digest= in gzip's format
//   GET  /v1/images/provide     runs ImageHolder::Provide for ?id=, &from= and &load, and returns
//                               frames (model/exec.h)
//   POST /v1/images/covered     has the fingerprints of the files that ?volume= covers in the image
//                               of &job=, and returns a VolumeDifference
#pragma once

#include <atomic>
#include <string>

#include "src/base/http/server.h"
#include "src/fleet/engine/volume_disk.h"
#include "src/fleet/images/image_holder.h"

namespace stele::fleet {

class ImageApi {
 public:
  // The arguments must outlive it.
  ImageApi(client::Client& client, ImageHolder& holder, const VolumeDisk& volumes)
      : client_(client), holder_(holder), volumes_(volumes) {}

  static bool IsFor(const httplib::Request& request);
  // As in http::Handlers. A body is read only after the ticket has been checked.
  bool OnHead(const std::string& secret, const httplib::Request& request,
              httplib::Response& response);
  void OnBody(const std::string& secret, const httplib::Request& request, const std::string& body,
              httplib::Response& response) const;

 private:
  void ServeMissing(const std::string& body, httplib::Response& response) const;
  void ServeCovered(const httplib::Request& request, const std::string& body,
                    httplib::Response& response) const;
  void ServeBlob(const std::string& digest, httplib::Response& response);
  void ServeProvide(const httplib::Request& request, httplib::Response& response);

  client::Client& client_;
  ImageHolder& holder_;
  const VolumeDisk& volumes_;
  std::atomic<int> streams_ = 0;
};

}  // namespace stele::fleet
