package import LedgerCore

/// The codes that a person may give as the reason for one kind of command.
///
/// Every member reads a reason and keeps it for good, so none is free text. A node checks the code
/// before it submits a command. A contract's refusal would come too late, because refused commands
/// stay in the chain.
package struct ReasonCodes: Sendable {
    package let codes: [String]

    package init(_ codes: [String]) { self.codes = codes }

    /// The codes as a list for help and error texts.
    package var text: String { codes.joined(separator: ", ") }

    /// Why a patient's records are opened in an emergency.
    package static let breakGlass = ReasonCodes(["life-threatening", "unconscious", "other"])
    /// Why a person loses all keys and roles.
    package static let leaving = ReasonCodes(["left", "retired", "lost-keys", "other"])
    /// Why a proposal is refused or withdrawn.
    package static let proposalRefusal = ReasonCodes([
        "rejected", "withdrawn", "not-needed", "not-tested", "too-early", "other",
    ])
    /// Why a share ends.
    package static let shareEnd = ReasonCodes([
        "withdrawn", "moved-away", "no-longer-needed", "mistaken", "other",
    ])
    /// Why a consent, objection or legal duty ends.
    package static let basisEnd = ReasonCodes([
        "withdrawn", "mistaken", "met", "replaced", "stopped", "stolen-key", "other",
    ])
    /// The grounds for an erasure.
    package static let erasureGround = ReasonCodes(ErasureGround.allCases.map(\.rawValue))
    /// Why an erasure is approved or refused. An approval may repeat the ground.
    package static let erasureDecision = ReasonCodes(
        ["checked", "must-be-kept", "legal-claim", "request-changed"] + erasureGround.codes
            + ["other"])
    /// Why a refused erasure is appealed.
    package static let erasureAppeal = ReasonCodes(["disputed", "not-needed-any-more", "other"])
    /// Why records are put under a legal hold.
    package static let hold = ReasonCodes(["lawsuit", "investigation", "audit", "other"])
    /// Why a legal hold is lifted.
    package static let holdLift = ReasonCodes(["case-closed", "settled", "mistaken", "other"])
}

/// A reason in a command, and the list that it must come from.
package struct StatedReason: Sendable {
    package let code: String
    package let list: ReasonCodes

    package init(_ code: String, among list: ReasonCodes) {
        self.code = code
        self.list = list
    }

    /// Whether the code is on its list.
    package var isListed: Bool { list.codes.contains(code) }
}

extension ContractRegistry {
    /// The reasons that an intent states, also in the intent that it proposes.
    package func reasons(in intent: Intent) -> [StatedReason] {
        var intent = intent
        while intent.contract == Contracts.Name.approvals.rawValue {
            switch WireApprovalsCommand(command: intent.command)?.command {
            case .refuse(let refuse): return [StatedReason(refuse.reason, among: .proposalRefusal)]
            case .propose(let propose):
                guard let proposed = try? Intent(bytes: [UInt8](propose.intent)) else { return [] }
                intent = proposed
            case .approve, nil: return []
            }
        }
        let name = Contracts.Name(rawValue: intent.contract)
        guard name == .people else { return self[name]?.reasons(in: intent.command) ?? [] }
        guard case .leave(let leave) = WirePeopleCommand(command: intent.command)?.command else {
            return []
        }
        return [StatedReason(leave.reason, among: .leaving)]
    }
}

extension Emergencies {
    package static func reasons(in command: [UInt8]) -> [StatedReason] {
        switch WireEmergencyCommand(command: command)?.command {
        case .glass(let event): [StatedReason(event.reason, among: .breakGlass)]
        case .review(let review): [StatedReason(review.finding, among: ReasonCodes(findings))]
        case nil: []
        }
    }
}

extension Sharing {
    package static func reasons(in command: [UInt8]) -> [StatedReason] {
        guard case .end(let end) = WireSharingCommand(command: command)?.command else { return [] }
        return [StatedReason(end.reason, among: .shareEnd)]
    }
}

extension Basis {
    package static func reasons(in command: [UInt8]) -> [StatedReason] {
        guard case .end(let end) = WireBasisCommand(command: command)?.command else { return [] }
        return [StatedReason(end.reason, among: .basisEnd)]
    }
}

extension Erasure {
    package static func reasons(in command: [UInt8]) -> [StatedReason] {
        switch WireErasureCommand(command: command)?.command {
        case .request(let request):
            let ground = StatedReason(request.ground, among: .erasureGround)
            // Without a reason, the request waits for a decision.
            guard !request.reason.isEmpty else { return [ground] }
            return [ground, StatedReason(request.reason, among: .erasureDecision)]
        case .decide(let decide): return [StatedReason(decide.reason, among: .erasureDecision)]
        case .appeal(let appeal): return [StatedReason(appeal.reason, among: .erasureAppeal)]
        case .hold(let hold): return [StatedReason(hold.reason, among: .hold)]
        case .lift(let lift): return [StatedReason(lift.reason, among: .holdLift)]
        default: return []
        }
    }
}
