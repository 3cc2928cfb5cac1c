// The part of wasmtime 48's C interface that Cairn uses. The wheel has no headers.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct {
    size_t size;
    void *data;
} vector;

// An instance, or a function, global or memory of one: opaque, and at most this large.
typedef struct {
    uint64_t words[4];
} handle;

// An export or a value.
typedef struct {
    uint8_t kind;
    union {
        handle item;
        int32_t i32;
        int64_t i64;
    };
} tagged;

// A parameter or result of a host function.
typedef union {
    uint32_t i32;
    int64_t i64;
    uint8_t bytes[16];
} slot;

typedef void *(*host_function)(void *environment, void *caller, slot *slots, size_t count);

enum { KIND_I32 = 0, KIND_I64 = 1 };
enum { OPTIMISE_NONE = 0 };
// From "out of bounds" to "unreachable". 0 is an overflow of the native stack.
enum { TRAP_SPECIFIED_FIRST = 1, TRAP_SPECIFIED_LAST = 9 };

#define LIBRARY(F)                                                                                \
    F(void *, wasm_config_new, void)                                                              \
    F(void *, wasm_engine_new_with_config, void *)                                                \
    F(void, wasm_byte_vec_delete, vector *)                                                       \
    F(void *, wasm_valtype_new, uint8_t)                                                          \
    F(void, wasm_valtype_vec_new, vector *, size_t, void **)                                      \
    F(void *, wasm_functype_new, vector *, vector *)                                              \
    F(void, wasm_functype_delete, void *)                                                         \
    F(void, wasm_trap_delete, void *)                                                             \
    F(void, wasmtime_config_async_stack_size_set, void *, size_t)                                 \
    F(void, wasmtime_config_cranelift_nan_canonicalization_set, void *, bool)                     \
    F(void, wasmtime_config_cranelift_opt_level_set, void *, uint8_t)                             \
    F(void, wasmtime_config_max_wasm_stack_set, void *, size_t)                                   \
    F(void, wasmtime_config_memory_guard_size_set, void *, uint64_t)                              \
    F(void, wasmtime_config_memory_init_cow_set, void *, bool)                                    \
    F(void, wasmtime_config_memory_reservation_for_growth_set, void *, uint64_t)                  \
    F(void, wasmtime_config_memory_reservation_set, void *, uint64_t)                             \
    F(void, wasmtime_config_parallel_compilation_set, void *, bool)                               \
    F(void, wasmtime_config_signals_based_traps_set, void *, bool)                                \
    F(void, wasmtime_error_message, void *, vector *)                                             \
    F(void, wasmtime_error_delete, void *)                                                        \
    F(void *, wasmtime_trap_new, const char *, size_t)                                            \
    F(bool, wasmtime_trap_code, void *, uint8_t *)                                                \
    F(void *, wasmtime_module_validate, void *, const uint8_t *, size_t)                          \
    F(void *, wasmtime_module_new, void *, const uint8_t *, size_t, void **)                      \
    F(void, wasmtime_module_delete, void *)                                                       \
    F(void *, wasmtime_linker_new, void *)                                                        \
    F(void *, wasmtime_linker_define_func_unchecked, void *, const char *, size_t, const char *,  \
      size_t, void *, host_function, void *, void *)                                              \
    F(void *, wasmtime_linker_instantiate_pre, void *, void *, void **)                           \
    F(void, wasmtime_linker_delete, void *)                                                       \
    F(void *, wasmtime_instance_pre_instantiate, void *, void *, handle *, void **)               \
    F(void, wasmtime_instance_pre_delete, void *)                                                 \
    F(bool, wasmtime_instance_export_get, void *, handle *, const char *, size_t, tagged *)       \
    F(void *, wasmtime_store_new, void *, void *, void *)                                         \
    F(void *, wasmtime_store_context, void *)                                                     \
    F(void, wasmtime_store_delete, void *)                                                        \
    F(void *, wasmtime_caller_context, void *)                                                    \
    F(void *, wasmtime_context_get_data, void *)                                                  \
    F(void *, wasmtime_func_call_unchecked, void *, handle *, slot *, size_t, void **)            \
    F(void, wasmtime_global_get, void *, handle *, tagged *)                                      \
    F(void *, wasmtime_global_set, void *, handle *, tagged *)                                    \
    F(uint8_t *, wasmtime_memory_data, void *, handle *)                                          \
    F(size_t, wasmtime_memory_data_size, void *, handle *)
