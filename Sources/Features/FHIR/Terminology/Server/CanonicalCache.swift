package import CairnKit

/// The canonical URL and business version of a terminology resource.
package struct Canonical: Hashable, Sendable, CustomStringConvertible {
    package let url: String
    package var version: String?

    /// Parses `url` or `url|version`; a version that is given separately wins.
    package init(_ text: String, version: String? = nil) {
        let parts = text.split(separator: "|", maxSplits: 1).map(String.init)
        url = parts.first ?? ""
        self.version = version ?? parts.dropFirst().first
    }

    /// That of a resource.
    package init(of resource: JSONView) {
        url = resource["url"]?.string ?? ""
        version = resource["version"]?.string
    }

    package var description: String { version.map { "\(url)|\($0)" } ?? url }

    /// Whether this is what a reference asks for, which may leave the version open.
    func satisfies(_ wanted: Canonical) -> Bool {
        !url.isEmpty && url == wanted.url && (wanted.version ?? version) == version
    }

    /// Orders versions by the numbers in them, so that 1.10 follows 1.9.
    package func precedes(_ other: Canonical) -> Bool {
        numbers.lexicographicallyPrecedes(other.numbers)
    }

    private var numbers: [Int] {
        (version ?? "").split { !$0.isNumber }.compactMap { Int($0) }
    }
}

/// A service that has terminology resources which are not records.
package protocol CanonicalSource: Sendable {
    /// The ValueSet or CodeSystem with a canonical.
    func resource(_ type: String, _ wanted: Canonical) async throws -> JSONView?
}

/// Remembers the canonical of each stored terminology resource. The search index has no `url`, so
/// without it every lookup would decrypt all resources of a type. It holds no content and grants no
/// access: each request lists and opens the resources through its own reader.
final class CanonicalCache: Sendable {
    private let known = Mutex<[Identifier: (version: UInt32, canonical: Canonical)]>([:])

    subscript(row: VersionRow) -> Canonical? {
        known.withLock { $0[row.record] }.flatMap { $0.version == row.version ? $0.canonical : nil }
    }

    func keep(_ canonical: Canonical, of row: VersionRow) {
        known.withLock { $0[row.record] = (row.version, canonical) }
    }
}
