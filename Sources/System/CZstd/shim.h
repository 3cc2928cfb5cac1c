/* Zstandard (Debian: libzstd-dev), RFC 8878. */
#include <zstd.h>
