#ifndef CAIRN_TOKEN_H
#define CAIRN_TOKEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// One secret of 32 bytes, sealed by a key that a PKCS #11 token made and never gives away.

#define CAIRN_TOKEN_SECRET 32
#define CAIRN_TOKEN_IV 16
#define CAIRN_TOKEN_KEY_ID 16

typedef enum {
    CAIRN_TOKEN_DONE,
    // The module cannot be loaded, or does not begin.
    CAIRN_TOKEN_NO_MODULE,
    // No token of that label is there.
    CAIRN_TOKEN_ABSENT,
    // Several are.
    CAIRN_TOKEN_SEVERAL,
    CAIRN_TOKEN_PIN_WRONG,
    CAIRN_TOKEN_PIN_LOCKED,
    // One try is left: it was not used.
    CAIRN_TOKEN_LAST_TRY,
    // The token is there, the key is not.
    CAIRN_TOKEN_NO_KEY,
    CAIRN_TOKEN_FAILED,
} cairn_token_outcome;

typedef struct {
    // Path of the shared library that speaks for the token.
    const char *module;
    // Of the token; empty where there is one alone.
    const char *label;
    const uint8_t *pin;
    size_t pin_count;
    // CKA_ID of the AES-256 key.
    const uint8_t *key_id;
    const uint8_t *iv;
    // Whether the key is made first and seals, or opens.
    bool seals;
} cairn_token_request;

// Logs in once, whatever comes of it. Any thread may call; calls wait for each other.
//
// code: the token's own (CKR_…), where it gave one.
cairn_token_outcome cairn_token_apply(
    const cairn_token_request *request, const uint8_t *input, uint8_t *output,
    unsigned long *code);

#endif
