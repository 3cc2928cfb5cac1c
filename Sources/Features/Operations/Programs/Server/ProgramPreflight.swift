import AccessPolicy
import Contracts
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import ProgramsContract
import Threads
import Wasm

/// Keeps a node from submitting what would halt it: it compiles a module before it uploads or votes
/// for it. So the majority that deploys a program can also run it.
struct ProgramPreflight: IntentValidator, ChannelValidator {
    /// Of the main ledger, which knows all people.
    let state: LedgerState

    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) async throws {
        try await check(intent, stamps, on: state)
    }

    func validate(_ intent: Intent, _ stamps: [EStamp], on channel: ChannelLedger) async throws {
        try await check(intent, stamps, on: channel.engine.state)
    }

    private func check(_ intent: Intent, _ stamps: [EStamp], on ledger: LedgerState) async throws {
        guard let act = try act(of: intent, on: ledger),
            act.contract == Contracts.Name.programs.rawValue
        else { return }
        do {
            switch ProgramCommand(bytes: act.command) {
            case .upload(let code): try await compile(code, for: intent, stamps)
            case .deploy(_, _, let digest):
                guard let member = try state.person(act.author).flatMap({ Identifier($0.member) }),
                    let code = try ledger.overlay.uploadedCode(digest, by: member)
                else {
                    throw NodeError(
                        .unprocessable,
                        "the module \(digest) is not among the latest uploads of its member",
                        hint: "the proposer must deploy it again")
                }
                try await compile(code, for: intent, stamps)
            case .call: try Wasmtime.load()
            case .pause, .resume, nil: break
            }
        } catch let invalid as InvalidProgram {
            throw NodeError(.unprocessable, "the module cannot be a program: \(invalid.message)")
        } catch let failure as ExecutionFailure {
            throw NodeError(.unavailable, failure.message, hint: failure.hint)
        }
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
        if isByAdministrator { _ = try await BlockingPool.run { try Program(code: code) } }
    }
}
