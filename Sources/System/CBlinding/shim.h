/* The client's half of RFC 9474, on Nettle's PSS encoding and GMP's arithmetic (Debian: nettle-dev).
 * All numbers are big-endian and `size` bytes long. */
#include <nettle/pss.h>
#include <nettle/sha2.h>
#include <stdbool.h>

/* Blinds a SHA-384 digest, with a salt of the same length. The modulus must be odd. Fails if the
 * encoded message or the inverse has a factor in common with it. */
static inline bool cairn_blind(
    uint8_t *blinded, const uint8_t *digest, const uint8_t *salt, const uint8_t *inverse,
    const uint8_t *modulus, size_t size
) {
    mpz_t n, r, e, m, unused;
    nettle_mpz_init_set_str_256_u(n, size, modulus);
    nettle_mpz_init_set_str_256_u(r, size, inverse);
    mpz_init_set_ui(e, 65537);
    mpz_inits(m, unused, NULL);
    size_t bits = mpz_sizeinbase(n, 2) - 1;
    bool ok = pss_encode_mgf1(m, bits, &nettle_sha384, SHA384_DIGEST_SIZE, salt, digest)
        && mpz_invert(unused, m, n) && mpz_invert(r, r, n);
    if (ok) {
        mpz_powm_sec(r, r, e, n);
        mpz_mul(m, m, r);
        mpz_mod(m, m, n);
        nettle_mpz_get_str_256(size, blinded, m);
    }
    mpz_clears(n, r, e, m, unused, NULL);
    return ok;
}

/* Unblinds a signature in place. */
static inline void cairn_unblind(
    uint8_t *signature, const uint8_t *inverse, const uint8_t *modulus, size_t size
) {
    mpz_t n, r, s;
    nettle_mpz_init_set_str_256_u(n, size, modulus);
    nettle_mpz_init_set_str_256_u(r, size, inverse);
    nettle_mpz_init_set_str_256_u(s, size, signature);
    mpz_mul(s, s, r);
    mpz_mod(s, s, n);
    nettle_mpz_get_str_256(size, signature, s);
    mpz_clears(n, r, s, NULL);
}
