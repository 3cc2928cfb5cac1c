/// An answer without what differs between any two servers: moments, ports, cursors, the forms'
/// tokens, and ids that they draw. Each becomes one sign, whatever it is; all else stays.
enum Masked {
    static func text(_ bytes: some Sequence<UInt8>) -> String {
        let bytes = Array(bytes)
        var masked: [UInt8] = []
        var place = 0
        while place < bytes.count {
            let length = mayBeOwn(bytes, at: place) ? own(bytes[place...]) : 0
            masked.append(length > 0 ? UInt8(ascii: "#") : bytes[place])
            place += max(length, 1)
        }
        return String(decoding: masked, as: UTF8.self)
    }

    /// Rules out most places cheaply: `own` is slow in unoptimised code.
    private static func mayBeOwn(_ bytes: [UInt8], at place: Int) -> Bool {
        guard place + 2 < bytes.count else { return false }
        let first = bytes[place]
        let second = bytes[place + 1]
        if first == UInt8(ascii: "_") || first == UInt8(ascii: "u") { return true }
        if first == UInt8(ascii: "-") { return second == UInt8(ascii: "s") }
        return isHex(first) && isHex(second) && isHex(bytes[place + 2])
    }

    /// How many bytes at the start are the server's own.
    private static func own(_ rest: ArraySlice<UInt8>) -> Int {
        let leads = ["_cursor=", "127.0.0.1:", "127.0.0.1%3A", "-seen\" value=\""]
        for lead in leads where rest.starts(with: lead.utf8) {
            return lead.utf8.count + rest.dropFirst(lead.utf8.count).prefix(while: isWord).count
        }
        if rest.starts(with: "urn:uuid:".utf8) { return min(rest.count, 45) }
        guard let first = rest.first, isHex(first) else { return 0 }
        let instant = rest.prefix(24)
        if instant.count == 24, instant.last == UInt8(ascii: "Z"),
            instant[instant.startIndex + 10] == UInt8(ascii: "T"),
            instant[instant.startIndex + 19] == UInt8(ascii: ".")
        {
            return 24
        }
        let run = rest.prefix(65).prefix(while: isHex)
        if run.count == 32 || run.count == 64 { return run.count }
        // Milliseconds since 1970.
        return run.count == 13 && run.allSatisfy { $0 < UInt8(ascii: "a") } ? 13 : 0
    }

    private static func isHex(_ byte: UInt8) -> Bool {
        byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9")
            || byte >= UInt8(ascii: "a") && byte <= UInt8(ascii: "f")
    }

    private static func isWord(_ byte: UInt8) -> Bool {
        isHex(byte) || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
            || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_")
    }
}
