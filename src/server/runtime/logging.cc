#include "src/server/runtime/logging.h"

#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <memory>
#include <string_view>

#include "absl/time/time.h"
#include "google/protobuf/stubs/logging.h"
#include "spdlog/async.h"
#include "spdlog/pattern_formatter.h"
#include "spdlog/sinks/stdout_sinks.h"
#include "spdlog/spdlog.h"
#include "src/server/runtime/log_file.h"

namespace stele::server {
namespace {

constexpr std::size_t kQueuedLines = 1024;  // all of them allocated at the start, 408 bytes each

spdlog::level::level_enum ToLevel(const std::string& level) {
  if (level == "debug") return spdlog::level::debug;
  if (level == "warn") return spdlog::level::warn;
  if (level == "error") return spdlog::level::err;
  if (level == "panic" || level == "fatal") return spdlog::level::critical;
  return spdlog::level::info;
}

constexpr std::string_view kServingMessage = "grpc service status changed";

// Adds the fields that launchers of etcd look for.
class LauncherFieldsFlag final : public spdlog::custom_flag_formatter {
 public:
  explicit LauncherFieldsFlag(bool plain) : plain_(plain) {}

  void format(const spdlog::details::log_msg& message, const std::tm& /*time*/,
              spdlog::memory_buf_t& out) override {
    const std::string_view text(message.payload.data(), message.payload.size());
    std::string fields;
    if (text == kServingMessage) fields = R"("service":"","status":"SERVING")";
    if (text.starts_with(kClusterIdMismatch)) {
      fields = fmt::format(R"("error":"{}")", kClusterIdMismatch);
    }
    if (fields.empty()) return;
    fields = plain_ ? " {" + fields + "}" : "," + fields;
    out.append(fields.data(), fields.data() + fields.size());
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<LauncherFieldsFlag>(plain_);
  }

 private:
  bool plain_;
};

// Escapes what would break out of a JSON string.
class JsonMessageFlag final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm&,
              spdlog::memory_buf_t& out) override {
    for (const char c : message.payload) {
      if (c == '"' || c == '\\') {
        out.push_back('\\');
        out.push_back(c);
      } else if (static_cast<unsigned char>(c) < 0x20) {
        fmt::format_to(std::back_inserter(out), "\\u{:04x}", static_cast<unsigned>(c));
      } else {
        out.push_back(c);
      }
    }
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<JsonMessageFlag>();
  }
};

// Writes the fields "level" and "ts" as etcd does.
class EtcdFieldsFlag final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm& /*time*/,
              spdlog::memory_buf_t& out) override {
    spdlog::string_view_t level = spdlog::level::to_string_view(message.level);
    if (message.level == spdlog::level::warn) level = "warn";
    if (message.level == spdlog::level::critical) level = "fatal";
    const absl::Time time = absl::FromChrono(message.time);
    const char* const layout =
        zone_.At(time).offset == 0 ? "%Y-%m-%dT%H:%M:%E6SZ" : "%Y-%m-%dT%H:%M:%E6S%z";
    fmt::format_to(std::back_inserter(out), R"("level":"{}","ts":"{}")", level,
                   absl::FormatTime(layout, time, zone_));
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<EtcdFieldsFlag>();
  }

 private:
  absl::TimeZone zone_ = absl::LocalTimeZone();
};

std::unique_ptr<spdlog::formatter> MakeFormatter(bool plain, bool as_etcd) {
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<LauncherFieldsFlag>('~', plain);
  if (plain) {
    formatter->set_pattern("%H:%M:%S.%e %^%-5l%$ %v%~");
  } else if (as_etcd) {
    formatter->add_flag<EtcdFieldsFlag>('&').add_flag<JsonMessageFlag>('*').set_pattern(
        R"({%&,"msg":"%*"%~})");
  } else {
    formatter->add_flag<JsonMessageFlag>('*').set_pattern(
        R"({"level":"%l","ts":"%Y-%m-%dT%H:%M:%S.%e%z","msg":"%*"%~})");
  }
  return formatter;
}

bool IsStandardError(const std::string& output) {
  return output == "default" || output == "stderr" || output == "systemd/journal";
}

// The files among the outputs, for ReopenLogs. Written once, before other threads log.
std::vector<std::shared_ptr<LogFile>>& Files() {
  static std::vector<std::shared_ptr<LogFile>> files;
  return files;
}

absl::StatusOr<spdlog::sink_ptr> MakeSink(const LogOptions& options, const std::string& output) {
  if (IsStandardError(output)) return std::make_shared<spdlog::sinks::stderr_sink_mt>();
  if (output == "stdout") return std::make_shared<spdlog::sinks::stdout_sink_mt>();
  if (std::error_code ignored; options.rotation) {  // as in etcd
    std::filesystem::create_directories(std::filesystem::path(output).parent_path(), ignored);
  }
  absl::StatusOr<std::shared_ptr<LogFile>> file = LogFile::Open(output);
  if (!file.ok()) return file.status();
  if (options.rotation) (*file)->EnableRotation(*options.rotation);
  Files().push_back(*file);
  return *std::move(file);
}

bool IsPlain(const LogOptions& options, const std::string& output) {
  if (options.format_given) return options.format == "console";
  const int fd = output == "stdout" ? STDOUT_FILENO : STDERR_FILENO;
  return (IsStandardError(output) || output == "stdout") && isatty(fd) != 0;
}

// protobuf would write a line to standard error for every message that is none, so whoever sends
// such messages could make others wait for it. Whoever parses says what is wrong.
void TakeFromProtobuf(google::protobuf::LogLevel level, const char* /*file*/, int /*line*/,
                      const std::string& message) {
  if (level != google::protobuf::LOGLEVEL_FATAL) return;
  std::fprintf(stderr, "protobuf: %s\n", message.c_str());  // no queue would be read any more
}

}  // namespace

absl::Status StartLogging(const LogOptions& options) {
  std::vector<spdlog::sink_ptr> sinks;
  for (const std::string& output : options.outputs) {
    absl::StatusOr<spdlog::sink_ptr> sink = MakeSink(options, output);
    if (!sink.ok()) return sink.status();
    (*sink)->set_formatter(MakeFormatter(IsPlain(options, output), options.as_etcd));
    sinks.push_back(*std::move(sink));
  }
  spdlog::init_thread_pool(kQueuedLines, 1);
  auto logger = std::make_shared<spdlog::async_logger>(
      "stele", sinks.begin(), sinks.end(), spdlog::thread_pool(),
      spdlog::async_overflow_policy::overrun_oldest);
  logger->set_level(ToLevel(options.level));
  logger->flush_on(spdlog::level::info);
  spdlog::set_default_logger(std::move(logger));
  google::protobuf::SetLogHandler(TakeFromProtobuf);
  if (options.rotation && Files().empty()) {
    spdlog::warn("--enable-log-rotation has no effect: --log-outputs names no file");
  }
  return absl::OkStatus();
}

void ReopenLogs() {
  for (const std::shared_ptr<LogFile>& file : Files()) {
    const absl::Status status = file->Reopen();
    if (!status.ok())
      spdlog::error("cannot reopen the server log; still writing to the old file: {}",
                    std::string(status.message()));
  }
  spdlog::info("reopened the log files");
}

void LogServingStatus() { spdlog::info("{}", kServingMessage); }

void StopLogging() {
  // Other threads may be about to use the logger, so it must stay; what it says is dropped. The
  // thread pool writes what is queued before it goes.
  static std::shared_ptr<spdlog::logger> kept;
  kept = spdlog::default_logger();
  kept->set_level(spdlog::level::off);
  spdlog::details::registry::instance().set_tp(nullptr);
}

}  // namespace stele::server
