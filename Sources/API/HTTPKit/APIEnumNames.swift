package import LedgerCore

/// Coded values as the API's JSON writes them.
package enum APIEnumNames {
    package static func scheme(_ scheme: StampScheme) -> String {
        switch scheme {
        case .ed25519: "ed25519"
        case .p256: "p256"
        case .mldsa65: "ml-dsa-65"
        case .webauthn: "webauthn"
        }
    }

    package static func purpose(_ purpose: StampPurpose) -> String {
        switch purpose {
        case .author: "author"
        case .onBehalf: "on-behalf"
        case .handOver: "hand-over"
        case .accept: "accept"
        case .approve: "approve"
        case .refuse: "refuse"
        }
    }

    package static func standing(_ standing: WireErasureStanding) -> String {
        switch standing {
        case .asked: "asked"
        case .refused: "refused"
        case .appealed: "appealed"
        case .approved: "approved"
        case .done: "done"
        case .unspecified, .UNRECOGNIZED: "unknown"
        }
    }
}

/// Names of contracts, as intents carry them.
package enum ContractNames {
    package static let records = "records"
    package static let people = "people"
    package static let approvals = "approvals"
    package static let emergency = "emergency"
    /// Contracts that change who may do what.
    package static let governing: Set<String> = ["members", people]
    /// Contracts that need the author's own signature and do their own authorisation, so the
    /// gateway requires no particular role.
    package static let byAuthors: Set<String> = [
        approvals, "basis", "bridges", "channels", "claims", emergency, "erasure", "programs",
        "release", "settings", "sharing", "studies",
    ]
    /// The subset that only the author may submit, because the node looks up whether records are
    /// the author's before the signatures are verified.
    package static let byAuthorsAlone: Set<String> = [
        "basis", "claims", "erasure", "release", "studies",
    ]
}
