import CivilTime
import FHIR
import LedgerCore
package import RecordStore

/// What a record names and says, from which follows whether a note, a comment or an alert quotes
/// it, and so must take a label that it gets later.
package struct RecordWording: Sendable {
    package let found: FoundRecord
    /// Of its diagnosis, medicine or test, as `words` gives them.
    private let names: Set<String>
    /// Its free text in the same form, with a space at either end.
    private let prose: String
    /// The records that it refers to, as `Type/id`.
    private let sources: Set<String>
    private let visits: Set<String>
    private let firstWrittenMs: Int64
    private let label: SensitivityLabel

    private static let quotableTypes: Set<String> = [
        "Condition", "DiagnosticReport", "Immunization", "MedicationAdministration",
        "MedicationDispense", "MedicationRequest", "MedicationStatement", "Observation",
        "Procedure", "ServiceRequest",
    ]
    /// A consultation stores its note and its entries within this time.
    private static let togetherMs = Duration.minutes(1).signedMs
    /// A shorter name is part of too many texts.
    private static let nameBytesMin = 3

    /// Reads a record that is neither deleted nor a file.
    package init(of found: FoundRecord, in records: Records) async throws {
        let resource = try await records.open(found.row, for: .rule, isDecided: true).parsed()
        self.found = found
        label = SensitivityLabel(of: resource, by: records.sensitivity)
        names = Self.names(of: resource)
        prose = Self.prose(of: resource)
        sources = Set(label.sources.map { "\($0.type)/\($0.id)" })
        visits = Set(Lineage.visits(of: resource, type: found.row.type).map(\.id))
        let first = try records.index.version(record: found.row.record, 1)
        firstWrittenMs = (first ?? found.row).lastUpdatedMs
    }

    /// Reads this member's own among some records, except files and deleted ones.
    package static func all(of founds: [FoundRecord], in records: Records) async throws
        -> [RecordWording]
    {
        var all: [RecordWording] = []
        for found in founds
        where found.data.share == nil && !found.row.deleted && found.row.type != "Binary" {
            all.append(try await RecordWording(of: found, in: records))
        }
        return all
    }

    /// Whether a record names a diagnosis, a medicine or a test.
    package static func isQuotable(_ row: VersionRow) -> Bool {
        !row.deleted && quotableTypes.contains(row.type)
    }

    /// Whether its name is what its label protects. A pulse that has its visit's label is no
    /// secret. A medicine may have the label of the Medication that it refers to.
    package var isSensitiveItself: Bool {
        !label.codes.isEmpty || sources.contains { $0.hasPrefix("Medication/") }
    }

    /// Those of a patient's records that quote this one: they refer to it, have its name in their
    /// text, or are a note that was stored with it in its visit.
    ///
    /// - Parameter isOrdinary: a name that an ordinary record of the same type has too, such as
    ///   "Body weight", is no secret.
    package func quotations(among all: [RecordWording], isOrdinary: (FoundRecord) -> Bool)
        -> [FoundRecord]
    {
        let others = all.filter { $0.found.row.record != found.row.record }
        let alike = others.filter { $0.found.row.type == found.row.type && isOrdinary($0.found) }
        // Other scripts may have no spaces, or join endings to a name.
        let secrets = names.subtracting(alike.flatMap(\.names)).map {
            $0.allSatisfy(\.isASCII) ? " \($0) " : $0
        }
        return others.filter { other in
            // An officer has judged that record as it reads, and all who treat need an allergy.
            !other.label.isFixed
                && !["AllergyIntolerance", "Patient"].contains(other.found.row.type)
                && (other.sources.contains(found.row.reference) || other.isNote(on: self)
                    || secrets.contains { other.prose.contains($0) })
        }.map(\.found)
    }

    private func isNote(on entry: RecordWording) -> Bool {
        ["Composition", "DocumentReference"].contains(found.row.type)
            && !visits.isDisjoint(with: entry.visits)
            && abs(firstWrittenMs - entry.firstWrittenMs) <= Self.togetherMs
    }

    private static func prose(of resource: JSONView) -> String {
        let parts = Unclassified.parts(of: resource) + Unclassified.bodies(of: resource)
        return parts.map { part in
            switch part {
            case .text(let text), .file(let text), .term(let text, _, _): " \(words(text)) "
            case .medicine, .medication, .name, .person: ""
            }
        }.joined()
    }

    /// A name ends before a remark in brackets, and a medicine's before its strength.
    private static func names(of resource: JSONView) -> Set<String> {
        var names = Set<String>()
        for element in ["code", "medicationCodeableConcept", "medicationReference", "vaccineCode"] {
            guard let value = resource[element] else { continue }
            let texts =
                [value["text"], value["display"]] + value.items("coding").map { $0["display"] }
            for text in texts.compactMap({ $0?.string }) {
                var parts = words(String(text.prefix { !"([".contains($0) })).split(separator: " ")
                if element.hasPrefix("medication") {
                    parts = Array(parts.prefix { $0.first?.isNumber != true })
                }
                names.insert(parts.joined(separator: " "))
            }
        }
        return names.filter { $0.utf8.count >= nameBytesMin }
    }

    /// In lower case, with one space for all that is between them.
    private static func words(_ text: String) -> String {
        text.lowercased().split { !$0.isLetter && !$0.isNumber }.joined(separator: " ")
    }
}
