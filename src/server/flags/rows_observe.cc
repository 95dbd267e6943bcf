// The rows of what a member tells about itself, and of what etcd no longer has.
#include "src/server/flags/flag_table.h"

namespace stele::server {
namespace {

constexpr std::string_view kNoTracing = "tracing is not implemented";
constexpr std::string_view kNoProxy = "there is no proxy";
constexpr std::string_view kGone = "etcd ignores it too";

}  // namespace

FlagGroup LoggingFlags() {
  return {
      "Logging",
      {
          Works("log-level", FlagKind::kText, "info", &Options::log_level,
                "debug, info, warn, error, panic or fatal."),
          Works("log-outputs", FlagKind::kTexts, "default", &Options::log_outputs,
                "Log destinations: default or stderr, stdout, or file paths. SIGHUP reopens files.")
              .Former("log-output"),
          Works("log-format", FlagKind::kText, "json", &Options::log_format,
                "json or console (plain text). On a terminal, stderr is plain text unless json is "
                "set explicitly."),
          Works("debug", FlagKind::kBool, "false", &Options::debug,
                "The same as --log-level=debug."),
          Works("stele-audit-log", FlagKind::kText, "", &Options::audit_log,
                "File for the audit log: one JSON line per request, with its user and result. "
                "Empty: none."),
          Ignored("logger", FlagKind::kText, "zap", "the log format is set with --log-format")
              .Choices("zap|capnslog|"),
          Ignored("log-package-levels", FlagKind::kText, "",
                  "--log-level applies to all components"),
          Works("enable-log-rotation", FlagKind::kBool, "false", &Options::enable_log_rotation,
                "Rotate the files of --log-outputs."),
          Works("log-rotation-config-json", FlagKind::kText,
                R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, )"
                R"("compress": false})",
                &Options::log_rotation_config_json,
                "The size of a log file in MiB, and for how many days and how many rotated files "
                "are kept (0: no limit)."),
      },
  };
}

FlagGroup MonitoringFlags() {
  return {
      "Monitoring",
      {
          Works("listen-metrics-urls", FlagKind::kUrls, "", &Options::listen_metrics_urls,
                "Additional URLs that serve /metrics, /health, /livez and /readyz, even before the "
                "member is ready."),
          Works("stele-metrics-hide-names", FlagKind::kBool, "false", &Options::metrics_hide_names,
                "Serve the metrics that name a key prefix or a user only on --listen-metrics-urls; "
                "false serves them on all ports. Unless the flag is given, no port serves them "
                "while authentication is on."),
          Works("metrics", FlagKind::kText, "basic", &Options::metrics,
                "'extensive' adds request latency histograms per method to /metrics."),
          Ignored("enable-pprof", FlagKind::kBool, "false",
                  "there are no profiles over HTTP; use perf"),
          Ignored("enable-distributed-tracing", FlagKind::kBool, "false", kNoTracing)
              .Former("experimental-enable-distributed-tracing"),
          Ignored("distributed-tracing-address", FlagKind::kText, "localhost:4317", kNoTracing)
              .Former("experimental-distributed-tracing-address"),
          Ignored("distributed-tracing-service-name", FlagKind::kText, "etcd", kNoTracing)
              .Former("experimental-distributed-tracing-service-name"),
          Ignored("distributed-tracing-instance-id", FlagKind::kText, "", kNoTracing)
              .Former("experimental-distributed-tracing-instance-id"),
          Ignored("distributed-tracing-sampling-rate", FlagKind::kInt, "0", kNoTracing)
              .Former("experimental-distributed-tracing-sampling-rate"),
      },
  };
}

FlagGroup FormerFlags() {
  return {
      "Flags of older etcd releases",
      {
          Ignored("enable-v2", FlagKind::kBool, "false", "there is no v2 API"),
          Ignored("experimental-enable-v2v3", FlagKind::kText, "", "there is no v2 API"),
          Ignored("v2-deprecation", FlagKind::kText, "write-only", "there is no v2 store")
              .Choices("not-yet|write-only|write-only-skip-check|write-only-drop-data|gone"),
          // A member that ignored this would found a cluster of its own.
          Refused("proxy", FlagKind::kText, "off", "proxy mode is not implemented")
              .Choices("off|readonly|on"),
          Ignored("proxy-failure-wait", FlagKind::kUint, "5000", kNoProxy),
          Ignored("proxy-refresh-interval", FlagKind::kUint, "30000", kNoProxy),
          Ignored("proxy-dial-timeout", FlagKind::kUint, "1000", kNoProxy),
          Ignored("proxy-write-timeout", FlagKind::kUint, "5000", kNoProxy),
          Ignored("proxy-read-timeout", FlagKind::kUint, "0", kNoProxy),
          // etcd takes any value of these, and none.
          Ignored("cluster-active-size", FlagKind::kAny, "", kGone),
          Ignored("cluster-remove-delay", FlagKind::kAny, "", kGone),
          Ignored("cluster-sync-interval", FlagKind::kAny, "", kGone),
          Ignored("config", FlagKind::kAny, "", kGone),
          Ignored("force", FlagKind::kAny, "", kGone),
          Ignored("max-result-buffer", FlagKind::kAny, "", kGone),
          Ignored("max-retry-attempts", FlagKind::kAny, "", kGone),
          Ignored("peer-heartbeat-interval", FlagKind::kAny, "", kGone),
          Ignored("peer-election-timeout", FlagKind::kAny, "", kGone),
          Ignored("retry-interval", FlagKind::kAny, "", kGone),
          Ignored("snapshot", FlagKind::kAny, "", kGone),
          Ignored("v", FlagKind::kAny, "", kGone),
          Ignored("vv", FlagKind::kAny, "", kGone),
          Ignored("test.coverprofile", FlagKind::kAny, "", kGone),
          Ignored("test.outputdir", FlagKind::kAny, "", kGone),
      },
  };
}

}  // namespace stele::server
