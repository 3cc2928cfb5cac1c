/// The file form of a disclosure: a magic line, the canonical encoding, and SHA-256 over all before
/// it.
package enum DisclosureFile {
    /// The first line.
    package static let magic = Array("cairn-disclosure-1\n".utf8)

    /// The file of a disclosure.
    package static func bytes(_ disclosure: WireDisclosure) -> [UInt8] {
        let body = magic + Wire.encode(disclosure)
        return body + Digest.sha256(body).bytes
    }

    /// Reads a file; any altered byte is refused here already.
    package static func read(_ bytes: [UInt8]) throws(MalformedBytes) -> WireDisclosure {
        let what = "disclosure"
        guard bytes.count <= WireLimit.proofBytes else { throw MalformedBytes(what, .oversize) }
        let end = bytes.count - Digest.size
        guard end > magic.count, bytes.starts(with: magic) else {
            throw MalformedBytes(what, .badField)
        }
        guard Digest.sha256(Array(bytes[..<end])).bytes == Array(bytes[end...]) else {
            throw MalformedBytes(what, .notCanonical)
        }
        return try Wire.decode(
            WireDisclosure.self, from: Array(bytes[magic.count..<end]), what: what,
            limitBytes: WireLimit.proofBytes)
    }
}

extension ElementTree.Piece {
    /// Reads a piece; `element` is its number among those that are shown.
    package init(_ wire: WireDisclosedPiece, element: Int) throws(MalformedBytes) {
        let isShown = !wire.element.isEmpty
        let leaves = isShown ? 1 : Int(wire.leaves)
        guard leaves > 0, leaves <= ElementTree.leavesMax, leaves & (leaves - 1) == 0,
            isShown ? wire.hash.isEmpty && wire.leaves == 0 : wire.salt.isEmpty
        else { throw MalformedBytes("disclosure", .badField) }
        let bytes = try Digest(field: isShown ? wire.salt : wire.hash, of: "disclosure")
        self.init(
            place: Int(wire.place), leaves: leaves,
            hash: isShown ? ElementTree.hash(Array(wire.element.utf8), salt: bytes) : bytes,
            element: isShown ? element : nil)
    }
}
