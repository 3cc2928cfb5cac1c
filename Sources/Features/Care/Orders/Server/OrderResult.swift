import ConsoleKit
import FHIR
import LedgerCore
import RecordStore

/// A DiagnosticReport or an Observation.
struct ResultPart {
    let stored: StoredVersion
    let resource: JSONView

    static let types = ["DiagnosticReport", "Observation"]
    /// The statuses of a result that changed after it was final.
    static let revisedStatuses = ["amended", "corrected", "appended"]
    static let finalStatuses = ["final"] + revisedStatuses
    static let withdrawnStatuses = ["cancelled", "entered-in-error"]

    init(_ stored: StoredVersion) throws {
        self.stored = stored
        resource = try stored.parsed()
    }

    /// Names a version in the same way at every member.
    static func key(_ row: VersionRow) -> String { "\(row.record)/\(row.version)" }

    var key: String { ResultPart.key(stored.row) }
    var isReport: Bool { stored.row.type == "DiagnosticReport" }
    var title: String { Reading(resource: resource).title }
    var status: String { resource["status"]?.string ?? "unknown" }
    /// Whether it only announces a result.
    var isPlaceholder: Bool { status == "registered" }
    var isFinal: Bool { ResultPart.finalStatuses.contains(status) }
    var isWithdrawn: Bool { ResultPart.withdrawnStatuses.contains(status) }
    var isCritical: Bool { !isWithdrawn && flag?.isCritical == true }
    var orderIDs: [String] {
        resource.references("basedOn").compactMap { $0.id(ofType: "ServiceRequest") }
    }
    /// The Observations that a report names.
    var valueIDs: [String] {
        resource.references("result").compactMap { $0.id(ofType: "Observation") }
    }

    /// Its gravest flag. R4 gives a report no interpretation, so its conclusion code carries one.
    var flag: Flag? {
        let codes =
            resource.codes("interpretation") + resource.codes("conclusionCode")
            + resource.items("component").flatMap { $0.codes("interpretation") }
        let flags = codes.compactMap(Flag.init)
        return flags.first(where: \.isCritical) ?? flags.first { $0 != .normal } ?? flags.first
    }

    /// A quantity's number with all the digits that were reported.
    var number: String? {
        let quantity = resource.quantity("valueQuantity")
        return quantity?.digits.map { (quantity?.comparator ?? "") + $0 }
    }

    /// The value with its unit, or a report's conclusion.
    var finding: String? {
        guard let number else { return Reading(resource: resource).finding }
        let unit = resource.quantity("valueQuantity")?.unitText
        // UCUM's braces hold a comment, and no unit.
        return unit.map { $0.hasPrefix("{") ? number : "\(number) \($0)" } ?? number
    }

    var range: String? {
        guard let range = resource["referenceRange"]?.first else { return nil }
        return ValueRange.text(range.quantity("low")?.digits, range.quantity("high")?.digits)
            ?? range["text"]?.filled
    }
}

/// An order with those of its results that one reader may see.
struct OrderResult {
    let order: Order
    let parts: [ResultPart]

    var reports: [ResultPart] { parts.filter(\.isReport) }
    var values: [ResultPart] { parts.filter { !$0.isReport } }
    var isCritical: Bool { parts.contains(where: \.isCritical) }

    /// Whether the performer has finished. Of a panel, a single value does not say so.
    var isFinal: Bool {
        let reports = reports.filter { !$0.isWithdrawn }
        guard reports.isEmpty else { return reports.allSatisfy(\.isFinal) }
        let codes = order.resource.codes("code")
        return values.contains { $0.isFinal && $0.resource["code"]?.hasCode(Set(codes)) == true }
    }

    var unacknowledged: [ResultPart] {
        let acknowledged = order.acknowledged
        return parts.filter { !acknowledged.contains($0.key) }
    }

    /// How many values its reports name that are not among the parts: each travels on its own.
    var missingValues: Int {
        Set(reports.flatMap(\.valueIDs)).subtracting(values.map(\.stored.row.fhirID)).count
    }

    /// Changes with any version. A form carries it, so that nobody acts on what they have not seen.
    var fingerprint: String {
        let keys = [ResultPart.key(order.stored.row)] + parts.map(\.key).sorted()
        return "\(Digest.sha256(Array(keys.joined(separator: " ").utf8)))"
    }
}
