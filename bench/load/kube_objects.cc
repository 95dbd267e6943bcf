#include "bench/load/kube_objects.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>

#include "fmt/format.h"

namespace stele::load {
namespace {

constexpr std::size_t kNamespaces = 50;
// A value is a series of fields whose names repeat in every object and whose contents are random
// hexadecimal digits. About half of the bytes are random.
constexpr char kDigitPlaceholder = '#';

std::string ValueTemplate(std::size_t size) {
  std::string text;
  for (int field = 0; text.size() < size; ++field) {
    text += fmt::format(R"("f:item{:03}":{{"{}"}},)", field, std::string(16, kDigitPlaceholder));
  }
  text.resize(size);
  return text;
}

}  // namespace

KubeObjects::KubeObjects(std::size_t count, std::size_t value_size, std::uint64_t seed)
    : value_size_(value_size), random_(seed), value_template_(ValueTemplate(value_size)) {
  for (std::size_t i = 0; i < count; ++i) {
    objects_.push_back({.key = fmt::format("{}{:02}/pod-{:07}", kOwnPrefix, i % kNamespaces, i)});
  }
  std::ranges::sort(objects_, {}, &Object::key);
}

etcdserverpb::RangeRequest KubeObjects::RangeOf(std::string_view prefix) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(prefix));
  request.set_range_end(request.key());
  ++request.mutable_range_end()->back();
  return request;
}

std::vector<std::size_t> KubeObjects::RandomOrder() {
  std::vector<std::size_t> order(size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  for (std::size_t left = order.size(); left > 1; --left) {
    std::swap(order[left - 1], order[random_.Below(left)]);
  }
  return order;
}

std::vector<std::size_t> KubeObjects::OnePerPage(std::size_t page_size) {
  std::vector<std::size_t> chosen;
  for (std::size_t first = 0; first < size(); first += page_size) {
    chosen.push_back(first + random_.Below(std::min(page_size, size() - first)));
  }
  return chosen;
}

etcdserverpb::TxnRequest KubeObjects::Rewrite(std::span<const std::size_t> objects) {
  etcdserverpb::TxnRequest txn;
  for (const std::size_t object : objects) {
    etcdserverpb::PutRequest* put = txn.add_success()->mutable_request_put();
    put->set_key(key(object));
    put->set_value(NewValue());
    objects_[object].value_hash = std::hash<std::string>()(put->value());
  }
  return txn;
}

absl::Status KubeObjects::Check(std::size_t object, const mvccpb::KeyValue& found) const {
  const Object& expected = objects_[object];
  std::string wrong;
  if (found.key() != expected.key) {
    wrong = "the key " + found.key();
  } else if (found.value().size() != value_size_) {
    wrong = fmt::format("{} bytes instead of {}", found.value().size(), value_size_);
  } else if (expected.revision != 0 && found.mod_revision() != expected.revision) {
    wrong = fmt::format("revision {} instead of {}", found.mod_revision(), expected.revision);
  } else if (expected.value_hash.has_value() &&
             std::hash<std::string>()(found.value()) != *expected.value_hash) {
    wrong = "another value than was written";
  } else {
    return absl::OkStatus();
  }
  return absl::DataLossError(fmt::format("for {}, the server returned {}", expected.key, wrong));
}

std::string KubeObjects::NewValue() {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string value = value_template_;
  for (char& each : value) {
    if (each == kDigitPlaceholder) each = kDigits[random_.Next() >> 60];
  }
  return value;
}

}  // namespace stele::load
