import CairnKit

enum OutboxRoutes {
    static let report = Route<NoBody, OutboxReport>(.get, "/api/v1/outbox")
    static let release = Route<WriteApproval, NoBody>(.post, "/api/v1/outbox/{id}/release")
    static let discard = Route<DiscardedDependents, NoBody>(.post, "/api/v1/outbox/{id}/discard")
}

struct OutboxReport: Codable, APIDescribed {
    struct Withdrawal: Codable {
        let consent: Digest
        let isObjection: Bool
        let refusal: String?
    }

    static let fieldDescriptions = [
        "writes": "The oldest held writes, up to \(OutboxHandler.listMax).",
        "withdrawals": "Withdrawals and objections in effect here, and not yet on the ledger.",
    ]

    let offlineSinceMs: UInt64?
    let waiting, held: Int
    let writes: [ListedWrite]
    let withdrawals: [Withdrawal]
    let revocations: [ListedRevocation]
}

/// A revocation that is in effect at the site, and not on the ledger.
struct ListedRevocation: Codable, APIDescribed {
    static let fieldDescriptions = [
        "command": "The command that makes the same revocation.",
        "refusal": "Why the ledger refused it, so that it must be signed again.",
    ]

    let person: Identifier
    let command: String
    let refusal: String?

    init(_ revocation: Revocation, refusal: RefusalReason?) {
        person = revocation.person
        self.refusal = refusal?.rawValue
        command =
            switch revocation.target {
            case .key(let key): "cairn person revoke-key \(revocation.person) \(key)"
            case .role(let name), .attribute(let name):
                "cairn person revoke \(name) \(revocation.person)"
            case .everything: "cairn person leave \(revocation.person)"
            }
    }
}

/// A held write, without its content: officers do not read clinical records.
struct ListedWrite: Codable, APIDescribed {
    static let fieldDescriptions = [
        "id": "The transaction's id.", "records": "Type/id of each.",
        "dependents": "The number of later writes that would be discarded with it.",
    ]

    let id: Digest
    let author: Identifier
    let authorName: String?
    let writtenMs: UInt64
    let reason: String
    let isReleasable: Bool
    let records, patients: [String]
    let dependents: Int

    var explanation: String {
        switch reason {
        case "key-revoked": "The author's key has been revoked."
        case "policy-not-met": "The author has lost the role that this write needs."
        case "patient-erased": "The patient's records have been erased."
        case "record-erased": "The record that it changes has been erased."
        case "content-lost": "Its content cannot be read."
        case "depends-on-held": "It builds on an earlier held write, and is sent after that one."
        default: "The ledger refused it: \(reason)."
        }
    }
}

struct WriteApproval: Codable, APIDescribed {
    static let fieldDescriptions = [
        "approval": "The officer's signature of the transaction id with the purpose approve: a "
            + "Stamp in Protobuf, as hex."
    ]

    let approval: String
}

struct DiscardedDependents: Codable, APIDescribed {
    static let fieldDescriptions = [
        "dependents": "The number of later writes to discard with it, as listed."
    ]

    let dependents: Int
}
