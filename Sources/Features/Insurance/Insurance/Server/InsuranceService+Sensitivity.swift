import Contracts
import FHIR
import LedgerCore
import RecordStore
import SearchIndex

/// How sensitive a bill is. The Claim's own label does not say: it includes diagnoses that the bill
/// leaves out, and lacks the classes of records that are hidden from its author.
extension InsuranceService {
    /// The classes of a bill's own codes and labels, of the drugs and procedures that it bills, and
    /// of each record whose code or name a line repeats.
    func classes(
        of bill: JSONView, in claim: JSONView, _ record: FoundRecord, _ stored: StoredVersion
    ) async throws -> Choice<Sensitivity> {
        // A privacy officer has labelled the Claim since.
        guard record.data.judgedIn <= stored.row.version else { return record.data.sensitivity }
        let order = claim.reference("prescription")?.literal
        let lines = bill["item"]?.terms ?? []
        func isBilled(_ resource: JSONView, as reference: String) -> Bool {
            reference == order
                || ["MedicationDispense", "Procedure"].contains(resource.resourceType)
                    && claim.references.contains(reference)
                || !lines.isDisjoint(with: resource.topic)
        }
        let contained = claim.items("contained").filter {
            isBilled($0, as: "#" + ($0["id"]?.string ?? ""))
        }
        let codes = ([bill] + contained).flatMap {
            SensitivityLabel(of: $0, by: records.sensitivity).codes
        }
        var classes = Choice<Sensitivity>(names: Set(codes))
        for (reference, found) in try sources(of: claim)
        where !found.data.sensitivity.isCovered(by: classes) {
            guard
                let row = try records.index.history(record: found.row.record)
                    .first(where: { !$0.deleted }),
                isBilled(try await records.open(row).parsed(), as: reference)
            else { continue }
            classes.bits |= found.data.sensitivity.bits
        }
        return classes
    }

    /// This member's records that a claim cites, and those of its visits, whoever may read them.
    private func sources(of claim: JSONView) throws -> [(String, FoundRecord)] {
        let index = records.index
        var all = [(String, FoundRecord)]()
        for reference in claim.references {
            guard case .relative(let type, let id, _) = ReferenceTarget(reference),
                let found = try index.found(type: type, fhirID: id)
            else { continue }
            all.append((reference, found))
            guard type == "Encounter" else { continue }
            all += try index.ask {
                try $0.resources(naming: id, type: type, parameter: "encounter")
            }.map(index.found).map { ($0.row.reference, $0) }
        }
        let other = ["Binary", "Claim", "ExplanationOfBenefit", "Patient"]
        return all.filter { $1.data.share == nil && !other.contains($1.row.type) }
    }
}

extension JSONView {
    /// The terms that say what a resource is about.
    fileprivate var topic: [String] {
        ["code", "type", "reasonCode", "medicationCodeableConcept", "vaccineCode", "procedureCode"]
            .flatMap { self[$0]?.terms ?? [] }
    }

    /// The codes, displays and texts of all concepts within, in lower case.
    fileprivate var terms: Set<String> {
        let concept = CodeableConceptView(json: self)
        let own = [concept.text] + concept.codings.flatMap { [$0.code, $0.display] }
        return Set(own.compactMap { $0?.lowercased() })
            .union(elements.flatMap(\.terms) + members.flatMap(\.value.terms))
    }
}
