import BackendHTTP
import LedgerCore
package import Vault

/// A backend that is an IPFS node: kubo, through its RPC API.
///
/// A fragment is a pinned file. A second pin, its *pointer*, is on a CID computed from the
/// fragment's name, and is named `PREFIX/NAME/CID/SIZE`. The pointer is made first and removed
/// last, so no pinned file is ever out of reach. See docs/design/vault.md.
package struct IPFSProvider: PinningBackend {
    private struct Pointer: Equatable {
        let cid: String
        let sizeBytes: Int
    }

    package let name: String
    package let jurisdiction: String?
    package var place: String { "\(kubo.api)/\(prefix)" }
    private let prefix: String
    let kubo: KuboClient
    /// Names in a page.
    var listedNames = Limits.listedKeys

    /// Keeps a pointer's name within kubo's 255 bytes.
    private static let prefixBytesMax = 64

    /// Throws `refused` for an invalid URL or prefix.
    ///
    /// - Parameter prefix: separates the backends that share a kubo.
    package init(
        name: String, api: String, prefix: String? = nil, tokenFile: String? = nil,
        jurisdiction: String? = nil
    ) throws(VaultError) {
        let api = api.hasSuffix("/") ? String(api.dropLast()) : api
        guard let url = HTTPURL(api), url.path.isEmpty, url.query == nil else {
            throw .refused(
                "ipfs of \(name) must be a URL without user or path, such as http://127.0.0.1:5001")
        }
        let prefix = prefix ?? "cairn"
        guard prefix.isPlain(also: "-._"), prefix.count <= Self.prefixBytesMax else {
            throw .refused("prefix of \(name) must have 1 to 64 letters, digits, '-', '.' or '_'")
        }
        self.name = name
        self.jurisdiction = jurisdiction
        self.prefix = prefix
        kubo = KuboClient(api: api, tokenFile: tokenFile, place: "storage backend \(name)")
    }

    /// Does nothing: the first request shows whether kubo is there.
    package func prepare() {}

    package func localFile(_ name: String) -> String? { nil }

    package func put(_ name: String, _ bytes: ArraySlice<UInt8>) async throws {
        try await mappingFailures {
            let file = key(name) + bytes
            let label = "\(prefix)/\(name)"
            let old = try await pointer(name)
            let new = Pointer(cid: try await kubo.add(file), sizeBytes: bytes.count)
            if old != new {
                if let old { try await kubo.unpin(old.cid) }
                try await kubo.pin(
                    pointerCID(name), .direct, as: "\(label)/\(new.cid)/\(new.sizeBytes)")
            }
            if try await pin(file, new.cid, as: label, verifying: old != nil) { return }
            // kubo never overwrites a block that it has. A corrupt root hides its leaves from the
            // first round.
            for _ in 1...2 {
                try await kubo.discard(new.cid)
                if try await pin(file, new.cid, as: label, verifying: true) { return }
            }
            throw kubo.away("kubo keeps corrupt blocks of \(new.cid); run `ipfs repo verify`")
        }
    }

    /// Pins a file that was added. Returns `false` if kubo's copy is corrupt.
    private func pin(
        _ file: [UInt8], _ cid: String, as label: String, verifying: Bool
    ) async throws -> Bool {
        do {
            // Pinning again would first remove the pin.
            if try await kubo.pinName(cid, .recursive) == nil {
                try await kubo.pin(cid, .recursive, as: label)
            }
        } catch is KuboClient.Failure {
            // The blocks were collected or discarded. Adding with a pin holds off the collector.
            _ = try await kubo.add(file, pinnedAs: label)
        }
        guard verifying else { return true }
        do { return try await kubo.call("cat?arg=\(cid)") == file } catch is KuboClient.Failure {
            return false
        }
    }

    package func get(_ name: String, _ range: Range<Int>?) async throws -> [UInt8]? {
        guard let file = try await pinned(name) else { return nil }
        let part = range?.clamped(to: 0..<file.sizeBytes) ?? 0..<file.sizeBytes
        guard !part.isEmpty else { return [] }
        do {
            let offset = Digest.size + part.lowerBound
            return try await kubo.call("cat?arg=\(file.cid)&offset=\(offset)&length=\(part.count)")
        } catch let failure as KuboClient.Failure {
            throw VaultError.damaged(place: kubo.place, reason: failure.summary)
        }
    }

    package func head(_ name: String) async throws -> Int? { try await pinned(name)?.sizeBytes }

    /// Unpins. The blocks stay until kubo collects garbage, and wherever else they were copied.
    package func delete(_ name: String) async throws {
        try await mappingFailures {
            guard let file = try await pointer(name) else { return }
            try await kubo.unpin(file.cid)
            try await kubo.unpin(pointerCID(name))
        }
    }

    /// kubo cannot page, so a page asks for the names with one first digit. A cursor is that digit,
    /// or the last name given.
    package func list(after cursor: String?) async throws -> ProviderPage {
        let cursor = cursor ?? "0"
        let start = "\(prefix)/\(cursor.prefix(1))"
        let labels = try await mappingFailures {
            try await kubo.pinNames("name=\(start)", .recursive)
        }
        let names = Set(labels).filter { $0.hasPrefix(start) }
            .map { String($0.dropFirst(prefix.count + 1)) }
            .filter { $0 > cursor && Digest(hex: $0) != nil }.sorted()
        let page = Array(names.prefix(listedNames))
        let nextDigit = "0123456789abcdef".map { String($0) }.first { $0 > cursor }
        return ProviderPage(names: page, next: names.count > page.count ? page.last : nextDigit)
    }

    /// Begins the fragment's file. A CID has one pin, so two backends must not share a file.
    private func key(_ name: String) -> [UInt8] {
        Digest.sha256(Array("\(prefix)/\(name)".utf8)).bytes
    }

    /// Base 16, version 1, raw, and an identity multihash of 32 bytes, which needs no block.
    private func pointerCID(_ name: String) -> String { "f01550020" + Hex.encode(key(name)) }

    private func pointer(_ name: String) async throws -> Pointer? {
        guard let label = try await kubo.pinName(pointerCID(name), .direct) else { return nil }
        let parts = label.split(separator: "/")
        guard parts.count == 4, parts[2].isPlain(), let size = Int(parts[3]),
            (0...Limits.fragmentBytes).contains(size)
        else { throw kubo.invalid }
        return Pointer(cid: String(parts[2]), sizeBytes: size)
    }

    /// A file without its pin counts as absent, so that it is repaired before it is collected.
    private func pinned(_ name: String) async throws -> Pointer? {
        try await mappingFailures {
            guard let file = try await pointer(name) else { return nil }
            return try await kubo.pinName(file.cid, .recursive) == nil ? nil : file
        }
    }

    private func mappingFailures<Value>(_ work: () async throws -> Value) async throws -> Value {
        do { return try await work() } catch let failure as KuboClient.Failure {
            let isFull = failure.message.contains("no space left")
            throw isFull ? VaultError.full(place: kubo.place) : kubo.away(failure.summary)
        }
    }
}
