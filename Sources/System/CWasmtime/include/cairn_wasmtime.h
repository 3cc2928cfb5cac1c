// Compiles and runs metered modules with wasmtime's C library, which is loaded at run time.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// Why something failed, ending with a zero.
typedef struct {
    char text[256];
} cairn_wasm_message;

/// One run of a function in a new instance.
typedef struct cairn_wasm_run {
    /// Serves an import, by the number that it was defined with. Returning false ends the run.
    bool (*host)(struct cairn_wasm_run *run, size_t import);
    void *context;
    /// The fuel that is left. The host lowers it; negative once it ran out.
    int64_t fuel;
    /// Valid during a call of the host.
    uint8_t *memory;
    size_t memory_size;
    uint32_t arguments[4];
    int64_t result;
    /// Afterwards: the module's global "$fault".
    int32_t fault;
    /// Afterwards: whether it ended in a trap that the WebAssembly specification demands.
    bool trapped;
} cairn_wasm_run;

/// Loads the library. Must succeed, once, before any other call.
bool cairn_wasm_load(const char *path, cairn_wasm_message *message);

/// An import of module "cairn" with up to four i32 parameters; `result_bits` is 0, 32 or 64.
typedef struct {
    char *name;
    size_t parameters, result_bits;
} cairn_wasm_import;

/// Whether these bytes are a valid module.
bool cairn_wasm_validate(const uint8_t *code, size_t size, cairn_wasm_message *message);

/// Compiles a module that exports "$memory", "$fuel" and "$fault". Returns 0 if that fails.
uintptr_t cairn_wasm_compile(const uint8_t *code, size_t size, const cairn_wasm_import *imports,
                             size_t import_count, cairn_wasm_message *message);
void cairn_wasm_free(uintptr_t module);

/// Returns whether the function returned. Safe to call from several threads.
bool cairn_wasm_call(uintptr_t module, const char *function, cairn_wasm_run *run,
                     cairn_wasm_message *message);
