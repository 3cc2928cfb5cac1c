#include "cairn_token.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <p11-kit-1/p11-kit/pkcs11.h>

// C_Initialize and C_Finalize are the whole process's.
static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;

static const char *key_label = "cairn node keys";

// A label as a token has it: 32 bytes, blanks at the end.
static bool has_label(const CK_TOKEN_INFO *info, const char *label) {
    size_t count = strlen(label);
    if (count == 0) return true;
    if (count > sizeof info->label || memcmp(info->label, label, count) != 0) return false;
    for (size_t i = count; i < sizeof info->label; i++) {
        if (info->label[i] != ' ') return false;
    }
    return true;
}

static cairn_token_outcome find_token(
    CK_FUNCTION_LIST *token, const char *label, CK_SLOT_ID *slot, CK_FLAGS *flags, CK_RV *code
) {
    CK_ULONG count = 0;
    *code = token->C_GetSlotList(CK_TRUE, NULL, &count);
    if (*code != CKR_OK) return CAIRN_TOKEN_FAILED;
    CK_SLOT_ID *slots = calloc(count ? count : 1, sizeof *slots);
    if (!slots) return CAIRN_TOKEN_FAILED;
    *code = token->C_GetSlotList(CK_TRUE, slots, &count);
    int found = 0;
    for (CK_ULONG i = 0; *code == CKR_OK && i < count; i++) {
        CK_TOKEN_INFO info;
        // One that was pulled out meanwhile is none.
        if (token->C_GetTokenInfo(slots[i], &info) != CKR_OK) continue;
        if (!(info.flags & CKF_TOKEN_INITIALIZED) || !has_label(&info, label)) continue;
        *slot = slots[i];
        *flags = info.flags;
        found++;
    }
    free(slots);
    if (*code != CKR_OK) return CAIRN_TOKEN_FAILED;
    return found == 1 ? CAIRN_TOKEN_DONE : found ? CAIRN_TOKEN_SEVERAL : CAIRN_TOKEN_ABSENT;
}

static cairn_token_outcome log_in(
    CK_FUNCTION_LIST *token, CK_SESSION_HANDLE session, CK_FLAGS flags,
    const cairn_token_request *request, CK_RV *code
) {
    if (flags & CKF_USER_PIN_LOCKED) return CAIRN_TOKEN_PIN_LOCKED;
    if (flags & CKF_USER_PIN_FINAL_TRY) return CAIRN_TOKEN_LAST_TRY;
    *code = token->C_Login(session, CKU_USER, (CK_UTF8CHAR *)request->pin, request->pin_count);
    switch (*code) {
    case CKR_OK:
    case CKR_USER_ALREADY_LOGGED_IN: return CAIRN_TOKEN_DONE;
    case CKR_PIN_INCORRECT:
    case CKR_PIN_INVALID:
    case CKR_PIN_LEN_RANGE: return CAIRN_TOKEN_PIN_WRONG;
    case CKR_PIN_LOCKED: return CAIRN_TOKEN_PIN_LOCKED;
    default: return CAIRN_TOKEN_FAILED;
    }
}

static cairn_token_outcome make_key(
    CK_FUNCTION_LIST *token, CK_SESSION_HANDLE session, const uint8_t *id, CK_OBJECT_HANDLE *key,
    CK_RV *code
) {
    CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
    CK_ULONG size = 32;
    CK_ATTRIBUTE attributes[] = {
        {CKA_TOKEN, &yes, sizeof yes},
        {CKA_PRIVATE, &yes, sizeof yes},
        {CKA_SENSITIVE, &yes, sizeof yes},
        {CKA_EXTRACTABLE, &no, sizeof no},
        {CKA_ENCRYPT, &yes, sizeof yes},
        {CKA_DECRYPT, &yes, sizeof yes},
        {CKA_VALUE_LEN, &size, sizeof size},
        {CKA_LABEL, (void *)key_label, strlen(key_label)},
        {CKA_ID, (void *)id, CAIRN_TOKEN_KEY_ID},
    };
    CK_MECHANISM mechanism = {CKM_AES_KEY_GEN, NULL, 0};
    *code = token->C_GenerateKey(
        session, &mechanism, attributes, sizeof attributes / sizeof attributes[0], key);
    return *code == CKR_OK ? CAIRN_TOKEN_DONE : CAIRN_TOKEN_FAILED;
}

static cairn_token_outcome find_key(
    CK_FUNCTION_LIST *token, CK_SESSION_HANDLE session, const uint8_t *id, CK_OBJECT_HANDLE *key,
    CK_RV *code
) {
    CK_OBJECT_CLASS class = CKO_SECRET_KEY;
    CK_ATTRIBUTE attributes[] = {
        {CKA_CLASS, &class, sizeof class},
        {CKA_ID, (void *)id, CAIRN_TOKEN_KEY_ID},
    };
    CK_ULONG count = 0;
    *code = token->C_FindObjectsInit(session, attributes, 2);
    if (*code != CKR_OK) return CAIRN_TOKEN_FAILED;
    *code = token->C_FindObjects(session, key, 1, &count);
    token->C_FindObjectsFinal(session);
    if (*code != CKR_OK) return CAIRN_TOKEN_FAILED;
    return count == 1 ? CAIRN_TOKEN_DONE : CAIRN_TOKEN_NO_KEY;
}

// Whole blocks, so that no padding tells anything. What was altered opens to other bytes; that they
// are the wrong ones is found by what they seal.
static cairn_token_outcome crypt(
    CK_FUNCTION_LIST *token, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
    const cairn_token_request *request, const uint8_t *input, uint8_t *output, CK_RV *code
) {
    CK_MECHANISM mechanism = {CKM_AES_CBC, (void *)request->iv, CAIRN_TOKEN_IV};
    CK_ULONG count = CAIRN_TOKEN_SECRET;
    if (request->seals) {
        *code = token->C_EncryptInit(session, &mechanism, key);
        if (*code == CKR_OK) {
            *code = token->C_Encrypt(
                session, (CK_BYTE *)input, CAIRN_TOKEN_SECRET, output, &count);
        }
    } else {
        *code = token->C_DecryptInit(session, &mechanism, key);
        if (*code == CKR_OK) {
            *code = token->C_Decrypt(
                session, (CK_BYTE *)input, CAIRN_TOKEN_SECRET, output, &count);
        }
    }
    bool is_whole = *code == CKR_OK && count == CAIRN_TOKEN_SECRET;
    return is_whole ? CAIRN_TOKEN_DONE : CAIRN_TOKEN_FAILED;
}

static cairn_token_outcome with_token(
    CK_FUNCTION_LIST *token, const cairn_token_request *request, const uint8_t *input,
    uint8_t *output, CK_RV *code
) {
    CK_SLOT_ID slot = 0;
    CK_FLAGS flags = 0;
    cairn_token_outcome outcome = find_token(token, request->label, &slot, &flags, code);
    if (outcome != CAIRN_TOKEN_DONE) return outcome;
    CK_SESSION_HANDLE session;
    CK_FLAGS kind = CKF_SERIAL_SESSION | (request->seals ? CKF_RW_SESSION : 0);
    *code = token->C_OpenSession(slot, kind, NULL, NULL, &session);
    if (*code != CKR_OK) return CAIRN_TOKEN_FAILED;
    outcome = log_in(token, session, flags, request, code);
    CK_OBJECT_HANDLE key = 0;
    if (outcome == CAIRN_TOKEN_DONE) {
        outcome = (request->seals ? make_key : find_key)(
            token, session, request->key_id, &key, code);
        if (outcome == CAIRN_TOKEN_DONE) {
            outcome = crypt(token, session, key, request, input, output, code);
        }
        token->C_Logout(session);
    }
    token->C_CloseSession(session);
    return outcome;
}

cairn_token_outcome cairn_token_apply(
    const cairn_token_request *request, const uint8_t *input, uint8_t *output,
    unsigned long *code
) {
    *code = 0;
    // It stays loaded: some modules do not bear being unloaded.
    void *library = dlopen(request->module, RTLD_NOW | RTLD_LOCAL);
    if (!library) return CAIRN_TOKEN_NO_MODULE;
    CK_C_GetFunctionList list = (CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList");
    CK_FUNCTION_LIST *token = NULL;
    if (!list || list(&token) != CKR_OK || !token) return CAIRN_TOKEN_NO_MODULE;
    CK_C_INITIALIZE_ARGS threads = {.flags = CKF_OS_LOCKING_OK};
    pthread_mutex_lock(&turn);
    *code = token->C_Initialize(&threads);
    cairn_token_outcome outcome = CAIRN_TOKEN_NO_MODULE;
    if (*code == CKR_OK || *code == CKR_CRYPTOKI_ALREADY_INITIALIZED) {
        bool is_ours = *code == CKR_OK;
        outcome = with_token(token, request, input, output, code);
        if (is_ours) token->C_Finalize(NULL);
    }
    pthread_mutex_unlock(&turn);
    return outcome;
}
