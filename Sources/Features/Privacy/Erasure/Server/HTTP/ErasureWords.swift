import ConsoleKit
import Contracts
import FHIR
import LedgerCore
import RecordStore

/// Erasure requests as the console words them.
enum ErasureWords {
    /// The reason code of an approval.
    static let approved = "checked"
    /// Reason codes for the ledger, which all members see, so there is no free text.
    static let refusals: [Field.Option] = [
        ("must-be-kept", "The law requires these records to be kept"),
        ("legal-claim", "The records are needed for a legal claim"),
        ("request-changed", "The records have changed since the request; please request it again"),
    ]

    static func reason(_ code: String) -> String {
        refusals.first { $0.value == code }?.label ?? code
    }

    static func ground(_ code: String) -> String {
        switch ErasureGround(rawValue: code) {
        case .retentionEnded: "Retention period has ended"
        case .patientRequest: "Patient's request"
        case .patientAuthored: "Written by the patient"
        case .sharedCopy: "Derived from another member's record"
        case .researchCopy: "Research has ended"
        case .unlawful: "Should never have been stored"
        case .order: "Order of a court or authority"
        case nil: code
        }
    }

    static func state(_ standing: WireErasureStanding) -> String {
        switch standing {
        case .asked: "Waiting for a decision"
        case .appealed: "Appealed"
        case .refused: "Refused"
        case .approved: "Being erased"
        case .done: "Erased"
        case .unspecified, .UNRECOGNIZED: "Unknown"
        }
    }

    static func count(_ records: Int) -> String { records == 1 ? "1 record" : "\(records) records" }

    /// "Observation (12), Patient (1)".
    static func types(_ rows: [VersionRow]) -> String {
        Dictionary(grouping: rows) { $0.type == "Binary" ? "File" : Reading.words($0.type) }
            .sorted { $0.key < $1.key }.map { "\($0.key) (\($0.value.count))" }
            .joined(separator: ", ")
    }

    static func item(_ id: Digest, _ erasure: WireErasureState) -> WorkItem {
        WorkItem(
            "Erasure of \(count(erasure.records.count))", path: "/erasures/\(id)",
            detail: "\(ground(erasure.ground)) · \(FHIRTime.day(Int64(clamping: erasure.askedMs)))",
            badge: state(erasure.standing))
    }
}
