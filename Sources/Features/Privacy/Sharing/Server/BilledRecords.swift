package import CairnKit

/// Finds the sensitive records that a claim would reveal.
package struct BilledRecords: Sendable {
    let records: Records
    private var index: RecordIndex { records.index }

    package init(_ records: Records) { self.records = records }

    /// This member's sensitive records that a claim cites or whose visit it cites, whoever may read
    /// them, if a line repeats their code or name or `isRevealed` says so.
    package func sensitive(
        billedIn claim: JSONView, isRevealed: (VersionRow, _ isCited: Bool) -> Bool
    ) async throws -> [FoundRecord] {
        var billed: [FoundRecord] = []
        for (found, isCited) in try sources(of: claim) {
            guard found.data.share == nil, !found.data.sensitivity.isEmpty,
                !["Binary", "Claim", "ExplanationOfBenefit", "Patient"].contains(found.row.type),
                let row = try index.history(record: found.row.record).first(where: { !$0.deleted })
            else { continue }
            if !isRevealed(row, isCited) {
                guard claim.hasLine(for: try await records.open(row, for: .rule).parsed()) else {
                    continue
                }
            }
            billed.append(found)
        }
        return billed
    }

    private func sources(of claim: JSONView) throws -> [(FoundRecord, isCited: Bool)] {
        var all: [(FoundRecord, isCited: Bool)] = []
        var seen: Set<String> = []
        for reference in ReferenceFinder.references(in: claim) {
            guard seen.insert(reference.text).inserted,
                case .relative(let type, let id, _) = reference.target,
                let found = try index.found(type: type, fhirID: id)
            else { continue }
            all.append((found, true))
            guard type == "Encounter" else { continue }
            all += try index.ask {
                try $0.resources(naming: id, type: type, parameter: "encounter")
            }.map { (try index.found($0), false) }
        }
        return all
    }
}

extension JSONView {
    /// Whether a line of this claim repeats a code or name that says what a resource is about.
    package func hasLine(for resource: JSONView) -> Bool {
        let topic = [
            "code", "type", "reasonCode", "medicationCodeableConcept", "vaccineCode",
            "procedureCode",
        ]
        return self["item"]?.terms.isDisjoint(with: topic.flatMap { resource[$0]?.terms ?? [] })
            == false
    }

    /// The codes, displays and texts of all concepts within, in lower case.
    private var terms: Set<String> {
        let concept = CodeableConceptView(json: self)
        let own = [concept.text] + concept.codings.flatMap { [$0.code, $0.display] }
        return Set(own.compactMap { $0?.lowercased() })
            .union(elements.flatMap(\.terms) + members.flatMap(\.value.terms))
    }
}
