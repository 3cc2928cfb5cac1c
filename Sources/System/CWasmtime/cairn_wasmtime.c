#include "cairn_wasmtime.h"
#include "library.h"

#include <dlfcn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <ucontext.h>

#define DECLARE(result, name, ...) static result (*name)(__VA_ARGS__);
LIBRARY(DECLARE)

// Address space, of which only what is touched takes memory. Guests get 1 KiB for each unit of
// WasmLimit.stackWeight, so that the module's own count always ends a recursion first.
enum { GUEST_STACK = 256 << 20, STACK = GUEST_STACK + (8 << 20), GUARD = 1 << 20 };

static void *engine;

static bool fail(cairn_wasm_message *message, const char *text) {
    snprintf(message->text, sizeof message->text, "%s", text);
    return false;
}

// Takes over an error; returns whether there was none.
static bool succeeded(void *error, cairn_wasm_message *message) {
    if (!error) return true;
    vector text;
    wasmtime_error_message(error, &text);
    snprintf(message->text, sizeof message->text, "%.*s", (int)text.size, (char *)text.data);
    wasm_byte_vec_delete(&text);
    wasmtime_error_delete(error);
    return false;
}

// Runs a job on a large stack, whatever the calling thread has. One stack is kept for the next job.
static bool on_own_stack(void (*job)(void *), void *argument, cairn_wasm_message *message) {
    static _Atomic(char *) spare;
    char *stack = atomic_exchange(&spare, NULL);
    if (!stack) {
        stack = mmap(NULL, STACK, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
        if (stack == MAP_FAILED) return fail(message, "no memory for a stack");
        if (mprotect(stack, GUARD, PROT_NONE)) {
            munmap(stack, STACK);
            return fail(message, "no memory for a stack");
        }
    }
    ucontext_t here, there;
    bool ran = getcontext(&there) == 0;
    if (ran) {
        there.uc_stack = (stack_t){.ss_sp = stack, .ss_size = STACK};
        there.uc_link = &here;
        // glibc passes whole pointers on both supported processors.
        makecontext(&there, (void (*)(void))job, 1, argument);
        ran = swapcontext(&here, &there) == 0;
    }
    if ((stack = atomic_exchange(&spare, stack))) munmap(stack, STACK);
    return ran || fail(message, "cannot switch stacks");
}

bool cairn_wasm_load(const char *path, cairn_wasm_message *message) {
    void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (!library) return fail(message, dlerror());
#define FIND(result, name, ...) \
    if (!(name = dlsym(library, #name))) return fail(message, "it lacks " #name);
    LIBRARY(FIND)

    void *config = wasm_config_new();
    wasmtime_config_cranelift_nan_canonicalization_set(config, true);
    // The single-pass register allocator would compile faster, but wasmtime's documentation advises
    // against it wherever security matters.
    wasmtime_config_cranelift_opt_level_set(config, OPTIMISE_NONE);
    wasmtime_config_parallel_compilation_set(config, false);
    wasmtime_config_max_wasm_stack_set(config, GUEST_STACK);
    wasmtime_config_async_stack_size_set(config, STACK);
    // Explicit bounds checks, and memory from malloc: no signal handlers, and no mmap for each call.
    // With signals, a trap would kill a node whose thread blocks them, while others refuse the
    // call. The price: wasmtime then omits its Spectre guards on memory and table bounds checks,
    // which rely on a fault at address 0 (docs/reference/program-interface.md, "Spectre").
    wasmtime_config_signals_based_traps_set(config, false);
    wasmtime_config_memory_guard_size_set(config, 0);
    wasmtime_config_memory_reservation_set(config, 0);
    wasmtime_config_memory_reservation_for_growth_set(config, 0);
    wasmtime_config_memory_init_cow_set(config, false);
    engine = wasm_engine_new_with_config(config);
    return true;
}

bool cairn_wasm_validate(const uint8_t *code, size_t size, cairn_wasm_message *message) {
    return succeeded(wasmtime_module_validate(engine, code, size), message);
}

typedef struct {
    void *module;
    const char *function;
    cairn_wasm_run *run;
    cairn_wasm_message *message;
    tagged memory, fuel;
    bool returned;
} call;

static void read_fuel(void *context, call *call) {
    tagged value;
    wasmtime_global_get(context, &call->fuel.item, &value);
    call->run->fuel = value.i64;
}

static bool write_fuel(void *context, call *call) {
    tagged value = {.kind = KIND_I64, .i64 = call->run->fuel};
    return succeeded(wasmtime_global_set(context, &call->fuel.item, &value), call->message);
}

static void *serve(void *import, void *caller, slot *slots, size_t count) {
    void *context = wasmtime_caller_context(caller);
    call *call = wasmtime_context_get_data(context);
    cairn_wasm_run *run = call->run;
    run->memory = wasmtime_memory_data(context, &call->memory.item);
    run->memory_size = wasmtime_memory_data_size(context, &call->memory.item);
    for (size_t i = 0; i < count && i < 4; i++) run->arguments[i] = slots[i].i32;
    read_fuel(context, call);
    bool goes_on = run->host(run, (size_t)import);
    // Slots are little-endian, so this also sets an i32.
    if (count > 0) slots[0].i64 = run->result;
    return write_fuel(context, call) && goes_on ? NULL : wasmtime_trap_new("stopped", 7);
}

static void *define(void *linker, const cairn_wasm_import *import, size_t number) {
    void *types[4];
    vector parameters, results;
    for (size_t i = 0; i < import->parameters; i++) types[i] = wasm_valtype_new(KIND_I32);
    wasm_valtype_vec_new(&parameters, import->parameters, types);
    if (import->result_bits) {
        types[0] = wasm_valtype_new(import->result_bits == 64 ? KIND_I64 : KIND_I32);
    }
    wasm_valtype_vec_new(&results, import->result_bits ? 1 : 0, types);
    void *type = wasm_functype_new(&parameters, &results);
    void *error = wasmtime_linker_define_func_unchecked(
        linker, "cairn", 5, import->name, strlen(import->name), type, serve, (void *)number, NULL);
    wasm_functype_delete(type);
    return error;
}

typedef struct {
    const uint8_t *code;
    size_t size;
    void *module, *error;
} compilation;

static void compile(void *argument) {
    compilation *job = argument;
    job->error = wasmtime_module_new(engine, job->code, job->size, &job->module);
}

uintptr_t cairn_wasm_compile(const uint8_t *code, size_t size, const cairn_wasm_import *imports,
                             size_t import_count, cairn_wasm_message *message) {
    compilation job = {.code = code, .size = size};
    if (!on_own_stack(compile, &job, message) || !succeeded(job.error, message)) return 0;
    void *linker = wasmtime_linker_new(engine), *linked = NULL, *error = NULL;
    for (size_t i = 0; i < import_count && !error; i++) error = define(linker, &imports[i], i);
    if (!error) error = wasmtime_linker_instantiate_pre(linker, job.module, &linked);
    wasmtime_linker_delete(linker);
    wasmtime_module_delete(job.module);
    return succeeded(error, message) ? (uintptr_t)linked : 0;
}

void cairn_wasm_free(uintptr_t module) { wasmtime_instance_pre_delete((void *)module); }

static bool find(void *context, handle *instance, const char *name, tagged *export) {
    return wasmtime_instance_export_get(context, instance, name, strlen(name), export);
}

static bool run_in(void *context, call *call, void **trap) {
    handle instance;
    tagged function, fault, value;
    void *error = wasmtime_instance_pre_instantiate(call->module, context, &instance, trap);
    if (!succeeded(error, call->message)) return false;
    if (*trap || !find(context, &instance, "$memory", &call->memory) ||
        !find(context, &instance, "$fuel", &call->fuel) ||
        !find(context, &instance, "$fault", &fault) ||
        !find(context, &instance, call->function, &function) || !write_fuel(context, call)) {
        return fail(call->message, "cannot make an instance");
    }
    slot unused;
    error = wasmtime_func_call_unchecked(context, &function.item, &unused, 0, trap);
    read_fuel(context, call);
    wasmtime_global_get(context, &fault.item, &value);
    call->run->fault = value.i32;
    if (!*trap) return succeeded(error, call->message);
    uint8_t code;
    call->run->trapped = wasmtime_trap_code(*trap, &code) && code >= TRAP_SPECIFIED_FIRST &&
                         code <= TRAP_SPECIFIED_LAST;
    return fail(call->message, "out of memory or native stack");
}

static void run_in_new_store(void *argument) {
    call *call = argument;
    void *store = wasmtime_store_new(engine, call, NULL), *trap = NULL;
    call->returned = run_in(wasmtime_store_context(store), call, &trap);
    if (trap) wasm_trap_delete(trap);
    wasmtime_store_delete(store);
}

bool cairn_wasm_call(uintptr_t module, const char *function, cairn_wasm_run *run,
                     cairn_wasm_message *message) {
    call call = {.module = (void *)module, .function = function, .run = run, .message = message};
    return on_own_stack(run_in_new_store, &call, message) && call.returned;
}
