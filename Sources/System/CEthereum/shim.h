/* libsecp256k1 (Debian: libsecp256k1-dev) for signatures. */
#include <secp256k1_recovery.h>

/* The Keccak Team's sponge (XKCP), which swift-crypto links for SHA-3 and does not export. */
int KeccakWidth1600_Sponge(
    unsigned int rateBits, unsigned int capacityBits, const unsigned char *input,
    size_t inputBytes, unsigned char suffix, unsigned char *output, size_t outputBytes);
