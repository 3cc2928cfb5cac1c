import NodeSupport
import Synchronization

/// A configuration file whose changes count at once. It is read for each use, and parsed when it
/// differs.
package final class ParsedFile<Value: Sendable>: Sendable {
    private let path: String
    private let limitBytes: Int
    private let parse: @Sendable ([UInt8]) -> Value?
    private let last = Mutex<(bytes: [UInt8], value: Value)?>(nil)

    /// The file does not have the expected form.
    package struct Malformed: Error {}

    /// - Parameter parse: returns `nil` for a malformed file.
    package init(_ path: String, limitBytes: Int, parse: @escaping @Sendable ([UInt8]) -> Value?) {
        self.path = path
        self.limitBytes = limitBytes
        self.parse = parse
    }

    /// Its value at this moment; `nil` if there is no file.
    package func read() throws -> Value? {
        guard let bytes = try FileSystem.readIfPresent(path, limitBytes: limitBytes) else {
            return nil
        }
        if let known = last.withLock({ $0 }), known.bytes == bytes { return known.value }
        guard let value = parse(bytes) else { throw Malformed() }
        last.withLock { $0 = (bytes, value) }
        return value
    }
}
