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
    var digits = Bytes()
    var rest = number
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
