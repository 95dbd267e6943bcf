#include "src/server/monitoring/call_metrics.h"

#include <array>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace stele::server {
namespace {

using prometheus::MetricType;
using Fronts = std::vector<const FrontMeters*>;

// By number, as the Go library writes them.
constexpr std::array<std::string_view, kStatusCodes> kCodes = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

std::string_view TypeOf(MethodKind kind) {
  switch (kind) {
    case MethodKind::kUnary:
      return "unary";
    case MethodKind::kServerStream:
      return "server_stream";
    case MethodKind::kBidiStream:
      return "bidi_stream";
  }
  return "";
}

Families::Labels LabelsOf(const Method& method) {
  const std::size_t slash = method.path.rfind('/');
  return {{"grpc_method", method.path.substr(slash + 1)},
          {"grpc_service", method.path.substr(1, slash - 1)},
          {"grpc_type", std::string(TypeOf(method.kind))}};
}

std::uint64_t Sum(const Fronts& fronts,
                  const std::function<std::uint64_t(const FrontMeters&)>& value) {
  std::uint64_t sum = 0;
  for (const FrontMeters* front : fronts) sum += value(*front);
  return sum;
}

void AddCounts(const MethodRows& methods, const Fronts& fronts, const char* name, const char* help,
               Counter MethodMeter::*counter, Families* families) {
  families->Begin(MetricType::Counter, name, help);
  for (const Method* method : methods.Rows()) {
    const std::uint64_t count = Sum(fronts, [&](const FrontMeters& front) {
      return (front.methods[method->number].*counter).value();
    });
    families->Sample(static_cast<double>(count), LabelsOf(*method));
  }
}

void AddHandled(const MethodRows& methods, const Fronts& fronts, Families* families) {
  families->Begin(MetricType::Counter, "grpc_server_handled_total", "RPCs completed.");
  for (const Method* method : methods.Rows()) {
    for (std::size_t code = 0; code < kStatusCodes; ++code) {
      const std::uint64_t count = Sum(fronts, [&](const FrontMeters& front) {
        return front.methods[method->number].handled[code].value();
      });
      Families::Labels labels = LabelsOf(*method);
      labels.insert(labels.begin(), {"grpc_code", std::string(kCodes[code])});
      families->Sample(static_cast<double>(count), std::move(labels));
    }
  }
}

// As with etcd, a method has times only once it was called.
void AddTimes(const MethodRows& methods, const Fronts& fronts, Families* families) {
  families->Begin(MetricType::Histogram, "grpc_server_handling_seconds",
                  "Time from the request headers to the end of the response.");
  for (const Method* method : methods.Rows()) {
    HistogramReading sum;
    for (const FrontMeters* front : fronts) sum.Add(front->methods[method->number].seconds.Read());
    std::uint64_t calls = 0;
    for (const std::uint64_t count : sum.counts) calls += count;
    if (calls > 0) families->Sample(sum, LabelsOf(*method));
  }
}

void AddVersions(const Fronts& fronts, Families* families) {
  std::map<std::string, ClientVersions::Reading> readings;
  for (const FrontMeters* front : fronts) {
    for (ClientVersions::Reading& reading : front->versions.Read()) {
      ClientVersions::Reading& sum = readings[reading.version];
      sum.unary += reading.unary;
      sum.stream += reading.stream;
    }
  }
  families->Begin(MetricType::Counter, "etcd_server_client_requests_total",
                  "RPCs by the API version that the client reports.");
  for (const auto& [version, sum] : readings) {
    const auto add = [families, label = version](const char* type, std::uint64_t count) {
      if (count == 0) return;
      families->Sample(static_cast<double>(count), {{"client_api_version", label}, {"type", type}});
    };
    add("stream", sum.stream);
    add("unary", sum.unary);
  }
}

}  // namespace

void AddCallMetrics(const MethodRows& methods, const Fronts& fronts, bool extensive,
                    Families* families) {
  families->Counter(
      "etcd_network_client_grpc_received_bytes_total", "Bytes of messages from clients.",
      Sum(fronts, [](const FrontMeters& each) { return each.received_bytes.value(); }));
  families->Counter("etcd_network_client_grpc_sent_bytes_total", "Bytes of messages to clients.",
                    Sum(fronts, [](const FrontMeters& each) { return each.sent_bytes.value(); }));
  AddVersions(fronts, families);
  AddHandled(methods, fronts, families);
  if (extensive) AddTimes(methods, fronts, families);
  AddCounts(methods, fronts, "grpc_server_msg_received_total", "Messages from clients.",
            &MethodMeter::received, families);
  AddCounts(methods, fronts, "grpc_server_msg_sent_total", "Messages to clients.",
            &MethodMeter::sent, families);
  AddCounts(methods, fronts, "grpc_server_started_total", "RPCs started.", &MethodMeter::started,
            families);
}

}  // namespace stele::server
