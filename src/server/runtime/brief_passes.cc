#include "src/server/runtime/brief_passes.h"

#include <algorithm>
#include <utility>

#include "src/server/runtime/thread_runner.h"

namespace stele::server {
namespace {

thread_local BriefPasses* innermost_brief_passes = nullptr;

}  // namespace

BriefPasses::BriefPasses(BriefWork accepted)
    : accepted_(accepted), outer_(std::exchange(innermost_brief_passes, this)) {}

BriefPasses::~BriefPasses() {
  innermost_brief_passes = outer_;
  for (ThreadRunner* runner : runners_) runner->RunBriefly();
}

bool BriefPasses::Defer(ThreadRunner* runner, BriefWork work) {
  BriefPasses* const scope = innermost_brief_passes;
  if (scope == nullptr || work == BriefWork::kNone || work != scope->accepted_) return false;
  if (!std::ranges::contains(scope->runners_, runner)) {
    scope->runners_.push_back(runner);
  }
  return true;
}

}  // namespace stele::server
