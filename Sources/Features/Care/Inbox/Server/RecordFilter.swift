import CairnKit

/// The `backport-filter-criteria` of the records topic: one patient, and optionally one resource
/// type.
struct RecordFilter {
    /// The Patient's FHIR id.
    var patient: String
    /// `nil` for all resource types.
    let type: String?

    /// As it is shown in the Subscription.
    var criteria: String { (type.map { "\($0)?" } ?? "") + "patient=Patient/\(patient)" }
}

extension RecordFilter {
    /// Parses `[Type?]patient=[Patient/]id`; `nil` for anything else.
    init?(criteria: String) {
        let (type, query) = RecordFilter.splitType(criteria)
        guard let name = ["patient=Patient/", "patient="].first(where: { query.hasPrefix($0) }),
            type.map(FHIRDefinitions.shared.isResourceType) ?? true
        else { return nil }
        self.init(patient: String(query.dropFirst(name.count)), type: type)
        guard ReferenceTarget.isID(patient) else { return nil }
    }

    fileprivate static func splitType(_ text: String) -> (type: String?, rest: String) {
        guard let mark = text.firstIndex(of: "?") else { return (nil, text) }
        return (String(text[..<mark]), String(text[mark...].dropFirst()))
    }
}

extension WireSubscription {
    /// Stored in the field `patient` as `[Type?]id`; a FHIR id has no question mark.
    var filter: RecordFilter {
        get {
            let (type, id) = RecordFilter.splitType(patient)
            return RecordFilter(patient: id, type: type)
        }
        set { patient = (newValue.type.map { "\($0)?" } ?? "") + newValue.patient }
    }
}
