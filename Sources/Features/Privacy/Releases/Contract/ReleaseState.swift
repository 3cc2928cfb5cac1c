package import Contracts
package import LedgerCore
import SwiftProtobuf

extension Contracts.Name {
    package static let release = Contracts.Name(rawValue: "release")
}

extension RefusalReason {
    package static let noReleasePolicy = RefusalReason("no-release-policy")

    package static let unknownRelease = RefusalReason("unknown-release")

    package static let releaseClosed = RefusalReason("release-closed")

    package static let releaseExpired = RefusalReason("release-expired")
}

extension StateKey {
    /// How the keys of releases' entries begin.
    package static let releasePrefix = [UInt8(ascii: "f")]

    /// A file that somebody asked for, by the id of that transaction.
    package static func release(_ id: Digest) -> StateKey { StateKey("f", id.bytes) }

    /// Whose approval a member's releases take.
    package static func releasePolicy(of member: Identifier) -> StateKey {
        StateKey("j", member.bytes)
    }
}

extension ReleaseContract {
    package static let stateKinds = [
        StateEntryKind("release", prefix: StateKey.releasePrefix, idBytes: Digest.size) {
            (release: WireReleaseState, _) in text(release)
        },
        StateEntryKind("release-policy", prefix: [UInt8(ascii: "j")], idBytes: Identifier.size),
    ]

    private static func text(_ release: WireReleaseState) -> String {
        let standing =
            switch release.standing {
            case .pending: "waits for approval"
            case .run: release.givenMs == 0 ? "approved" : "delivered"
            case .refused: "refused"
            case .unspecified, .UNRECOGNIZED: "status unknown"
            }
        return "requested from member \(Hex.encode(release.asked.holder)), \(standing)"
    }
}
