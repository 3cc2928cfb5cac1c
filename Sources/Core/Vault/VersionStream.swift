package import LedgerCore
import Threads

/// A range of a version's content in pieces of about 1 MiB, in constant memory: a piece, and a pack
/// only where it had to be rebuilt from fragments and no copy can be kept. Every chunk is checked
/// before it is handed out.
package struct VersionStream: AsyncSequence, Sendable {
    package typealias Element = [UInt8]
    package typealias Failure = any Error

    let vault: Vault
    let located: Vault.Located
    let range: Range<Int>

    package func makeAsyncIterator() -> AsyncIterator {
        AsyncIterator(vault: vault, located: located, rest: range)
    }

    package struct AsyncIterator: AsyncIteratorProtocol {
        let vault: Vault
        let located: Vault.Located
        var rest: Range<Int>
        private var index = 0
        private var source: PackSource?
        private var inner: InnerPack?
        /// Whether the range is small enough to read without fetching the whole pack.
        private let isGlance: Bool

        init(vault: Vault, located: Vault.Located, rest: Range<Int>) {
            self.vault = vault
            self.located = located
            self.rest = rest
            isGlance = rest.count <= Limits.glanceBytes && rest.count < located.contentSize
        }

        package mutating func next() async throws -> [UInt8]? {
            guard !rest.isEmpty else { return nil }
            while located.locations[index].content.contentRange.upperBound <= rest.lowerBound {
                index += 1
                source = nil
            }
            let location = try vault.current(located.locations[index])
            let start = location.content.contentRange.lowerBound
            // Pieces end where chunks do.
            let end =
                start + ((rest.lowerBound - start) / Limits.streamPieceBytes + 1)
                * Limits.streamPieceBytes
            let part =
                rest
                .lowerBound..<Swift.min(
                    end, rest.upperBound, location.content.contentRange.upperBound)
            let (piece, used) = try await read(part, of: location)
            source = used
            // Drop the pack from memory, so that a slow reader does not pin it.
            if case .memory = used, vault.cache.holds(location.pack) { source = nil }
            rest = part.upperBound..<rest.upperBound
            return piece
        }

        /// Reads from the current source if possible, else from the cache or fragments, and returns
        /// the source that was used.
        private mutating func read(
            _ part: Range<Int>, of location: Location
        ) async throws -> ([UInt8], PackSource?) {
            let entry = location.content
            let keys = located.keys
            if let source,
                let piece = try? await BlockingPool.run({
                    try Vault.openPart(part, of: entry, keys, source)
                })
            {
                return (piece, source)
            }
            if isGlance, let piece = await vault.glance(part, of: location, keys) {
                return (piece, nil)
            }
            if let piece = await readInner(part, of: location) { return (piece, nil) }
            return try await vault.withPack(location.pack) { source in
                (try Vault.openPart(part, of: entry, keys, source), source)
            }
        }

        /// Reads from a pack of which no copy is kept.
        private mutating func readInner(
            _ part: Range<Int>, of location: Location
        ) async -> [UInt8]? {
            if inner?.record.pack != location.pack { inner = await vault.innerPack(of: location) }
            guard let pack = inner else { return nil }
            return await vault.open(part, of: location.content, located.keys, in: pack)
        }
    }
}

extension Vault {
    /// Streams a range of a version's content. Throws `refused` where it reaches beyond the
    /// content.
    package func openStream(_ locator: Identifier, _ range: Range<Int>) throws -> VersionStream {
        let located = try locate(locator)
        try located.check(range)
        return VersionStream(vault: self, located: located, range: range)
    }
}
