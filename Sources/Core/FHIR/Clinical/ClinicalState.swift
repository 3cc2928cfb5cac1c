/// Whether a problem, allergy, medicine or result holds now. Every list, summary, report and check
/// uses this definition. In doubt a record is current.
package enum ClinicalState: Equatable, Sendable {
    case current, past
    /// With the code that says so: a mistake, or something that did not happen.
    case void(String)

    /// Interpretation codes that call for action at once.
    package static let criticalFlags: Set<String> = ["HH", "LL", "AA"]

    /// A medicine's dispenses can prolong it: see `MedicationState`.
    package init(_ resource: JSONView, nowMs: Int64) {
        if let code = Self.voidCode(of: resource) {
            self = .void(code)
        } else if ["MedicationRequest", "MedicationStatement"].contains(resource.resourceType) {
            self =
                switch MedicationState(resource, nowMs: nowMs) {
                case .current: .current
                case .past: .past
                case .void, .absence: .void("not-taken")
                }
        } else {
            self = Self.isOver(resource, nowMs: nowMs) ? .past : .current
        }
    }

    /// Neither past nor void.
    package var isCurrent: Bool { self == .current }

    /// Why a record does not count; `nil` if it does.
    package static func voidCode(of resource: JSONView) -> String? {
        let statuses = resource.strings("status")
        let verifications = resource.codes("verificationStatus")
        return RecordStatus.voidVerifications.first(where: verifications.contains)
            ?? RecordStatus.void(resource.resourceType ?? "").first(where: statuses.contains)
    }

    /// An allergy has no abatement, so it needs no clock.
    package static func isCurrent(allergy: JSONView) -> Bool { Self(allergy, nowMs: 0).isCurrent }

    /// A stated end outweighs an `active` that nobody has updated, but not a relapse.
    private static func isOver(_ resource: JSONView, nowMs: Int64) -> Bool {
        let status = Set(resource.codes("clinicalStatus"))
        if !status.isDisjoint(with: ["inactive", "remission", "resolved"]) { return true }
        guard status.isDisjoint(with: ["recurrence", "relapse"]),
            let end = resource.choice("abatement")?.value
        else { return false }
        let day = end.string ?? (end["end"] ?? end["start"])?.string
        return day.flatMap(FHIRTime.range).map { $0.lowMs <= nowMs } ?? true
    }
}
