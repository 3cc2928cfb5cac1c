/// The Merkle tree for selective disclosure of elements (docs/reference/proof-format.md,
/// "Disclosures").
///
/// Each element is a line of text, hashed with its own salt so that a hidden one cannot be guessed.
/// Leaves are mixed with padding and sorted by hash, so a position reveals nothing about its
/// element, and the size only bounds their number.
package struct ElementTree: Sendable {
    /// The minimum leaf count, so that small resources look alike.
    package static let leavesMin = 16
    /// Beyond what FHIR resources have, and few enough to be hashed in a fraction of a second.
    package static let leavesMax = 65_536

    private let secret: Digest
    /// By element, in the order in which they were added.
    private var hashes: [Digest] = []

    package init(secret: Digest) {
        self.secret = secret
        hashes.reserveCapacity(2 * ElementTree.leavesMin)
    }

    /// Adds the next element.
    package mutating func add(_ line: [UInt8]) {
        hashes.append(ElementTree.hash(line, salt: salt(hashes.count)))
    }

    /// An element's salt. All salts derive from one secret, and none reveals another.
    package func salt(_ element: Int) -> Digest {
        let number = UInt32(truncatingIfNeeded: element).bigEndian
        return withUnsafeBytes(of: number) { Domain.elementSalt.digest(secret, rest: $0) }
    }

    /// An element as a leaf.
    package static func hash(_ line: [UInt8], salt: Digest) -> Digest {
        Domain.element.digest(salt, line)
    }

    /// Leaves of the tree: a power of two.
    package var size: Int {
        var size = ElementTree.leavesMin
        while size < hashes.count { size *= 2 }
        return size
    }

    /// The root over all leaves.
    package var root: Digest {
        var leaves = all
        leaves.sort()
        return ElementTree.root(leaves[...])
    }

    /// The elements' hashes, padded with unused salts, which are indistinguishable from hashes.
    private var all: [Digest] { hashes + (hashes.count..<size).map(salt) }

    private static func root(_ leaves: ArraySlice<Digest>) -> Digest {
        var level = Array(leaves)
        while level.count > 1 {
            for index in 0..<level.count / 2 {
                level[index] = TreeHash.node(level[2 * index], level[2 * index + 1])
            }
            level.removeLast(level.count / 2)
        }
        return level.first ?? TreeHash.empty
    }
}

// MARK: Pieces

extension ElementTree {
    /// One disclosed element, or a maximal subtree without any.
    package struct Piece: Hashable, Sendable {
        /// The first of its leaves.
        package let place: Int
        /// A power of two; 1 for an element.
        package let leaves: Int
        package let hash: Digest
        /// Which element it shows, by its number.
        package let element: Int?

        package init(place: Int, leaves: Int, hash: Digest, element: Int?) {
            self.place = place
            self.leaves = leaves
            self.hash = hash
            self.element = element
        }
    }

    /// Why pieces are not a whole tree.
    package enum Fault: Error {
        /// They are not in the order of their places.
        case disordered
        /// The pieces leave a gap.
        case missing
        /// A piece overlaps another or lies beyond the tree.
        case added
        /// A piece is no subtree, or could be larger.
        case malformed
    }

    /// The whole tree in pieces that show these elements, by their numbers, and no other.
    package func pieces(showing shown: Set<Int>) -> [Piece] {
        let leaves = all.enumerated().sorted { $0.element < $1.element }
        var pieces = [Piece]()
        func cut(_ range: Range<Int>) {
            let isShown = leaves[range].contains { shown.contains($0.offset) }
            if isShown, range.count > 1 {
                let middle = range.lowerBound + range.count / 2
                cut(range.lowerBound..<middle)
                cut(middle..<range.upperBound)
                return
            }
            pieces.append(
                Piece(
                    place: range.lowerBound, leaves: range.count,
                    hash: ElementTree.root(leaves[range].map(\.element)[...]),
                    element: isShown ? leaves[range.lowerBound].offset : nil))
        }
        cut(0..<leaves.count)
        return pieces
    }

    /// Recomputes the root of a tree of `size` leaves from its pieces.
    package static func root(of pieces: [Piece], size: Int) throws(Fault) -> Digest {
        guard zip(pieces, pieces.dropFirst()).allSatisfy({ $0.place <= $1.place }) else {
            throw .disordered
        }
        var end = 0
        for piece in pieces {
            guard piece.place <= end else { throw .missing }
            guard piece.place == end else { throw .added }
            end += piece.leaves
        }
        guard end >= size else { throw .missing }
        guard end == size else { throw .added }
        var joined = [(leaves: Int, hash: Digest, shows: Bool)]()
        for piece in pieces {
            joined.append((piece.leaves, piece.hash, piece.element != nil))
            while joined.count > 1,
                joined[joined.count - 2].leaves == joined[joined.count - 1].leaves
            {
                let right = joined.removeLast()
                let left = joined.removeLast()
                guard left.shows || right.shows else { throw .malformed }
                joined.append((2 * left.leaves, TreeHash.node(left.hash, right.hash), true))
            }
        }
        guard joined.count == 1, let whole = joined.first else { throw .malformed }
        return whole.hash
    }
}
