#include <string>

// RocksDB expects these functions in libstdc++, but the linker prefers a copy in the program.
// Without this one, that would be an unoptimised copy from cold code.
template class std::basic_string<char>;
