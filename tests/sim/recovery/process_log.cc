#include "tests/sim/recovery/process_log.h"

#include <memory>
#include <utility>

#include "spdlog/details/null_mutex.h"
#include "spdlog/sinks/base_sink.h"
#include "spdlog/spdlog.h"

namespace stele::sim {
namespace {

thread_local const LogReader* current_reader = nullptr;

class ReaderSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 protected:
  void sink_it_(const spdlog::details::log_msg& message) override {
    if (current_reader == nullptr) return;
    (*current_reader)({message.payload.data(), message.payload.size()});
  }
  void flush_() override {}
};

}  // namespace

void CaptureLogs(bool verbose) {
  spdlog::set_default_logger(std::make_shared<spdlog::logger>("", std::make_shared<ReaderSink>()));
  spdlog::set_level(verbose ? spdlog::level::info : spdlog::level::warn);
}

LogScope::LogScope(const LogReader* reader) : outer_(std::exchange(current_reader, reader)) {}

LogScope::~LogScope() { current_reader = outer_; }

}  // namespace stele::sim
