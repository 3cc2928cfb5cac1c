import CairnKit

/// Erasure requests as the console words them.
enum ErasureWords {
    /// The reason code of an approval.
    static let approved = "checked"
    /// Reason codes for the ledger, which all members see, so there is no free text.
    static let refusals: [Field.Option] = [
        ("must-be-kept", translatable("The law requires these records to be kept")),
        ("legal-claim", translatable("The records are needed for a legal claim")),
        (
            "request-changed",
            translatable("The records have changed since the request; please request it again")
        ),
    ]

    static func reason(_ code: String) -> String {
        localized(key: refusals.first { $0.value == code }?.label ?? code)
    }

    static func ground(_ code: String) -> String {
        switch ErasureGround(rawValue: code) {
        case .retentionEnded: localized("Retention period has ended")
        case .patientRequest: localized("Patient's request")
        case .patientAuthored: localized("Written by the patient")
        case .sharedCopy: localized("Derived from another member's record")
        case .researchCopy: localized("Research has ended")
        case .unlawful: localized("Should never have been stored")
        case .order: localized("Order of a court or authority")
        case nil: code
        }
    }

    static func state(_ standing: WireErasureStanding) -> String {
        switch standing {
        case .asked: localized("Waiting for a decision")
        case .appealed: localized("Appealed")
        case .refused: localized("Refused")
        case .approved: localized("Being erased")
        case .done: localized("Erased")
        case .unspecified, .UNRECOGNIZED: localized("Unknown")
        }
    }

    static func count(_ records: Int) -> String {
        localized("\(records) record", plural: "\(records) records", count: records)
    }

    /// "Observation (12), Patient (1)".
    static func types(_ rows: [VersionRow]) -> String {
        Dictionary(grouping: rows) {
            $0.type == "Binary" ? localized("File") : translatedTerm(Reading.words($0.type))
        }
        .sorted { $0.key < $1.key }.map { "\($0.key) (\($0.value.count))" }
        .joined(separator: ", ")
    }

    static func item(_ id: Digest, _ erasure: WireErasureState) -> WorkItem {
        WorkItem(
            localized("Erasure of \(count(erasure.records.count))"), path: "/erasures/\(id)",
            detail: "\(ground(erasure.ground)) · \(Local.day(Int64(clamping: erasure.askedMs)))",
            badge: state(erasure.standing))
    }
}
