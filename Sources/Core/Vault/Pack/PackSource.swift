/// Where the bytes of a pack are read from: its fragments in place, its sealed copy in the cache,
/// memory after it was rebuilt from fragments, or some of these.
package enum PackSource: Sendable {
    case fragments(OwnFragments)
    case file(FileHandle)
    case memory([UInt8])
    /// Parts of it that were read alone, by where they begin.
    case parts([Int: [UInt8]])
    /// The replacement of the pack that is being read.
    indirect case moved(PackSource, PackMoves.Move)

    package func read(_ range: Range<Int>) throws(VaultError) -> ArraySlice<UInt8> {
        switch self {
        case .fragments(let fragments): return try fragments.read(range)[...]
        case .file(let file): return try file.read(at: range.lowerBound, count: range.count)[...]
        case .memory(let bytes):
            guard range.upperBound <= bytes.count else {
                throw .damaged(place: "a rebuilt pack", reason: "shorter than the catalogue says")
            }
            return bytes[range]
        case .parts(let parts):
            guard let bytes = parts[range.lowerBound], bytes.count == range.count else {
                throw .damaged(place: "a pack", reason: "this part of it was not read")
            }
            return bytes[...]
        case .moved(let source, let move): return try source.read(move.range(range))
        }
    }
}
