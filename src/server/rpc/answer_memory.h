// The memory of large answers and of history for watches that wait to be taken by their readers:
// who makes more of them looks here first.
//
// Thread-safe. Held by shared_ptr, because answers may outlive whoever made them.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace stele::server {

class AnswerMemory : public std::enable_shared_from_this<AnswerMemory> {
 public:
  explicit AnswerMemory(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // The same bytes, counted as long as anybody has them.
  std::shared_ptr<const std::string> Hold(std::string&& bytes) {
    const std::size_t size = bytes.size();
    return Hold(std::move(bytes), size);
  }
  // The same for anything that takes `size` bytes.
  template <class Content>
  requires(!std::is_reference_v<Content>) std::shared_ptr<const Content> Hold(Content&& content,
                                                                              std::size_t size) {
    const auto held = std::make_shared<const Held<Content>>(std::forward<Content>(content), size,
                                                            shared_from_this());
    return {held, &held->content};
  }

  std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  // More should wait.
  bool IsShort() const { return bytes() >= bytes_max_; }
  // More must wait.
  bool IsFull() const { return bytes() / kFullTimes >= bytes_max_; }

 private:
  static constexpr std::size_t kFullTimes = 8;

  template <class Content>
  struct Held {
    Held(Content&& taken, std::size_t bytes, std::shared_ptr<AnswerMemory> counts)
        : content(std::move(taken)), size(bytes), memory(std::move(counts)) {
      memory->bytes_.fetch_add(size, std::memory_order_relaxed);
    }
    ~Held() { memory->bytes_.fetch_sub(size, std::memory_order_relaxed); }
    Held(const Held&) = delete;
    Held& operator=(const Held&) = delete;

    const Content content;
    const std::size_t size;
    const std::shared_ptr<AnswerMemory> memory;
  };

  const std::size_t bytes_max_;
  std::atomic<std::size_t> bytes_{0};
};

}  // namespace stele::server
