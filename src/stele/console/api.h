// The calls that the page can make.
#pragma once

#include <memory>
#include <string>

#include "src/command/session.h"
#include "src/stele/console/added_calls.h"
#include "src/stele/console/cluster_calls.h"
#include "src/stele/console/plans.h"
#include "src/stele/console/wire.h"

namespace stele::console {

// Thread-safe.
class Api {
 public:
  // The session must outlive it.
  Api(const cli::Session& session, const client::Caller& caller, bool allows_writes,
      std::shared_ptr<const values::Schema> schema, AddedCalls added);

  // The messages of errors are meant for the user.
  Answer Call(const std::string& name, const Json& request);

 private:
  Answer Route(const std::string& name, Fields& fields);

  const cli::Session& session_;
  const client::Caller caller_;
  const bool allows_writes_;
  const std::shared_ptr<const values::Schema> schema_;
  Members members_;
  Plans plans_;
  const AddedCalls added_;
};

}  // namespace stele::console
