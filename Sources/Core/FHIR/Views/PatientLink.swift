/// One element of `Patient.link`.
package struct PatientLink: Sendable {
    /// The types of link that a merge writes.
    package enum Kind: String, Sendable {
        /// On the duplicate, to the survivor.
        case replacedBy = "replaced-by"
        /// On the survivor, to the duplicate.
        case replaces
    }

    /// How many merges in a row are followed to a survivor, so that a cycle ends.
    package static let chainMax = 16

    /// `nil` for `refer` and `seealso`, which are no merges.
    package let kind: Kind?
    /// The Reference to the other Patient or RelatedPerson.
    package let other: ReferenceView?

    package init(_ link: JSONView) {
        kind = link["type"]?.string.flatMap(Kind.init)
        other = link.reference("other")
    }

    /// The FHIR id of the other Patient, if the reference is a relative one.
    package var patientID: String? { other?.id(ofType: "Patient") }
}

/// What a Patient says about its merges.
extension JSONView {
    /// All its links, in their order.
    package var patientLinks: [PatientLink] { items("link").map(PatientLink.init) }

    /// Its links to the Patients that replace it; usually one at most.
    package var survivorLinks: [PatientLink] { patientLinks.filter { $0.kind == .replacedBy } }

    /// Whether it was merged into another Patient.
    package var isReplaced: Bool { !survivorLinks.isEmpty }
}
