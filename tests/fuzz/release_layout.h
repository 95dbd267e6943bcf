// Included first in every file that is instrumented for libFuzzer. Abseil's containers have extra
// members under the address sanitizer, and the uninstrumented files must agree on their layout.
#pragma once

#include "absl/base/config.h"
#undef ABSL_HAVE_ADDRESS_SANITIZER
