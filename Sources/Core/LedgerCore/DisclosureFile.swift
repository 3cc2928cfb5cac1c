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

extension WireDisclosure {
    /// Shows some of a content's elements, without a proof of its transaction.
    package init(
        _ content: [UInt8], secret: Digest, elements: Commitment.Elements,
        showing isShown: ([UInt8]) -> Bool
    ) {
        var tree = ElementTree(secret: secret)
        var lines = [[UInt8]]()
        _ = elements { line in
            tree.add(line)
            lines.append(line)
        }
        self.init()
        whole = Commitment(content: content, secret: secret).value.bytes.field
        size = UInt32(tree.size)
        pieces = tree.pieces(showing: Set(lines.indices.filter { isShown(lines[$0]) })).map {
            var wire = WireDisclosedPiece()
            wire.place = UInt32($0.place)
            if let element = $0.element {
                wire.salt = tree.salt(element).bytes.field
                wire.element = String(decoding: lines[element], as: UTF8.self)
            } else {
                wire.leaves = UInt32($0.leaves)
                wire.hash = $0.hash.bytes.field
            }
            return wire
        }
    }

    /// The elements that it shows.
    package var lines: [[UInt8]] { pieces.map { Array($0.element.utf8) }.filter { !$0.isEmpty } }

    /// Whether they are elements of the committed content.
    package func opens(_ commitment: Commitment) -> Bool {
        let read = try? pieces.enumerated().map { try ElementTree.Piece($1, element: $0) }
        guard let read, let whole = Digest(whole),
            let root = try? ElementTree.root(of: read, size: Int(size))
        else { return false }
        return Commitment(whole: whole, root: root) == commitment
    }
}
