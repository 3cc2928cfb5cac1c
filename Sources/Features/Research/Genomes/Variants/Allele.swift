/// A change of bases at a 0-based position.
struct Allele: Hashable, Sendable {
    var start: Int
    var reference, alternate: Bytes

    init(start: Int, _ reference: String, _ alternate: String) {
        self.start = start
        self.reference = Bytes(reference.uppercased().utf8)
        self.alternate = Bytes(alternate.uppercased().utf8)
    }

    /// Without the bases that both sides share, first at the end and then at the start, so that
    /// every padding of a change gives the same allele (Tan, Abecasis and Kang, 2015).
    ///
    /// - Parameter keeping: 1 leaves the base that VCF needs on each side.
    func trimmed(keeping: Int = 0) -> Allele {
        var allele = self
        func canDrop(_ one: UInt8?, _ other: UInt8?) -> Bool {
            min(allele.reference.count, allele.alternate.count) > keeping && one == other
        }
        while canDrop(allele.reference.last, allele.alternate.last) {
            allele.reference.removeLast()
            allele.alternate.removeLast()
        }
        while canDrop(allele.reference.first, allele.alternate.first) {
            allele.reference.removeFirst()
            allele.alternate.removeFirst()
            allele.start += 1
        }
        return allele
    }

    /// Of a trimmed allele.
    var type: String {
        switch (reference.count, alternate.count) {
        case (0, _): "INS"
        case (_, 0): "DEL"
        case (1, 1): "SNP"
        case (let old, let new): old == new ? "MNP" : "INDEL"
        }
    }
}
