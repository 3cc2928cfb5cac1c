/* zlib (Debian: zlib1g-dev): gzip, RFC 1952. Its initialisers are macros, which Swift cannot call. */
#include <zlib.h>

/* Adding 16 to the window size selects the gzip framing. */
static inline int cairn_gzip_begin(z_stream *stream, int level) {
    return deflateInit2(stream, level, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY);
}
