extension ProjectTemplate {
    static let swiftFiles = [
        "Program.swift": #"""
        // A counter for each member. Every exported function is a method.

        /// Adds the input to the counter of the caller's member.
        @_expose(wasm, "add") @_cdecl("add")
        func add() {
            let member = Cairn.caller.member
            let sum = (Cairn.get(member).map(number) ?? 0) + number(Cairn.input)
            guard sum <= 1_000_000 else { Cairn.refuse("too-large") }
            Cairn.set(member, decimal(sum))
            Cairn.event("added", Cairn.input)
            Cairn.output(decimal(sum))
        }

        @_expose(wasm, "total") @_cdecl("total")
        func total() {
            Cairn.output(Cairn.get(Cairn.caller.member) ?? bytes("0"))
        }
        """#,
        "Cairn.swift": #"""
        // The ledger's interface, for Embedded Swift.

        typealias Bytes = [UInt8]

        enum Cairn {
            static var input: Bytes { read(hostInput) ?? [] }
            /// The caller's member and person, 16 bytes each.
            static var caller: (member: Bytes, person: Bytes) {
                var ids = Bytes(repeating: 0, count: 32)
                hostCaller(&ids)
                return (Bytes(ids[..<16]), Bytes(ids[16...]))
            }
            /// The block's time, in milliseconds since 1970.
            static var timeMs: Int64 { hostTime() }

            static func hasRole(_ role: StaticString) -> Bool {
                hostHasRole(role.utf8Start, role.utf8CodeUnitCount) != 0
            }

            static func get(_ key: Bytes) -> Bytes? { read { hostGet(key, key.count, $0, $1) } }

            /// An empty value deletes the entry.
            static func set(_ key: Bytes, _ value: Bytes) {
                hostSet(key, key.count, value, value.count)
            }

            static func output(_ data: Bytes) { hostOutput(data, data.count) }

            static func event(_ name: StaticString, _ data: Bytes) {
                hostEvent(name.utf8Start, name.utf8CodeUnitCount, data, data.count)
            }

            /// Ends the call, and undoes its writes and events.
            static func refuse(_ reason: StaticString) -> Never {
                while true { hostRefuse(reason.utf8Start, reason.utf8CodeUnitCount) }
            }

            private static func read(_ copy: (UnsafeMutableRawPointer?, Int) -> Int) -> Bytes? {
                let count = copy(nil, 0)
                guard count >= 0 else { return nil }
                var bytes = Bytes(repeating: 0, count: count)
                _ = copy(&bytes, count)
                return bytes
            }
        }

        func bytes(_ text: StaticString) -> Bytes { text.withUTF8Buffer { Bytes($0) } }

        func decimal(_ number: UInt64) -> Bytes {
            var (digits, rest) = (Bytes(), number)
            repeat {
                digits.append(UInt8(ascii: "0") + UInt8(rest % 10))
                rest /= 10
            } while rest > 0
            return digits.reversed()
        }

        /// The value of 1 to 18 decimal digits; refuses anything else.
        func number(_ digits: Bytes) -> UInt64 {
            let values = digits.map { $0 &- UInt8(ascii: "0") }
            guard (1...18).contains(values.count), values.allSatisfy({ $0 < 10 }) else {
                Cairn.refuse("not-a-number")
            }
            return values.reduce(0) { $0 * 10 + UInt64($1) }
        }

        @_extern(wasm, module: "cairn", name: "input") @_extern(c)
        func hostInput(_: UnsafeMutableRawPointer?, _: Int) -> Int
        @_extern(wasm, module: "cairn", name: "output") @_extern(c)
        func hostOutput(_: UnsafeRawPointer, _: Int)
        @_extern(wasm, module: "cairn", name: "get") @_extern(c)
        func hostGet(_: UnsafeRawPointer, _: Int, _: UnsafeMutableRawPointer?, _: Int) -> Int
        @_extern(wasm, module: "cairn", name: "set") @_extern(c)
        func hostSet(_: UnsafeRawPointer, _: Int, _: UnsafeRawPointer, _: Int)
        @_extern(wasm, module: "cairn", name: "caller") @_extern(c)
        func hostCaller(_: UnsafeMutableRawPointer)
        @_extern(wasm, module: "cairn", name: "has_role") @_extern(c)
        func hostHasRole(_: UnsafeRawPointer, _: Int) -> Int
        @_extern(wasm, module: "cairn", name: "time") @_extern(c)
        func hostTime() -> Int64
        @_extern(wasm, module: "cairn", name: "event") @_extern(c)
        func hostEvent(_: UnsafeRawPointer, _: Int, _: UnsafeRawPointer, _: Int)
        @_extern(wasm, module: "cairn", name: "refuse") @_extern(c)
        func hostRefuse(_: UnsafeRawPointer, _: Int)
        """#,
        "runtime.c": #"""
        // What Embedded Swift needs of a C library.
        #include <stddef.h>
        #include <stdint.h>

        extern char __heap_base;
        static size_t next = (size_t)&__heap_base;

        // Each call runs in a new instance, so nothing is ever freed.
        int posix_memalign(void **result, size_t alignment, size_t size) {
            size_t start = (next + alignment - 1) & -alignment;
            if (__builtin_add_overflow(start, size, &next)) __builtin_trap();
            size_t needed = next / 65536 + 1, pages = __builtin_wasm_memory_size(0);
            if (needed > pages && __builtin_wasm_memory_grow(0, needed - pages) == (size_t)-1)
                __builtin_trap();
            *result = (void *)start;
            return 0;
        }

        void free(void *memory) {}

        void *memmove(void *to, const void *from, size_t size) {
            return __builtin_memmove(to, from, size);
        }

        int memcmp(const void *left, const void *right, size_t size) {
            const unsigned char *a = left, *b = right;
            for (; size; a++, b++, size--)
                if (*a != *b) return *a - *b;
            return 0;
        }

        // A 128-bit product, with which Swift checks 64-bit ones for overflow.
        // Not optimised, or the compiler could turn its body into a call to itself.
        __attribute__((optnone)) __uint128_t __multi3(__uint128_t a, __uint128_t b) {
            uint64_t x = a, y = b, x0 = (uint32_t)x, x1 = x >> 32, y0 = (uint32_t)y, y1 = y >> 32;
            uint64_t first = x1 * y0 + (x0 * y0 >> 32), second = x0 * y1 + (uint32_t)first;
            uint64_t high = x1 * y1 + (first >> 32) + (second >> 32);
            high += (uint64_t)(a >> 64) * y + (uint64_t)(b >> 64) * x;
            return (__uint128_t)high << 64 | x * y;
        }
        """#,
        "build.sh": #"""
        #!/bin/sh
        # Needs swiftc, clang and wasm-ld, all from Swift 6.3 or newer.
        set -eu
        cd "$(dirname "$0")"
        trap 'rm -f program.o runtime.o' EXIT
        swiftc -target wasm32-unknown-none-wasm -Osize -wmo -parse-as-library \
            -enable-experimental-feature Embedded -enable-experimental-feature Extern \
            -Xfrontend -disable-stack-protector -Xcc -mbulk-memory \
            -module-name Program -c ./*.swift -o program.o
        clang --target=wasm32 -Os -mbulk-memory -c runtime.c
        wasm-ld --no-entry --strip-all --stack-first -z stack-size=32768 \
            program.o runtime.o -o NAME.wasm
        """#,
    ]
}
