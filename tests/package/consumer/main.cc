// consumer ENDPOINT: a put, a watch and a get, whose results it prints.
#ifdef OLD_NAMES
#include "src/client/client.h"
#include "src/client/watcher.h"
#else
#include <stele/client.h>
#include <stele/client_options.h>
#include <stele/election.h>
#include <stele/keep_alive.h>
#include <stele/local_copy.h>
#include <stele/lock.h>
#include <stele/requests.h>
#include <stele/session.h>
#include <stele/txn_builder.h>
#include <stele/watcher.h>
#endif

#include <google/protobuf/descriptor.h>

#include <iostream>

#if defined(STELE_VERSION) || defined(_GLIBCXX_ASSERTIONS)
#error "Stele's own compiler flags have reached another project"
#endif

namespace {

absl::Status Run(const char* endpoint) {
  // A program that serves gRPC has its own copy, and protobuf aborts if there are two.
  if (google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(
          "grpc.reflection.v1alpha.ServerReflection") != nullptr) {
    return absl::InternalError("the library has brought gRPC's reflection service with it");
  }
  stele::client::ClientOptions options;
  options.endpoints = {endpoint};
  const auto client = stele::client::Client::Create(options);
  if (!client.ok()) return client.status();
  const auto put = (*client)->Put("greeting", "hello");
  if (!put.ok()) return put.status();

  etcdserverpb::WatchCreateRequest request;
  request.set_key("greeting");
  request.set_start_revision(put->header().revision());
  stele::client::Watcher watcher(**client, request);
  const auto response = watcher.Next(absl::Now() + absl::Minutes(1));
  if (!response.ok()) return response.status();
  for (const auto& event : response->events()) std::cout << "watch " << event.kv().value() << "\n";

  const auto got = (*client)->Get("greeting");
  if (!got.ok()) return got.status();
  std::cout << "get " << got->value() << "\n";
  return absl::OkStatus();
}

}  // namespace

int main(int argc, char** argv) {
  const absl::Status status = argc == 2 ? Run(argv[1]) : absl::InvalidArgumentError("no endpoint");
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
