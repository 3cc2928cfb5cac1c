import LedgerCore
import NodeSupport
import Synchronization

/// The addresses that other nodes have announced, kept in `DIR/peer/addresses`.
final class AddressBook: Sendable {
    struct Entry {
        let url: String
        /// Of the announcement; 0 for an address from etcd.
        let timeMs: UInt64
    }

    private let path: String
    private let entries: Mutex<[Identifier: Entry]>

    /// A host name of 253 bytes with scheme, port and a path.
    private static let urlBytesMax = 512
    /// Some thousand nodes.
    private static let fileBytesMax = 4 << 20

    init(_ directory: DataDirectory) {
        path = directory.peer + "/addresses"
        let bytes = try? FileSystem.read(path, limitBytes: Self.fileBytesMax)
        var known = [Identifier: Entry]()
        for line in String(decoding: bytes ?? [], as: UTF8.self).split(separator: "\n") {
            let parts = line.split(separator: " ").map(String.init)
            guard parts.count >= 2, let node = Identifier(hex: parts[0]) else { continue }
            known[node] = Entry(url: parts[1], timeMs: parts.last.flatMap { UInt64($0) } ?? 0)
        }
        entries = Mutex(known)
    }

    var nodes: [Identifier] { entries.withLock { Array($0.keys) } }

    func entry(of node: Identifier) -> Entry? { entries.withLock { $0[node] } }

    /// Whether a text can be a node's address.
    static func accepts(_ url: String) -> Bool {
        url.hasPrefix("https://") && url.utf8.count <= urlBytesMax
            && url.utf8.allSatisfy { (0x21...0x7e).contains($0) }
    }

    /// Without the file, a restarted node learns the addresses again from etcd or a relay.
    func add(_ news: [(node: Identifier, url: String)], atMs timeMs: UInt64) {
        entries.withLock { entries in
            for (node, url) in news { entries[node] = Entry(url: url, timeMs: timeMs) }
            let lines = entries.map { "\($0) \($1.url) \($1.timeMs)\n" }.sorted()
            FailureLog.attempt("saving peers' addresses") {
                try FileSystem.writePrivate(Array(lines.joined().utf8), to: path)
            }
        }
    }
}
