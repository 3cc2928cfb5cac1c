import LedgerCore

/// Why a disclosure is invalid although its proof is valid.
package typealias DisclosureRefusal = VerifierRefusal<DisclosureFault>

/// The failed check. The raw values are stable; see docs/reference/proof-format.md.
package enum DisclosureFault: String, Sendable, CaseIterable {
    /// The file is no disclosure, or a byte of it was altered.
    case damaged = "disclosure-damaged"
    /// The proof is of no record, or of a version that was committed to as a whole.
    case notByElements = "not-by-elements"
    /// A disclosed element is not a valid path and value.
    case elementMalformed = "element-malformed"
    /// The pieces are not in leaf order.
    case elementDisordered = "element-disordered"
    /// A leaf is neither disclosed nor covered by a hash: a piece was removed.
    case elementMissing = "element-missing"
    /// A leaf is covered twice: a piece was inserted.
    case elementAdded = "element-added"
    /// A path, value or hash does not match the signed commitment.
    case elementAltered = "element-altered"
    /// Two elements cannot be in one resource.
    case elementContradicts = "element-contradicts"
    /// `resourceType` is not disclosed.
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
