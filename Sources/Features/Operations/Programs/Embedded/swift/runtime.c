// What Embedded Swift needs of a C library.
#include <stddef.h>
#include <stdint.h>

extern char __heap_base;
static size_t next = (size_t)&__heap_base;

// Each call runs in a new instance, so nothing is ever freed.
int posix_memalign(void **result, size_t alignment, size_t size) {
    size_t start = (next + alignment - 1) & -alignment;
    if (__builtin_add_overflow(start, size, &next)) __builtin_trap();
    size_t needed = next / 65536 + 1, pages = __builtin_wasm_memory_size(0);
    if (needed > pages && __builtin_wasm_memory_grow(0, needed - pages) == (size_t)-1)
        __builtin_trap();
    *result = (void *)start;
    return 0;
}

void free(void *memory) {}

void *memmove(void *to, const void *from, size_t size) {
    return __builtin_memmove(to, from, size);
}

int memcmp(const void *left, const void *right, size_t size) {
    const unsigned char *a = left, *b = right;
    for (; size; a++, b++, size--)
        if (*a != *b) return *a - *b;
    return 0;
}

// A 128-bit product, with which Swift checks 64-bit ones for overflow.
// Not optimised, or the compiler could turn its body into a call to itself.
__attribute__((optnone)) __uint128_t __multi3(__uint128_t a, __uint128_t b) {
    uint64_t x = a, y = b, x0 = (uint32_t)x, x1 = x >> 32, y0 = (uint32_t)y, y1 = y >> 32;
    uint64_t first = x1 * y0 + (x0 * y0 >> 32), second = x0 * y1 + (uint32_t)first;
    uint64_t high = x1 * y1 + (first >> 32) + (second >> 32);
    high += (uint64_t)(a >> 64) * y + (uint64_t)(b >> 64) * x;
    return (__uint128_t)high << 64 | x * y;
}
