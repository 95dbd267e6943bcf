// What stands behind a connection in the targets of the front: methods that answer at once, on the
// loop's thread, and write down what they were asked. No thread, no socket.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "src/server/front/event_loop.h"
#include "src/server/front/front_loop_state.h"
#include "src/server/front/http_routes.h"
#include "src/server/front/options.h"
#include "src/server/rpc/call.h"

namespace stele::fuzz {

// /w/Unary and /w/Stream answer with what they got; /w/Many with up to seven messages and an
// error; /w/Silent never answers.
class WireService final : public server::MethodTable, public server::HttpRoutes {
 public:
  WireService();

  const server::Method* Find(std::string_view path) const override;
  bool HasService(std::string_view service) const override { return service == "w"; }
  void Handle(const server::HttpRequest& request, server::HttpRespond respond) override;

  // One line a request, message or end; what a call has said about its time is left out.
  std::string heard;
  int streams_alive = 0;
  // Somebody wants an answer within a time: what becomes of that depends on the clock.
  bool has_deadline = false;

 private:
  class Echo;
  void Add(const std::string& path, server::MethodKind kind,
           void (*answer)(server::Call&, std::string_view));

  std::map<std::string, server::Method, std::less<>> methods_;
};

// A loop that nobody runs but the target itself, and what connections share.
class WireWorld {
 public:
  WireWorld();

  // One that has heard nothing. Many runs have the same, as to make one costs more than most inputs
  // do; so connections must leave it as they found it.
  static std::shared_ptr<WireWorld> Get();

  // Runs what was posted, until nothing is left.
  void RunTasks();

  WireService service;
  server::FrontOptions options;
  server::EventLoop loop;
  server::FrontLoopState state;
};

}  // namespace stele::fuzz
