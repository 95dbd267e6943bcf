#include "src/server/flags/adjusted_values.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "fmt/format.h"
#include "src/server/flags/command_line.h"
#include "src/server/flags/go_value.h"
#include "src/server/runtime/log_rotation.h"

namespace stele::server {
namespace {

class ValueAdjuster {
 public:
  ValueAdjuster(Options* options, std::vector<std::string>* warnings)
      : options_(*options), warnings_(*warnings) {}

  void UseDefaultsForUnsetValues() {
    DefaultIfUnset(&Options::max_concurrent_streams);
    DefaultIfUnset(&Options::max_request_bytes);
    DefaultIfUnset(&Options::max_txn_ops);
    DefaultIfUnset(&Options::auth_token);
    DefaultIfUnset(&Options::auth_token_ttl_s);
    DefaultIfUnset(&Options::bcrypt_cost);
    DefaultIfUnset(&Options::self_signed_cert_validity_years);
    DefaultIfUnset(&Options::auto_compaction_mode);
    DefaultIfUnset(&Options::auto_compaction_retention);
    DefaultIfUnset(&Options::watch_progress_interval);
    DefaultIfUnset(&Options::log_level);
    DefaultIfUnset(&Options::log_format);
    DefaultIfUnset(&Options::log_outputs);
    DefaultIfUnset(&Options::log_rotation_config_json);
    DefaultIfUnset(&Options::metrics);
  }

  void AdjustWords() {
    absl::AsciiStrToLower(&options_.log_level);
    if (options_.log_level == "warning") options_.log_level = "warn";
    if (options_.log_level == "dpanic") options_.log_level = "panic";
    if (options_.metrics != "basic" && options_.metrics != "extensive") {
      Warn("metrics",
           fmt::format("'{}' is neither basic nor extensive; using basic", options_.metrics));
      options_.metrics = "basic";
    }
  }

  void AdjustNumbers() {
    constexpr std::uint64_t kBcryptCostMin = 4;
    constexpr std::uint64_t kBcryptCostMax = 31;
    if (options_.bcrypt_cost < kBcryptCostMin || options_.bcrypt_cost > kBcryptCostMax) {
      Warn("bcrypt-cost", fmt::format("{} is not between {} and {}; using {}", options_.bcrypt_cost,
                                      kBcryptCostMin, kBcryptCostMax, defaults_.bcrypt_cost));
      options_.bcrypt_cost = defaults_.bcrypt_cost;
    }
    Clamp("max-request-bytes", &options_.max_request_bytes, 1024, std::uint64_t{1} << 30U);
    Clamp("auth-token-ttl", &options_.auth_token_ttl_s, 1, 1'000'000'000);
    Clamp("self-signed-cert-validity", &options_.self_signed_cert_validity_years, 1, 1'000);
    if (options_.max_learners < 0) {
      Warn("max-learners", "is negative; using 0");
      options_.max_learners = 0;
    }
  }

  void AdjustDurations() {
    if (options_.watch_progress_interval < absl::ZeroDuration()) {
      Warn("watch-progress-notify-interval", "is negative; using the default");
      options_.watch_progress_interval = defaults_.watch_progress_interval;
    }
    RaiseTo("watch-progress-notify-interval", &options_.watch_progress_interval,
            absl::Milliseconds(100));
    RaiseTo("grpc-keepalive-min-time", &options_.grpc_keepalive_min_time, absl::ZeroDuration());
    RaiseTo("grpc-keepalive-interval", &options_.grpc_keepalive_interval, absl::ZeroDuration());
    RaiseTo("grpc-keepalive-timeout", &options_.grpc_keepalive_timeout, absl::ZeroDuration());
  }

  // In mode revision, etcd keeps as many revisions as a duration has nanoseconds.
  void AdjustRetention() {
    if (options_.auto_compaction_mode != "revision") return;
    std::string& retention = options_.auto_compaction_retention;
    const absl::StatusOr<absl::Duration> duration = ParseGoDuration(retention);
    if (retention == "0" || !duration.ok() || *duration < absl::ZeroDuration()) return;
    const std::string revisions = std::to_string(absl::ToInt64Nanoseconds(*duration));
    Warn("auto-compaction-retention",
         fmt::format("in mode revision, {} means {} revisions; for a duration, set "
                     "--auto-compaction-mode=periodic",
                     retention, revisions));
    retention = revisions;
  }

  // Earlier releases started with any value.
  void AdjustLogRotation() {
    const absl::Status status = ParseLogRotation(options_.log_rotation_config_json).status();
    if (status.ok()) return;
    Warn("log-rotation-config-json", std::string(status.message()) + "; using the default");
    options_.log_rotation_config_json = defaults_.log_rotation_config_json;
  }

 private:
  template <typename Value>
  void DefaultIfUnset(Value Options::*field) {
    if (options_.*field == Value()) options_.*field = defaults_.*field;
  }

  void Warn(std::string_view flag, const std::string& text) {
    warnings_.push_back(fmt::format("{}: {}", options_.Origin(flag), text));
  }

  void Clamp(std::string_view flag, std::uint64_t* value, std::uint64_t min, std::uint64_t max) {
    const std::uint64_t used = std::clamp(*value, min, max);
    if (used == *value) return;
    Warn(flag, fmt::format("{} is not between {} and {}; using {}", *value, min, max, used));
    *value = used;
  }

  void RaiseTo(std::string_view flag, absl::Duration* value, absl::Duration min) {
    if (*value >= min) return;
    Warn(flag, fmt::format("{0} is less than {1}; using {1}", absl::FormatDuration(*value),
                           absl::FormatDuration(min)));
    *value = min;
  }

  const Options defaults_ = StandardOptions();
  Options& options_;
  std::vector<std::string>& warnings_;
};

}  // namespace

void AdjustValues(Options* options, std::vector<std::string>* warnings) {
  ValueAdjuster adjuster(options, warnings);
  adjuster.UseDefaultsForUnsetValues();
  adjuster.AdjustWords();
  adjuster.AdjustNumbers();
  adjuster.AdjustDurations();
  adjuster.AdjustRetention();
  adjuster.AdjustLogRotation();
}

}  // namespace stele::server
