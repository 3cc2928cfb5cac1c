import CairnKit
import ProgramsContract

/// Keeps a node from submitting what would halt it: it compiles a module before it uploads or votes
/// for it. So the majority that deploys a program can also run it.
///
/// It also stops calls that would be refused: a chain keeps refused inputs too.
struct ProgramPreflight: IntentValidator, ChannelValidator {
    /// Of the main ledger, which knows all people.
    let state: LedgerState
    let runner: ProgramRunner
    let clock: @Sendable () -> UInt64
    /// A block that calls a program right after its deployment or a restart can wait this long.
    var compileTimeMax = Duration.seconds(3)

    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) async throws {
        try await check(intent, stamps, on: runner.main.engine)
    }

    func validate(_ intent: Intent, _ stamps: [EStamp], on channel: ChannelLedger) async throws {
        try await check(intent, stamps, on: channel.engine)
    }

    private func check(_ intent: Intent, _ stamps: [EStamp], on engine: LedgerEngine) async throws {
        let ledger = engine.state
        guard let act = try act(of: intent, on: ledger),
            act.contract == Contracts.Name.programs.rawValue
        else { return }
        let roles = try state.person(intent.author)?.roles ?? []
        guard roles.contains(where: ProgramContract.isOfStaff) else {
            throw NodeError(.forbidden, "only members' staff can use programs")
        }
        do {
            switch ProgramCommand(bytes: act.command) {
            case .upload(let code): try await compile(code, for: intent, stamps)
            case .deploy(let name, let version, let digest):
                let current = try ledger.overlay.program(name)?.version ?? 0
                // A direct deployment may be a retry, which only the ledger can tell.
                guard version > current || intent.contract == act.contract else {
                    throw NodeError(
                        .conflict, "version \(version) of the program \(name) is already deployed",
                        hint: "the proposer must deploy the module again, as the next version")
                }
                guard let member = try state.person(act.author).flatMap({ Identifier($0.member) }),
                    let code = try ledger.overlay.uploadedCode(digest, by: member)
                else {
                    throw NodeError(
                        .unprocessable,
                        "the module \(digest) is not among the latest uploads of its member",
                        hint: "the proposer must deploy it again")
                }
                try await compile(code, for: intent, stamps)
            case .call(let name, let method, let input):
                guard try program(name, of: intent, on: ledger).methods.contains(method) else {
                    throw Self.missing("the program \(name) has no such method")
                }
                guard intent.contract == act.contract else {
                    throw LedgerProblem.error("not-proposable")
                }
                let transaction = try UnverifiedTransaction(
                    intentBytes: intent.bytes, stamps: stamps, attachment: Attachment())
                try await rehearse(transaction, name, method, input, on: engine)
            case .pause(let name), .resume(let name): _ = try program(name, of: intent, on: ledger)
            case nil: break
            }
        } catch let invalid as InvalidProgram {
            throw NodeError(.unprocessable, "the module cannot be a program: \(invalid.message)")
        } catch let failure as ExecutionFailure {
            throw NodeError(.unavailable, failure.message, hint: failure.hint)
        }
    }

    /// Runs a call without keeping its effects. A refusal is tried once more after a moment,
    /// since this node may lag behind the one that took the preceding call.
    private func rehearse(
        _ transaction: UnverifiedTransaction, _ name: String, _ method: String, _ input: [UInt8],
        on engine: LedgerEngine
    ) async throws {
        guard let signer = try Authority.signer(transaction.intent.author, state.overlay) else {
            return
        }
        for isLast in [false, true] {
            let call = ProgramCall(
                method: method, input: input, member: signer.member, person: signer.person,
                roles: signer.roles,
                timeMs: max(clock(), engine.head.tip.timeMs))
            // A retry of an accepted call gets its first receipt.
            guard let reason = try await runner.refusal(of: call, to: name, in: engine.state),
                try engine.state.store.transaction(transaction.id) == nil
            else { return }
            if isLast {
                throw EarlyRefusal(
                    engine.localAnswer(transaction, refusal: reason, timeMs: call.timeMs).receipt)
            }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    private func program(_ name: String, of intent: Intent, on ledger: LedgerState) throws
        -> WireProgramState
    {
        if let program = try ledger.overlay.program(name) { return program }
        throw Self.missing("the channel \(intent.channel) has no program \(name)")
    }

    private static func missing(_ message: String) -> NodeError {
        NodeError(
            .notFound, message + "; nothing was submitted",
            hint: "check --channel; `cairn program list` shows a channel's programs and methods")
    }

    /// What an intent proposes or approves, or else itself.
    private func act(of intent: Intent, on ledger: LedgerState) throws -> Intent? {
        guard intent.contract == Contracts.Name.approvals.rawValue else { return intent }
        let bytes: [UInt8]
        switch WireApprovalsCommand(command: intent.command)?.command {
        case .propose(let propose): bytes = [UInt8](propose.intent)
        case .approve(let approve):
            guard let id = Digest(approve.intent),
                let proposal = try ledger.overlay.value(.proposal(id), as: WireProposalState.self)
            else { return nil }
            bytes = [UInt8](proposal.intent)
        case .refuse, nil: return nil
        }
        // The ledger refuses what is malformed or closed.
        do { return try Intent(bytes: bytes) } catch { return nil }
    }

    /// Only an administrator's signature makes the node spend that time. No other one counts.
    private func compile(_ code: [UInt8], for intent: Intent, _ stamps: [EStamp]) async throws {
        var isByAdministrator = false
        let transaction = try UnverifiedTransaction(
            intentBytes: intent.bytes, stamps: stamps, attachment: Attachment())
        do {
            _ = try transaction.verified { id in
                guard let entry = try state.overlay.value(.key(id), as: WireKeyState.self),
                    !entry.revoked, let person = try Identifier(entry.person).flatMap(state.person)
                else { return nil }
                if try state.roles(of: person).contains(.administrator) { isByAdministrator = true }
                let key = try PublicKey(entry.key)
                return (key, try ParsedKey(key))
            }
        } catch is StampProblem {
            return
        }
        guard isByAdministrator else { return }
        let time = try await runner.perform(on: .proposed) { try Program(code: code).compileTime }
        guard time <= compileTimeMax else {
            throw NodeError(
                .unprocessable,
                "the module takes \(time.ms) ms to compile; the limit is \(compileTimeMax.ms)",
                hint: "optimise it for size, or split its largest functions")
        }
    }
}
