extension ProjectTemplate {
    static let cFiles = [
        "program.c": #"""
        // A counter for each member.
        #include "cairn.h"

        enum { DIGITS_MAX = 18 };

        static uint64_t number(const char *digits, int size) {
            if (size < 1 || size > DIGITS_MAX) cairn_refuse(CAIRN_TEXT("not-a-number"));
            uint64_t value = 0;
            for (int i = 0; i < size; i++) {
                if (digits[i] < '0' || digits[i] > '9') cairn_refuse(CAIRN_TEXT("not-a-number"));
                value = value * 10 + (digits[i] - '0');
            }
            return value;
        }

        // Adds the input to the counter of the caller's member.
        CAIRN_METHOD(add) {
            cairn_ids caller;
            cairn_caller(&caller);
            char input[DIGITS_MAX], digits[DIGITS_MAX];
            int input_size = cairn_input(input, sizeof input);
            int size = cairn_get(caller.member, sizeof caller.member, digits, sizeof digits);
            uint64_t sum = (size < 0 ? 0 : number(digits, size)) + number(input, input_size);
            if (sum > 1000000) cairn_refuse(CAIRN_TEXT("too-large"));

            char *end = digits + sizeof digits, *start = end;
            do *--start = '0' + sum % 10; while (sum /= 10);
            cairn_set(caller.member, sizeof caller.member, start, end - start);
            cairn_event(CAIRN_TEXT("added"), input, input_size);
            cairn_output(start, end - start);
        }

        CAIRN_METHOD(total) {
            cairn_ids caller;
            cairn_caller(&caller);
            char digits[DIGITS_MAX] = "0";
            int size = cairn_get(caller.member, sizeof caller.member, digits, sizeof digits);
            cairn_output(digits, size < 0 ? 1 : size);
        }
        """#,
        "cairn.h": #"""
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
        """#,
        "build.sh": #"""
        #!/bin/sh
        # Needs clang and wasm-ld, such as those that come with Swift.
        set -eu
        cd "$(dirname "$0")"
        clang --target=wasm32 -Os -Wall -mbulk-memory -ffreestanding -nostdlib \
            -Wl,--no-entry,--strip-all,--stack-first,-z,stack-size=32768 ./*.c -o NAME.wasm
        """#,
    ]
}
