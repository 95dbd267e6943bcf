// A manual page in troff's `man` macros, and the escapes its text needs. Pure.
#pragma once

#include <string>
#include <string_view>

namespace stele::manual {

class Page {
 public:
  // `program` is as it is typed; `what` goes on behind "program - ".
  Page(std::string_view program, int section, std::string_view what);

  void Section(std::string_view title);
  void Subsection(std::string_view title);
  void Paragraph(std::string_view text);
  // A word, in bold, and what it means, indented. `rest` follows the word on its line.
  void Item(std::string_view word, std::string_view rest, std::string_view meaning);
  // Lines that keep their breaks and spaces, indented.
  void Lines(std::string_view text);

  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

// Text that troff prints as it is. Lines may begin with anything.
std::string Escaped(std::string_view text);

}  // namespace stele::manual
