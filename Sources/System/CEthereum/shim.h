/* libsecp256k1 (Debian: libsecp256k1-dev) for signatures, and Nettle (nettle-dev) for hashes. */
#include <nettle/sha3.h>
#include <secp256k1_recovery.h>

/* Keccak-256, on Nettle's permutation. It is SHA3-256 with the padding byte 0x01 for 0x06. */
static inline void cairn_keccak256(uint8_t *hash, const uint8_t *message, size_t size) {
    enum { RATE = SHA3_256_BLOCK_SIZE };
    struct sha3_state state = {{0}};
    size_t place = 0;
    for (size_t i = 0; i < size; i++) {
        state.a[place / 8] ^= (uint64_t)message[i] << place % 8 * 8;
        place = (place + 1) % RATE;
        if (place == 0) sha3_permute(&state);
    }
    state.a[place / 8] ^= (uint64_t)0x01 << place % 8 * 8;
    state.a[RATE / 8 - 1] ^= (uint64_t)0x80 << 56;
    sha3_permute(&state);
    for (size_t i = 0; i < SHA3_256_DIGEST_SIZE; i++) hash[i] = state.a[i / 8] >> i % 8 * 8;
}
