#include "cmake/quick/instances.h"

#include <string>

// RocksDB expects these functions in libstdc++, but the linker prefers a copy in the program.
// Without this one, that would be an unoptimised copy from cold code.
template class std::basic_string<char>;

#if FMT_VERSION / 10000 == 9
template void fmt::detail::vformat_to<char>(fmt::detail::buffer<char>&, fmt::string_view,
                                            fmt::format_args, fmt::detail::locale_ref);
#endif
