package import LedgerCore

/// The commands of the contract, as clients and nodes write them.
package enum StudyContractCommand: Sendable {
    case propose(WireStudyTerms)
    case decide(Identifier, approves: Bool)
    case close(Identifier)
    case spend(Identifier, query: Digest, epsilon: UInt64)
    case vote(isOptOut: Bool)
    /// With a `recorder`, a node signs it for that staff member.
    case choose([Identifier], WireResearchAnswer, recorder: Identifier? = nil)
    case enrol([Identifier], WireResearchAnswer, recorder: Identifier? = nil)

    /// The command, encoded for an intent.
    package var bytes: [UInt8] { Wire.encode(command) }

    var command: WireStudyCommand {
        var command = WireStudyCommand()
        switch self {
        case .propose(let terms): command.propose = terms
        case .decide(let study, let approves):
            command.decide.study = study.bytes.field
            command.decide.approves = approves
        case .close(let study): command.close.study = study.bytes.field
        case .spend(let study, let query, let epsilon):
            command.spend.study = study.bytes.field
            command.spend.query = query.bytes.field
            command.spend.epsilon = epsilon
        case .vote(let isOptOut): command.vote.isOptOut = isOptOut
        case .choose(let tokens, let answer, let recorder):
            command.choose = Self.choices(tokens, answer, recorder)
        case .enrol(let tokens, let answer, let recorder):
            command.enrol = Self.choices(tokens, answer, recorder)
        }
        return command
    }

    private static func choices(
        _ tokens: [Identifier], _ answer: WireResearchAnswer, _ recorder: Identifier?
    ) -> WireResearchChoices {
        var choices = WireResearchChoices()
        choices.tokens = Set(tokens).sorted().map { $0.bytes.field }
        choices.answer = answer
        choices.recorder = (recorder?.bytes ?? []).field
        return choices
    }
}
