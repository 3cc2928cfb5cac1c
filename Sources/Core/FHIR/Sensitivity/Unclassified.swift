/// A part of a resource that the built-in rules cannot vouch for, and that may therefore be of any
/// sensitivity class.
///
/// Labels say what is known to be sensitive, and no list of words can be complete. So a record goes
/// by itself to another member, an insurer or a limited guardian only without such parts. Whatever
/// is not known to be harmless counts as one.
package enum Unclassified: Hashable, Sendable {
    /// A note, or other prose.
    case text(String)
    /// An attachment, with its title.
    case file(String)
    /// A short text, such as a result or the name beside a code, or a code from an unknown system.
    /// Each of the three may be empty.
    case term(String, system: String, code: String)
    /// A medicine's name. Beside the ATC code of a substance, it only must not be a sensitive one.
    case medicine(String, isCoded: Bool = false)
    /// A medicine that another record describes, by that Medication's id.
    case medication(id: String)
    /// The `display` of a reference, which may be a person's name.
    case name(String, reference: String)
    /// A person's id on the ledger; empty where it is a patient's or a guardian's for certain.
    case person(String)

    /// Whether it is an attachment.
    package var isFile: Bool { if case .file = self { true } else { false } }

    /// How much a record loses with a part.
    package enum Weight: Comparable, Sendable {
        /// A qualifier, a serial number, a generated narrative or the name of a referenced record.
        case incidental
        /// The name of a code.
        case caption
        /// A comment, a reason, a result or directions.
        case statement
        /// What the record is about, so that it cannot go without it.
        case topic
    }

    /// A part in its place.
    package struct Finding: Sendable {
        package let part: Unclassified
        package let weight: Weight
        /// The element that an excerpt must leave out for it.
        package let path: [ElementPath.Step]
    }

    /// The unclassified parts of a resource, in their order. A label that an officer has set
    /// classifies the whole record. Patients and allergies have no part that keeps them back.
    package static func findings(in resource: JSONView) -> [Finding] {
        var walk = UnclassifiedWalk()
        walk.visit(root: resource)
        return walk.findings
    }

    /// The parts that say something of their own.
    package static func parts(of resource: JSONView) -> [Unclassified] {
        findings(in: resource).filter { $0.weight >= .statement }.map(\.part)
    }
}

/// A resource without some of its elements.
package struct Excerpt: Sendable {
    private let omitted: Set<[ElementPath.Step]>

    /// `nil` if there is nothing to leave out.
    package init?(without findings: [Unclassified.Finding]) {
        guard !findings.isEmpty else { return nil }
        omitted = Set(findings.map(\.path))
    }

    /// Whether it has a line of `ElementLines`.
    package func shows(_ line: [UInt8]) -> Bool {
        guard let steps = ResourceElement(line: line)?.path.steps else { return false }
        return !(0...steps.count).contains { omitted.contains(Array(steps.prefix($0))) }
    }

    /// This excerpt of a resource; `nil` if that cannot be taken apart.
    package func of(_ resource: JSONView) -> [UInt8]? {
        var lines: [[UInt8]] = []
        guard ElementLines.visit(resource, { if shows($0) { lines.append($0) } }) else {
            return nil
        }
        return Self.resource(of: lines)
    }

    /// The resource that some lines make, tagged SUBSETTED; `nil` if they make none.
    package static func resource(of lines: [[UInt8]]) -> [UInt8]? {
        let elements = lines.compactMap { ResourceElement(line: $0) }
        guard elements.count == lines.count, let json = PartialResource(elements)?.json else {
            return nil
        }
        return try? ResourceSubset.whole.apply(to: json)
    }
}
