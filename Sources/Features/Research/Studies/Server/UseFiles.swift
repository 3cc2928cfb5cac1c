import CairnKit
import StudiesContract

/// The files of the log of uses, each named by its time.
struct UseFiles: Sendable {
    static let declaration = StoreDeclaration("study-queries")
    /// Where Cairn 0.5.0 kept them, with names and an encryption of their own.
    static let formerFolderName = "study-uses"
    /// Eight bytes each, within `StoreFolder.valueBytesMax`.
    static let marksMax = 500_000
    /// Of a former file: eight bytes each for 30 million patients.
    private static let formerBytesMax = 256 << 20

    private let store: FeatureStore<WireStudyUse>
    private let formerFolder: String
    private let seal: AccessSeal

    init(_ context: NodeContext) throws {
        store = try FeatureStore(
            Self.declaration, context, encode: { Wire.encode($0) }, decode: Self.decode)
        formerFolder = context.configuration.directory.path + "/" + Self.formerFolderName
        seal = AccessSeal(context.identity)
    }

    private static func decode(_ bytes: [UInt8]) throws -> WireStudyUse {
        try Wire.decode(WireStudyUse.self, from: bytes, what: "use", limitBytes: formerBytesMax)
    }

    var revision: UInt64 { store.revision }

    /// The oldest first, with those that are not migrated yet.
    func all() throws -> [WireStudyUse] {
        let uses = try store.all().values + former().flatMap(\.parts)
        return Dictionary(uses.map { (Self.name($0), $0) }) { stored, _ in stored }
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value)
    }

    /// Adds a use, or replaces it.
    func write(_ use: WireStudyUse) throws {
        for part in use.parts {
            try store.write(part, as: try Identifier(field: Self.name(part), of: "use"))
        }
    }

    /// Rewrites the uses that `change` changes. A replica gets those of the store from its primary.
    func rewrite(isPrimary: Bool, _ change: (WireStudyUse) throws -> WireStudyUse) throws {
        for use in try former() {
            let changed = try change(use)
            guard changed != use else { continue }
            try FileSystem.write(
                try seal.seal(Wire.encode(changed), number: Self.formerBinding(use.atMs)),
                to: "\(formerFolder)/\(use.atMs)", mode: 0o600)
        }
        guard isPrimary else { return }
        for (name, use) in try store.all() {
            let changed = try change(use)
            if changed != use { try store.write(changed, as: name) }
        }
    }

    /// Moves the files of Cairn 0.5.0 into the store. It may be interrupted and repeated.
    func migrate() throws {
        for use in try former() {
            try write(use)
            try FileSystem.remove("\(formerFolder)/\(use.atMs)")
        }
    }

    /// The time, then a part's number, with all ones for a whole use or its last part.
    private static func name(_ use: WireStudyUse) -> [UInt8] {
        let part = use.isPart ? [UInt8](use.query) : [UInt8](repeating: 0xff, count: 8)
        return withUnsafeBytes(of: use.atMs.bigEndian) { [UInt8]($0) } + part
    }

    private static func formerBinding(_ number: UInt64) -> UInt64 { number | 1 << 62 }

    private func former() throws -> [WireStudyUse] {
        guard FileSystem.exists(formerFolder) else { return [] }
        return try FileSystem.names(in: formerFolder).compactMap { UInt64($0) }.map { number in
            let file = try FileSystem.read(
                "\(formerFolder)/\(number)", limitBytes: Self.formerBytesMax)
            do {
                return try Self.decode(try seal.open(file, number: Self.formerBinding(number)))
            } catch {
                throw NodeError(
                    .damaged, "the file \(Self.formerFolderName)/\(number) cannot be decrypted",
                    hint: "restore it to the node's data directory from a backup")
            }
        }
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
