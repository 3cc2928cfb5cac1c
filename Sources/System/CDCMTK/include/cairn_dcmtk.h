// The DICOM upper layer protocol (PS3.8), by DCMTK. Commands and data sets pass through as bytes:
// DCMTK's own reader has no limit on nesting or size, and its services store into files.
//
// All calls block. An association belongs to one thread.
#ifndef CAIRN_DCMTK_H
#define CAIRN_DCMTK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma clang assume_nonnull begin

typedef struct cairn_association cairn_association;

/// The caller does all I/O, so that timeouts and TLS are its own. It also closes the socket.
typedef struct {
    void *context;
    /// Takes the socket that `cairn_association_request` has connected.
    void (*adopt)(void *context, int socket);
    /// Returns how many bytes it read; 0 at the end, and for any failure.
    size_t (*read)(void *context, void *bytes, size_t capacity);
    bool (*write)(void *context, const void *bytes, size_t count);
} cairn_stream;

/// One transfer syntax of a proposed presentation context.
typedef struct {
    uint8_t id;
    const char *abstract_syntax;
    const char *transfer_syntax;
    /// Whether the requester offers to be the SCP, as for the sub-operations of C-GET.
    bool is_provider;
} cairn_proposal;

/// A piece of a command or a data set. Its bytes are valid until the next read.
typedef struct {
    uint8_t context;
    bool is_command, is_last;
    const uint8_t *_Nullable bytes;
    size_t count;
} cairn_fragment;

cairn_association *cairn_association_new(cairn_stream stream);
/// Aborts it, if it is still established.
void cairn_association_free(cairn_association *association);

/// Reads an A-ASSOCIATE-RQ. Contexts are refused unless they are then accepted.
bool cairn_association_receive(cairn_association *association, int socket);
const char *cairn_association_title(cairn_association *association, bool is_calling);
/// NULL after the last one.
const cairn_proposal *_Nullable cairn_association_proposal(
    cairn_association *association, size_t index);
/// Accepts a context with the proposed roles. With NULL it refuses all its transfer syntaxes.
bool cairn_association_accept(
    cairn_association *association, uint8_t id, const char *_Nullable transfer_syntax);
bool cairn_association_acknowledge(cairn_association *association);
/// Rejects it for its calling or its called AE title.
void cairn_association_reject(cairn_association *association, bool is_calling);

/// With `is_provider` it asks for the SCP role.
bool cairn_association_propose(
    cairn_association *association, uint8_t id, const char *abstract_syntax,
    const char *transfer_syntax, bool is_provider);
/// Connects to HOST:PORT, and negotiates.
bool cairn_association_request(
    cairn_association *association, const char *address, const char *calling, const char *called);
bool cairn_association_is_accepted(cairn_association *association, uint8_t id);
void cairn_association_release(cairn_association *association);

/// Returns 1 for a fragment, 0 once the peer has released the association, and -1 for a failure.
int cairn_association_read(cairn_association *association, cairn_fragment *fragment);
/// Sends a command or a data set, or the next piece of one.
bool cairn_association_write(
    cairn_association *association, uint8_t context, bool is_command, const uint8_t *bytes,
    size_t count, bool is_last);

#pragma clang assume_nonnull end
#ifdef __cplusplus
}
#endif
#endif
