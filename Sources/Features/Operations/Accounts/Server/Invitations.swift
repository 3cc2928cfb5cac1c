import CairnKit
import Governance

/// The member's invitations.
final class Invitations: IntentValidator {
    let store: PatientRecordStore<Invitation>
    let mailServer = Mutex<MailServer?>(nil)
    let access: AccessControl

    var records: Records { access.records }
    /// `nil` also while a privacy officer has stopped mail.
    var permittedServer: MailServer? {
        get throws { try access.refusal(of: .mailServer) == nil ? mailServer.withLock { $0 } : nil }
    }

    init(_ context: NodeContext) {
        store = PatientRecordStore(context)
        access = context.access
    }

    /// Refuses a restoration's second signature once its link was withdrawn or replaced. On the
    /// ledger, only the first signer can always close the proposal.
    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) async throws {
        guard intent.contract == Contracts.Name.approvals.rawValue,
            let id = WireApprovalsCommand(command: intent.command).flatMap({
                Digest($0.approve.intent)
            }),
            let proposal = try records.state.proposal(id), proposal.standing == .pending
        else { return }
        let proposed = try Intent(bytes: [UInt8](proposal.intent))
        guard proposed.contract == Contracts.Name.people.rawValue,
            case .recover(let recover) = WirePeopleCommand(command: proposed.command)?.command,
            let person = Identifier(recover.person), let entry = try records.state.person(person),
            StaffSignatures.restores(
                entry, version: proposed.contractVersion, atMs: proposed.notBeforeMs)
        else { return }
        let invitation = try await store.get("\(person)")?.value
        guard invitation?.progress == .answered, invitation?.key?.wire == recover.key
        else {
            throw NodeError(
                .conflict, "this restoration has no open invitation",
                hint: "start again with Restore access in the console")
        }
    }
}
