import CairnKit
import StudiesContract

/// The files of the log of uses, each named by its time.
struct UseFiles: Sendable {
    static let declaration = StoreDeclaration("study-queries")
    /// Eight bytes each, within `StoreFolder.valueBytesMax`.
    static let marksMax = 500_000

    private let store: FeatureStore<WireStudyUse>

    init(_ context: NodeContext) throws {
        store = try FeatureStore(
            Self.declaration, context, encode: { Wire.encode($0) }, decode: Self.decode)
    }

    static func decode(_ bytes: [UInt8]) throws -> WireStudyUse {
        try Wire.decode(WireStudyUse.self, from: bytes, what: "use", limitBytes: bytes.count)
    }

    var revision: UInt64 { store.revision }

    /// The oldest first.
    func all() throws -> [WireStudyUse] { try store.all().sorted { $0.key < $1.key }.map(\.value) }

    /// Adds a use, or replaces it.
    func write(_ use: WireStudyUse) throws {
        for part in use.parts {
            try store.write(part, as: try Identifier(field: Self.name(part), of: "use"))
        }
    }

    /// Rewrites the uses that `change` changes.
    func rewrite(_ change: (WireStudyUse) throws -> WireStudyUse) throws {
        for (name, use) in try store.all() {
            let changed = try change(use)
            if changed != use { try store.write(changed, as: name) }
        }
    }

    /// The time, then a part's number, with all ones for a whole use or its last part.
    private static func name(_ use: WireStudyUse) -> [UInt8] {
        let part = use.isPart ? [UInt8](use.query) : [UInt8](repeating: 0xff, count: 8)
        return withUnsafeBytes(of: use.atMs.bigEndian) { [UInt8]($0) } + part
    }
}

extension WireStudyUse {
    /// Whether this entry only lists patients for the use that follows. Its `query` then holds the
    /// part's number.
    var isPart: Bool { query.count == 8 }

    /// The same in pieces that fit a file, of which the last is the use itself.
    var parts: [WireStudyUse] {
        var rest = self
        var parts = [WireStudyUse]()
        while rest.added.count + rest.removed.count > UseFiles.marksMax {
            var part = rest
            part.query = withUnsafeBytes(of: UInt64(parts.count).bigEndian) { [UInt8]($0) }.field
            part.added = Array(rest.added.prefix(UseFiles.marksMax))
            part.removed = Array(rest.removed.prefix(UseFiles.marksMax - part.added.count))
            rest.added.removeFirst(part.added.count)
            rest.removed.removeFirst(part.removed.count)
            parts.append(part)
        }
        return parts + [rest]
    }
}
