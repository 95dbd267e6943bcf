// A method table without a store for the gateway's tests: every method has a row, and a few do
// something.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "src/server/front/http_routes.h"
#include "src/server/rpc/call.h"

namespace stele::server {

// KV/Put answers the value as prev_kv (of "later" from another thread, of "bad" with an error).
// KV/Range answers a value of `limit` bytes. Lock/Lock never answers. Snapshot pushes 300 blobs
// of 64 KiB with at most 256 KiB waiting, and then fails. LeaseKeepAlive echoes ids until the
// client is done. Watch answers each request with its number, and is refused with the token "no".
class GatewayService final : public MethodTable, public HttpRoutes {
 public:
  GatewayService();

  const Method* Find(std::string_view path) const override;
  bool HasService(std::string_view /*service*/) const override { return true; }
  void Handle(const HttpRequest& request, HttpRespond respond) override;

  int cancelled() const { return cancelled_.load(); }
  int handlers_alive() const { return handlers_alive_.load(); }
  std::size_t queued_bytes_max() const { return queued_bytes_max_.load(); }

 private:
  class KeepAlive;
  class Watch;

  using OnRequest = void (GatewayService::*)(const std::shared_ptr<Call>&, std::string_view);
  void AddAll();
  void Set(const std::string& path, MethodKind kind, OnRequest on_request);
  void Put(const std::shared_ptr<Call>& call, std::string_view request);
  void Range(const std::shared_ptr<Call>& call, std::string_view request);
  void Lock(const std::shared_ptr<Call>& call, std::string_view request);
  void Snapshot(const std::shared_ptr<Call>& call, std::string_view request);
  void PushBlobs(const std::shared_ptr<Call>& call, int left);

  std::map<std::string, Method, std::less<>> rows_;
  std::atomic<int> cancelled_ = 0;
  std::atomic<int> handlers_alive_ = 0;
  std::atomic<std::size_t> queued_bytes_max_ = 0;
};

}  // namespace stele::server
