// The agent's side of `stele fleet exec` (model/exec.h). Thread-safe.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "src/base/http/server.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/engine/exec_session.h"

namespace stele::fleet {

// A line of plain text.
void Answer(httplib::Response& response, int code, const std::string& text);

class ExecApi {
 public:
  // The arguments must outlive it.
  ExecApi(client::Client& client, const DockerEngine& docker) : client_(client), docker_(docker) {}

  // `secret` is that of the ticket.
  void Start(const std::string& secret, const std::string& body, httplib::Response& response);
  void TakeInput(const std::string& secret, const httplib::Request& request,
                 const std::string& body, httplib::Response& response);

 private:
  absl::Status SpendTicket(const std::string& key, const std::string& body);

  client::Client& client_;
  const DockerEngine& docker_;
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<ExecSession>> sessions_;  // by the hash of the secret
};

}  // namespace stele::fleet
