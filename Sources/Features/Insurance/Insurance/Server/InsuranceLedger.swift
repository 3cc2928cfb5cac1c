import CairnKit
import FoundationEssentials
import InsuranceContract

/// A claim or policy on the ledger.
typealias CaseEntry = (id: Identifier, entry: WireInsuranceEntry)

/// Reads the ledger entries of claims and policies, and submits the commands that change them.
struct InsuranceLedger: InsurancePart {
    let insurance: InsuranceService

    /// How long a node waits for a block that another member has seen. A call lasts 5 seconds.
    static let lagMax = Duration.seconds(4)

    private static let activationHint =
        "upgrade all members' nodes, then run `cairn network activate`"

    func requireActive() throws {
        let name = Contracts.Name.claims.rawValue
        guard try ContractVersions.isActive(name, Contracts.version, state.overlay) else {
            throw NodeError(
                .conflict, "the network has not activated the contract \(name)",
                hint: Self.activationHint)
        }
    }

    func requireReversals() throws {
        guard try ClaimsContract.reverses(state.overlay) else {
            throw NodeError(
                .conflict, "the network has not activated the reversal of claims",
                hint: Self.activationHint)
        }
    }

    /// For a claim that is not cancelled yet.
    func requireCancellable(_ entry: WireInsuranceEntry) throws {
        guard try !entry.isCancellable(state.overlay) else { return }
        try requireReversals()
        throw ClaimDecider.conflict(
            entry, "after a dispute, only an approved claim can be cancelled or corrected")
    }

    /// A claim or policy by an id that a user or another member gave, with or without its type.
    func find(_ text: String, isPolicy: Bool) throws -> (Identifier, WireInsuranceEntry)? {
        guard let id = text.split(separator: "/").last.flatMap({ Identifier(hex: String($0)) }),
            let entry = try state.overlay.insurance(id), entry.isPolicy == isPolicy
        else { return nil }
        return (id, entry)
    }

    /// Like `find`, but throws if there is no such entry.
    func entry(_ text: String, isPolicy: Bool) throws -> (Identifier, WireInsuranceEntry) {
        guard let found = try find(text, isPolicy: isPolicy) else {
            throw Self.missing(isPolicy: isPolicy)
        }
        return found
    }

    /// A claim that this member has submitted to an insurer.
    func claim(_ text: String, sentTo insurer: Identifier) throws -> (
        Identifier, WireInsuranceEntry
    ) {
        let (id, entry) = try entry(text, isPolicy: false)
        guard isOwn(entry.member), Identifier(entry.insurer) == insurer else {
            throw Self.missing(isPolicy: false)
        }
        return (id, entry)
    }

    static func missing(isPolicy: Bool) -> NodeError {
        let noun = isPolicy ? "policy" : "claim"
        return NodeError(
            .notFound, "there is no \(noun) with this id", hint: "`cairn \(noun) list` shows ids")
    }

    /// An entry, once this node has the block that gave it a revision.
    func entry(_ id: Identifier, revision: UInt32 = 1) async throws -> WireInsuranceEntry {
        let heads = records.committer.engine.heads
        let end = ContinuousClock.now + Self.lagMax
        while true {
            let height = heads.height
            if let entry = try state.overlay.insurance(id), entry.revision >= revision {
                return entry
            }
            let left = (end - .now).wholeMilliseconds
            guard left > 0, await heads.wait(above: height, atMostMs: left) else {
                throw NodeError(
                    .unavailable,
                    "the node of \(try parties.name(of: member)) is behind the ledger",
                    hint: "try again later")
            }
        }
    }

    /// The entries of some ids of the `CaseIndex`.
    func entries(_ ids: some Sequence<Identifier>) throws -> [CaseEntry] {
        try ids.compactMap { id in try state.overlay.insurance(id).map { (id, $0) } }
    }

    /// The claims and policies to which this member is a party, newest first. It reads those of the
    /// whole network, so lists use the `CaseIndex`.
    func entries(where isWanted: (WireInsuranceEntry) throws -> Bool) throws
        -> [(id: Identifier, entry: WireInsuranceEntry)]
    {
        var found: [(id: Identifier, entry: WireInsuranceEntry)] = []
        try state.entries(prefix: StateKey.insurancePrefix) { key, value in
            let entry = try WireInsuranceEntry(stored: value)
            guard let id = Identifier(key.suffix(Identifier.size)),
                isOwn(entry.member) || isOwn(entry.insurer), try isWanted(entry)
            else { return }
            found.append((id, entry))
        }
        return found.sorted { ($0.entry.sinceMs, $0.id) > ($1.entry.sinceMs, $1.id) }
    }

    func isOwn(_ party: Data) -> Bool { Identifier(party) == member }

    /// Whether the Claim or Coverage was erased.
    func isErased(_ entry: WireInsuranceEntry) throws -> Bool {
        try Identifier(entry.record).flatMap(state.erasure(of:)) != nil
    }

    /// The records of a step, and their author.
    typealias StepRecords = (writes: [PlannedWrite], by: Caller)

    /// Submits a command under the node's signature, and returns the reason of a refusal.
    func attempt(
        _ step: WireInsuranceCommand.OneOf_Command, on id: Identifier, for person: Identifier,
        writing joined: StepRecords? = nil
    ) async throws -> RefusalReason? {
        var command = WireInsuranceCommand()
        command.id = id.bytes.field
        command.person = person.bytes.field
        command.command = step
        let bytes = Wire.encode(command)
        guard let joined else {
            return try await records.committer.engine.act(.claims, bytes, nowMs: clock()).refusal
        }
        return try await records.commit(joined.writes, by: joined.by, with: bytes, to: .claims)
    }

    func act(
        _ step: WireInsuranceCommand.OneOf_Command, on id: Identifier, for person: Identifier,
        writing joined: StepRecords? = nil
    ) async throws {
        guard let refusal = try await attempt(step, on: id, for: person, writing: joined) else {
            return
        }
        throw Self.error(refusal)
    }

    /// The error for the ledger's refusal of a step. The general hints are about records.
    static func error(_ refusal: RefusalReason) -> NodeError {
        let general = LedgerProblem.error(refusal.rawValue)
        switch refusal {
        case .caseClosed, .caseChanged, .notApproved, .alreadyStamped, .versionConflict:
            return NodeError(
                .conflict, "another step came first (\(refusal))",
                hint: "open the claim or policy again to see where it stands")
        case .contractPaused:
            return NodeError(
                general.code, "the members have paused a contract that this step needs",
                hint: general.hint)
        default:
            return general.code == .forbidden ? NodeError(.forbidden, general.message) : general
        }
    }
}
