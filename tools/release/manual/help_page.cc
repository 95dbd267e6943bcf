// Makes a manual page of what a program's --help prints, which comes on the standard input.
//
//   help_page NAME WHAT-IT-IS
#include <cstdio>
#include <iostream>
#include <iterator>
#include <string>

#include "tools/release/manual/page.h"

int main(int argc, char** argv) {
  const std::string help{std::istreambuf_iterator<char>(std::cin), {}};
  if (argc != 3 || help.empty()) {
    std::fputs("help_page: give a name and what it is, and the program's help as input\n", stderr);
    return 2;
  }
  stele::manual::Page page(argv[1], 1, argv[2]);
  page.Section("DESCRIPTION");
  page.Lines(help);
  page.Section("SEE ALSO");
  page.Paragraph("stele(1), steled(8)");
  return std::fputs(page.text().c_str(), stdout) < 0 ? 1 : 0;
}
