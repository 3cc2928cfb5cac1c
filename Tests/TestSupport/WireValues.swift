/// Every value in a Protobuf encoding, whatever it means, each with its place among the fields:
/// what somebody compares who looks for something that transactions have in common.
package enum WireValues {
    /// The hash of each value with its place.
    package static func of(_ bytes: [UInt8]) -> [UInt64] {
        var values: [UInt64] = []
        read(bytes[...], 0xcbf2_9ce4_8422_2325, &values)
        return values
    }

    /// FNV-1a (RFC 9923), a word at a time.
    package static func mix(_ hash: UInt64, _ word: UInt64) -> UInt64 {
        (hash ^ word) &* 0x0000_0100_0000_01b3
    }

    /// Takes nothing of what is no message.
    private static func read(
        _ bytes: ArraySlice<UInt8>, _ place: UInt64, _ values: inout [UInt64]
    ) {
        let before = values.count
        var rest = bytes
        while !rest.isEmpty {
            let tag = varint(&rest)
            let number = varint(&rest)
            guard let tag, tag > 7, let number, tag & 7 == 0 || tag & 7 == 2 && number <= rest.count
            else { return values.removeLast(values.count - before) }
            let field = mix(place, tag)
            guard tag & 7 == 2 else {
                values.append(mix(field, number))
                continue
            }
            let value = rest.prefix(Int(number))
            rest = rest.dropFirst(Int(number))
            values.append(value.reduce(field) { mix($0, UInt64($1)) })
            read(value, field, &values)
        }
    }

    private static func varint(_ rest: inout ArraySlice<UInt8>) -> UInt64? {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 64, by: 7) {
            guard let byte = rest.popFirst() else { return nil }
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return value }
        }
        return nil
    }
}
