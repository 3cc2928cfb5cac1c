#include "cairn_malloc.h"
#include <jemalloc/jemalloc.h>
#include <stdio.h>

// One arena: the pipeline's stages hand memory to each other, and what each arena keeps adds up.
//
// jemalloc gives pages of the largest buffers back at once. By default these begin at 8 MiB: packs
// and their fragments are just above, and each would cost thousands of page faults. Here they begin
// at 32 MiB.
const char *malloc_conf =
    "narenas:1,dirty_decay_ms:5000,muzzy_decay_ms:0,oversize_threshold:33554432";

// The arena is made before jemalloc takes that last option in.
__attribute__((constructor)) static void keep_packs(void) {
    size_t threshold = 32 << 20;
    mallctl("arena.0.oversize_threshold", NULL, NULL, &threshold, sizeof threshold);
}

void cairn_malloc_release(void) {
    char name[32];
    snprintf(name, sizeof name, "arena.%u.purge", (unsigned)MALLCTL_ARENAS_ALL);
    mallctl(name, NULL, NULL, NULL, 0);
}
