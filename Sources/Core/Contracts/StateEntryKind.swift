import LedgerCore
package import SwiftProtobuf

/// A kind of state entry as users name it, such as `record` in `cairn proof --state record ID`.
package struct StateEntryKind: Sendable, Equatable {
    /// The word for it in commands and routes.
    package let rawValue: String
    /// Bytes of an entry's id.
    package let idBytes: Int
    /// The bytes of a key before the id.
    package let prefix: [UInt8]
    /// One line about a value at a time in ms since 1970; `nil` if it cannot be decoded.
    package let describe: @Sendable (_ value: [UInt8], _ timeMs: UInt64) -> String?

    /// A kind whose values have no description.
    package init(_ rawValue: String, prefix: [UInt8], idBytes: Int) {
        self.rawValue = rawValue
        self.prefix = prefix
        self.idBytes = idBytes
        describe = { _, _ in nil }
    }

    /// A kind whose values are messages.
    package init<Value: SwiftProtobuf.Message>(
        _ rawValue: String, prefix: [UInt8], idBytes: Int,
        describe: @escaping @Sendable (Value, _ timeMs: UInt64) -> String
    ) {
        self.rawValue = rawValue
        self.prefix = prefix
        self.idBytes = idBytes
        self.describe = { bytes, timeMs in
            let value = try? Wire.entry(Value.self, from: bytes)
            return value.map { describe($0, timeMs) }
        }
    }

    /// The key of an entry of this kind; `nil` if the id has another length.
    package func key(_ id: [UInt8]) -> [UInt8]? { id.count == idBytes ? prefix + id : nil }

    package static func == (a: Self, b: Self) -> Bool { a.rawValue == b.rawValue }
}
