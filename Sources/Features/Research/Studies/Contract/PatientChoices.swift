import Contracts
package import LedgerCore
import SwiftProtobuf

/// Patients' choices about research, under tokens that only their own member can link to them.
///
/// The ledger knows only that a patient, a guardian or staff made a choice. The member's node
/// checks that the signer may act for the token's patient before it submits the command.
package enum PatientChoices {
    /// Tokens in one command: 72 KiB, well within the size of an intent.
    package static let tokensMax = 4_096

    /// Who may record a paper form.
    package static let recorders = Role.recordAuthors + [.privacyOfficer]

    /// Staff never replace what a patient or guardian signed: those tokens are passed over.
    static func choose(
        _ command: WireResearchChoices, _ authority: Authority, _ nowMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        let (tokens, entry) = try read(command, authority, nowMs, state)
        for token in tokens {
            let key = StateKey.choice(token, of: authority.member)
            let before = try state.value(key, as: WireResearchChoiceState.self)
            if entry.isRecorded, before?.isRecorded == false { continue }
            if entry.answer != .unspecified {
                state.set(key, entry)
            } else if before != nil {
                state.remove(key)
            }
        }
        try advance(authority.member, &state)
    }

    /// An enrolment cannot name its trial without telling everybody. It gets the number of
    /// protocols on the ledger instead, and never counts for a later one. Staff may record a
    /// withdrawal, but no enrolment.
    static func enrol(
        _ command: WireResearchChoices, _ authority: Authority, _ nowMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        var (tokens, entry) = try read(command, authority, nowMs, state)
        guard entry.answer != .unspecified else { throw Refusal(.malformed) }
        guard entry.answer == .no || !entry.isRecorded else { throw Refusal(.policyNotMet) }
        entry.trials = try state.research().trials
        guard entry.trials > 0 else { throw Refusal(.noProtocol) }
        for token in tokens {
            let key = StateKey.enrolment(token, of: authority.member)
            let before = try state.value(key, as: WireResearchChoiceState.self)
            guard entry.answer == .yes || before?.answer == .yes else {
                throw Refusal(.notEnrolled)
            }
            state.set(key, entry)
        }
        try advance(authority.member, &state)
    }

    /// The tokens of a command that its author may give, and the entry for each.
    private static func read(
        _ command: WireResearchChoices, _ authority: Authority, _ nowMs: UInt64,
        _ state: StateOverlay
    ) throws -> ([Identifier], WireResearchChoiceState) {
        let tokens = command.tokens.compactMap { Identifier($0) }
        var entry = WireResearchChoiceState()
        entry.answer = command.answer
        entry.atMs = nowMs
        entry.isRecorded = authority.author == authority.node
        guard (1...tokensMax).contains(tokens.count), tokens.count == command.tokens.count,
            tokens.isAscending, [.unspecified, .yes, .no].contains(command.answer),
            entry.isRecorded != command.recorder.isEmpty
        else { throw Refusal(.malformed) }
        if entry.isRecorded {
            guard try state.holds(command.recorder, anyOf: recorders, at: authority.member) else {
                throw Refusal(.policyNotMet)
            }
            entry.person = command.recorder
        } else {
            try authority.requireAuthor(isAnyOf: [.patient, .guardian])
            entry.person = authority.signerBytes.field
        }
        return (tokens, entry)
    }

    private static func advance(_ member: Identifier, _ state: inout StateOverlay) throws {
        var entry = WireResearchRevision()
        entry.revision = try state.choiceRevision(of: member) + 1
        state.set(.choiceRevision(of: member), entry)
    }
}
