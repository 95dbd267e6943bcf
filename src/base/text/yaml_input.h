// The stream from which yaml-cpp reads a text. yaml-cpp keeps every token of a [list] or {map} that
// could turn out to be a key, at about 100 bytes each, before it reports the first. This stream
// bounds that memory: it ends early if too much punctuation is read without a call of NoteProgress.
#pragma once

#include <cstddef>
#include <streambuf>
#include <string>
#include <string_view>

namespace stele::text {

class YamlInput final : public std::streambuf {
 public:
  explicit YamlInput(std::string text);

  // The parser has reported a node.
  void NoteProgress() { lookahead_ = 0; }
  // Whether the stream has ended before the text.
  bool is_cut() const { return is_cut_; }

 private:
  int_type underflow() override;

  std::string text_;
  std::size_t lookahead_ = 0;
  bool is_cut_ = false;
};

// Whether a YamlInput reads a scalar with this text. True up to 1.5 MiB, and for any base64.
bool FitsYamlLookahead(std::string_view scalar);

}  // namespace stele::text
