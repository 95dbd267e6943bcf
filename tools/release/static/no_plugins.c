// Keeps a statically linked program from loading the host's glibc plugins. Each would load the
// host's libc.so as well, which works only if that is the release that was linked in.
#include <errno.h>
#include <iconv.h>
#include <nss.h>

// Overrides /etc/nsswitch.conf. These two sources are built into glibc.
__attribute__((constructor)) static void UseBuiltInNameServices(void) {
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("services", "files");
}

// The converters are plugins too. Callers report that the conversion is not available.
iconv_t iconv_open(const char* to, const char* from) {
  (void)to;
  (void)from;
  errno = EINVAL;
  return (iconv_t)-1;
}
