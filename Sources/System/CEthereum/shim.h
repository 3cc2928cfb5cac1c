/* libsecp256k1 (Debian: libsecp256k1-dev) for signatures, and Nettle (nettle-dev) for Keccak-f. */
#include <nettle/sha3.h>
#include <secp256k1_recovery.h>
