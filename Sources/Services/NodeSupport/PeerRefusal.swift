/// Why one node does not let another in: a stable code, what is wrong, what to do next.
package struct PeerRefusal: Error, Sendable, Hashable {
    package let code: Code
    package let message: String
    package let hint: String

    /// The kinds, as they go over the wire.
    package enum Code: String, Sendable, CaseIterable {
        case malformed = "peer-certificate-malformed"
        case unknownKey = "peer-key-not-on-ledger"
        case retired = "peer-node-retired"
        case struck = "peer-member-struck"
        case untrusted = "peer-certificate-untrusted"
        case notYetValid = "peer-certificate-not-yet-valid"
        case expired = "peer-certificate-expired"
        case invitationWrong = "invitation-wrong"
        case invitationUsed = "invitation-used"
        case invitationExpired = "invitation-expired"
        case knockInvalid = "knock-invalid"
        case notOrdering = "not-the-ordering-node"
        case otherLog = "checkpoint-of-another-log"
        case notHosting = "no-fragments-kept"
    }

    package init(_ code: Code, _ message: String, hint: String? = nil) {
        self.code = code
        self.message = message
        self.hint = hint ?? PeerRefusal.hint(code)
    }

    private static func hint(_ code: Code) -> String {
        switch code {
        case .malformed, .untrusted: "restart the peer's node: it reissues its certificate"
        case .unknownKey: "join with an invitation: cairn serve --join URL#INVITATION"
        case .retired: "its member's administrator can add a node"
        case .struck: "it can join again as a new member: cairn serve --join URL#INVITATION"
        case .notYetValid: "compare the clocks of both machines"
        case .expired: "compare the clocks of both machines; nodes renew certificates in time"
        case .invitationWrong:
            "copy the whole invitation, or ask for a new one: cairn network invite"
        case .invitationUsed:
            "an invitation admits one member; ask for a new one: cairn network invite"
        case .invitationExpired: "ask for a new one: cairn network invite"
        case .knockInvalid: "join again from an empty data directory"
        case .notOrdering: "use the address of the node that issued the invitation"
        case .otherLog: "run cairn verify on both nodes' data"
        case .notHosting: "its operator can start it with --host-fragments SIZE"
        }
    }
}
