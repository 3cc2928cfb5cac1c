// The ledger's interface. Readers copy at most `capacity` bytes, and return the full size.
#pragma once
#include <stdint.h>

#define CAIRN_METHOD(name) __attribute__((export_name(#name))) void method_##name(void)
#define CAIRN_IMPORT(name) __attribute__((import_module("cairn"), import_name(#name)))
// A string literal and its size, as two arguments.
#define CAIRN_TEXT(literal) literal, sizeof(literal) - 1

typedef struct { uint8_t member[16], person[16]; } cairn_ids;

CAIRN_IMPORT(input) int cairn_input(void *to, int capacity);
CAIRN_IMPORT(output) void cairn_output(const void *data, int size);
// Returns -1 if there is no entry.
CAIRN_IMPORT(get) int cairn_get(const void *key, int key_size, void *to, int capacity);
// An empty value deletes the entry.
CAIRN_IMPORT(set) void cairn_set(const void *key, int key_size, const void *data, int size);
CAIRN_IMPORT(caller) void cairn_caller(cairn_ids *to);
CAIRN_IMPORT(has_role) int cairn_has_role(const char *role, int size);
// The block's time, in milliseconds since 1970.
CAIRN_IMPORT(time) int64_t cairn_time(void);
CAIRN_IMPORT(event)
void cairn_event(const char *name, int name_size, const void *data, int size);
// Ends the call, and undoes its writes and events.
CAIRN_IMPORT(refuse) _Noreturn void cairn_refuse(const char *reason, int size);
