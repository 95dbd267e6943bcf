#include "src/server/gateway/ordered_conversion.h"

#include <utility>

#include "src/base/absl_view.h"

namespace stele::server {
namespace {

// Takes less than a millisecond to convert.
constexpr std::size_t kAtOnceBytesMax = 32 * 1024;

}  // namespace

OrderedConversion::OrderedConversion(std::shared_ptr<LoopMailbox> mailbox,
                                     const Background* background, Convert convert, Deliver deliver)
    : mailbox_(std::move(mailbox)),
      background_(background),
      convert_(std::move(convert)),
      deliver_(std::move(deliver)) {}

void OrderedConversion::Push(absl::Cord input) {
  if (cancelled_) return;
  waiting_bytes_ += input.size();
  items_.push_back({std::move(input), nullptr});
  Run();
}

void OrderedConversion::PushEnd(std::function<void()> end) {
  if (cancelled_) return;
  items_.push_back({{}, std::move(end)});
  Run();
}

void OrderedConversion::Cancel() {
  cancelled_ = true;
  items_.clear();
  waiting_bytes_ = 0;
}

void OrderedConversion::Run() {
  const auto self = shared_from_this();  // a delivery may drop the last other reference
  while (!busy_ && !cancelled_ && !items_.empty()) {
    Item item = std::move(items_.front());
    items_.pop_front();
    busy_ = true;
    const std::size_t bytes = item.input.size();
    if (item.end == nullptr && bytes > kAtOnceBytesMax) {
      (*background_)([self, input = std::move(item.input), bytes]() mutable {
        self->mailbox_->Post(
            [self, result = self->convert_(ToStd(input.Flatten())), bytes]() mutable {
              self->OnConverted(std::move(result), bytes);
              self->Run();
            });
      });
      return;
    }
    if (item.end != nullptr) {
      item.end();
      busy_ = false;
    } else {
      OnConverted(convert_(ToStd(item.input.Flatten())), bytes);
    }
  }
}

void OrderedConversion::OnConverted(absl::StatusOr<std::string> result, std::size_t input_bytes) {
  if (cancelled_) return;
  waiting_bytes_ -= input_bytes;
  deliver_(std::move(result), input_bytes);
  busy_ = false;
}

}  // namespace stele::server
