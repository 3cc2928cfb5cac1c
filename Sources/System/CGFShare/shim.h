/* libgfshare (Debian: libgfshare-dev): Shamir's secret sharing over GF(2^8). */
#include <libgfshare.h>
#include <stdlib.h>
#include <sys/random.h>

/* What the library draws its coefficients with. It has no source of its own that is any good, and
   parts that were made with a poor one would give the secret away: without the kernel's there are
   none. */
static inline void cairn_gfshare_draw(unsigned char *bytes, unsigned int count) {
    while (count > 0) {
        ssize_t drawn = getrandom(bytes, count, 0);
        if (drawn <= 0) abort();
        bytes += drawn;
        count -= (unsigned int)drawn;
    }
}

/* To be called once before anything else. */
static inline void cairn_gfshare_prepare(void) { gfshare_fill_rand = cairn_gfshare_draw; }
