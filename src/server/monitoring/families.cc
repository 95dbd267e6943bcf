#include "src/server/monitoring/families.h"

#include <limits>

#include "prometheus/text_serializer.h"

namespace stele::server {

using prometheus::ClientMetric;
using prometheus::MetricType;

void Families::Begin(MetricType type, std::string name, std::string help) {
  families_.push_back({std::move(name), std::move(help), type, {}});
}

void Families::Sample(double value, Labels labels) {
  prometheus::MetricFamily& family = families_.back();
  ClientMetric metric;
  metric.label = std::move(labels);
  if (family.type == MetricType::Gauge) {
    metric.gauge.value = value;
  } else {
    metric.counter.value = value;
  }
  family.metric.push_back(std::move(metric));
}

void Families::Sample(const HistogramReading& reading, Labels labels) {
  ClientMetric metric;
  metric.label = std::move(labels);
  std::uint64_t so_far = 0;
  for (std::size_t i = 0; i < reading.counts.size(); ++i) {
    so_far += reading.counts[i];
    const bool last = i == reading.bounds.size();
    metric.histogram.bucket.push_back(
        {so_far, last ? std::numeric_limits<double>::infinity() : reading.bounds[i]});
  }
  metric.histogram.sample_count = so_far;
  metric.histogram.sample_sum = reading.sum;
  families_.back().metric.push_back(std::move(metric));
}

std::string Families::Text() const { return prometheus::TextSerializer().Serialize(families_); }

}  // namespace stele::server
