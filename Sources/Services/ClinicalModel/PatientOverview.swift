package import AccessPolicy
import FHIR
import LedgerCore
import Localization
import NodeSupport
package import RecordStore

/// What anybody who treats a patient must know first: death, weight and allergies.
package struct PatientOverview {
    private struct Allergy: Hashable {
        let name: String
        let isHighRisk: Bool
    }

    private let patient: JSONView
    /// "Deceased", with the date if it is known; `nil` unless a linked record says so.
    package private(set) var death: String?
    /// The newest weight with its date, or why there is none.
    package private(set) var weight = (value: String?.none, note: localized("Not recorded"))
    /// Computed, so that it follows each new or corrected weight.
    package private(set) var bodyMassIndex: Double?
    /// The current ones, those of high risk first.
    package private(set) var allergies: [String] = []
    /// Recorded statements such as "No known drug allergy".
    package private(set) var denials: [String] = []
    /// Why there may be more allergies.
    package private(set) var gaps: [String] = []

    private static var hidden: String { localized("Not shown to your role") }
    /// How many weight Observations are searched for one that has a value.
    private static let weightsMax = 5

    /// Reads all linked records that the reader may see.
    package init(_ stored: StoredVersion, missing: [MissingMember], _ reader: RecordReader)
        async throws
    {
        patient = try stored.parsed()
        try await readDeath(stored.row.record, reader)
        try await readAllergies(stored.row.record, reader)
        try await readWeight(stored.row.record, reader)
        let silent = missing.filter { $0.reason == .unreachable }.map(\.name)
        let unasked = missing.filter { $0.reason == .notAsked }.map(\.name)
        let unshared = missing.filter {
            [.notShared, .partlyShared, .unconfirmed, .unlinked].contains($0.reason)
        }
        .map(\.name)
        gaps += missing.filter(\.isLost).map { translated($0.sentence) }
        if !silent.isEmpty {
            gaps.append(localized("\(silent.joined(separator: ", ")) did not answer in time"))
        }
        if !unshared.isEmpty {
            gaps.append(localized("Records from \(unshared.joined(separator: ", ")) are missing"))
        }
        if !unasked.isEmpty {
            gaps.append(localized("Not asked: \(unasked.joined(separator: ", "))"))
        }
        if reader.withheldCopies != nil {
            gaps.append(localized("Other members' records are unavailable"))
        }
    }

    private mutating func readDeath(_ record: Identifier, _ reader: RecordReader) async throws {
        death = try await PatientHistory(of: record, reader).death().map { death in
            death.time.map { localized("Deceased \(Local.day($0))") } ?? localized("Deceased")
        }
    }

    private mutating func readAllergies(_ record: Identifier, _ reader: RecordReader) async throws {
        let type = "AllergyIntolerance"
        let rows = try reader.compartment(record).versions(type: type)
        let (versions, unread) = try await reader.readable(rows)
        if reader.rolesHide(type) { gaps.append(Self.hidden) }
        if unread > 0 { gaps.append(localized("Some records cannot be read at the moment")) }
        var comparison = AllergyComparison<Allergy>()
        var current = [Allergy]()
        for stored in versions {
            let reading = Reading(resource: try stored.parsed())
            let resource = reading.resource
            let substance = resource.items("reaction").compactMap { $0["substance"]?.concept }.first
            let allergy = Allergy(
                name: reading.name ?? substance ?? localized("Unnamed substance"),
                isHighRisk: resource["criticality"]?.string == "high")
            comparison.add(allergy, resource, from: stored.sidecar)
            if ClinicalState.isCurrent(allergy: resource) { current.append(allergy) }
        }
        let disputed = Set(comparison.conflicts.joined())
        let denied = Set(comparison.denials)
        var seen = Set<String>()
        for allergy in current.filter(\.isHighRisk) + current
        where seen.insert(allergy.name.lowercased()).inserted {
            guard !denied.contains(allergy) else {
                denials.append(translatedTerm(allergy.name))
                continue
            }
            let notes =
                (allergy.isHighRisk ? [localized("high risk")] : [])
                + (disputed.contains(allergy) ? [localized("statements differ")] : [])
            allergies.append(
                Local.isolated(allergy.name) + (notes.isEmpty ? "" : " (\(Local.joined(notes)))"))
        }
    }

    private mutating func readWeight(_ record: Identifier, _ reader: RecordReader) async throws {
        if reader.rolesHide("Observation") { weight.note = Self.hidden }
        let filters: [CodeFilter] = [
            .codes("code", BodySize.weightCodes),
            .counted("Observation"),
        ]
        let latest = try reader.compartment(record).latest(
            types: ["Observation"], where: filters, atMost: Self.weightsMax)
        let (versions, unread) = try await reader.readable(latest.rows)
        guard unread == 0 else { return weight.note = localized("Cannot be read at the moment") }
        for stored in versions {
            let reading = Reading(resource: try stored.parsed())
            guard let value = reading.finding else { continue }
            let heights = try reader.compartment(record).latest(
                types: ["Observation"], where: [.codes("code", BodySize.heightCodes), filters[1]],
                atMost: 1)
            if let height = try await reader.readable(heights.rows).versions.first.flatMap({
                try BodySize($0.parsed())
            }) {
                bodyMassIndex = BodySize(reading.resource)?.bodyMassIndex(
                    height: height, born: patient["birthDate"]?.string)
            }
            let date = reading.time.start.map { Local.day($0) }
            let meaning = reader.access.services.all((any ResultSource).self).first?.interpreter
                .interpret(reading.resource, patient: patient)
            let flag = meaning.flatMap {
                $0.level > .normal ? " (\(translated($0.word).lowercased()))" : nil
            }
            return weight = (
                Local.isolated(QuantityView.plain(value)) + (flag ?? ""),
                date ?? localized("undated")
            )
        }
    }
}
