// The families of one scrape, in the order in which they are added, as Prometheus' text.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "prometheus/metric_family.h"
#include "src/server/metrics/meter.h"

namespace stele::server {

class Families {
 public:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  // Begins a family; samples follow. etcd's names keep etcd's types, even where a gauge only grows.
  void Begin(prometheus::MetricType type, std::string name, std::string help);
  // Samples of the family that was begun last.
  void Sample(double value, Labels labels = {});
  void Sample(const HistogramReading& reading, Labels labels = {});

  template <class Number>
  void Gauge(std::string name, std::string help, Number value, Labels labels = {}) {
    Begin(prometheus::MetricType::Gauge, std::move(name), std::move(help));
    Sample(static_cast<double>(value), std::move(labels));
  }
  template <class Number>
  void Counter(std::string name, std::string help, Number value) {
    Begin(prometheus::MetricType::Counter, std::move(name), std::move(help));
    Sample(static_cast<double>(value));
  }
  void Histogram(std::string name, std::string help, const HistogramReading& reading) {
    Begin(prometheus::MetricType::Histogram, std::move(name), std::move(help));
    Sample(reading);
  }

  std::string Text() const;

 private:
  std::vector<prometheus::MetricFamily> families_;
};

}  // namespace stele::server
