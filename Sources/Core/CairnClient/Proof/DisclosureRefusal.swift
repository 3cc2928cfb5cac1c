import LedgerCore

/// Why a disclosure does not hold, where its proof does.
package typealias DisclosureRefusal = VerifierRefusal<DisclosureFault>

/// What does not hold. The raw values are stable, and stand in docs/reference/proof-format.md.
package enum DisclosureFault: String, Sendable, CaseIterable {
    /// The file is no disclosure, or a byte of it was altered.
    case damaged = "disclosure-damaged"
    /// The proof is of no record, or of a version that was committed to as a whole.
    case notByElements = "not-by-elements"
    /// What is shown is not a path with a value.
    case elementMalformed = "element-malformed"
    /// The pieces are not in the order of their places.
    case elementDisordered = "element-disordered"
    /// A place of the tree is neither shown nor hidden: something was taken out.
    case elementMissing = "element-missing"
    /// A place of the tree is taken twice: something was put in.
    case elementAdded = "element-added"
    /// Path, value or hash is not what was stamped.
    case elementAltered = "element-altered"
    /// Two elements cannot be in one resource.
    case elementContradicts = "element-contradicts"
    /// It is not shown what kind of resource this is.
    case resourceTypeHidden = "resource-type-hidden"

    init(_ fault: ElementTree.Fault) {
        switch fault {
        case .disordered: self = .elementDisordered
        case .missing: self = .elementMissing
        case .added: self = .elementAdded
        case .malformed: self = .damaged
        }
    }
}
