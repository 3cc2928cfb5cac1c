package import CairnKit

extension StudiesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .researchers: [StudyCommand.self]
    ]
}

/// A feature that adds subcommands to `cairn study`.
package protocol StudyCommandProvider: Feature {
    static var studyCommands: [any ParsableCommand.Type] { get }
}

extension CairnHTTPClient {
    /// Has the node prepare a command, then signs and submits it.
    @discardableResult
    func sign(_ call: APICall<PreparedCommand>, _ wallet: Wallet, _ channel: String)
        async throws -> Digest
    {
        let prepared = try await answer(to: call)
        return try await submit(
            Hex.decode(prepared.command) ?? [], to: prepared.contract, wallet, channel: channel)
    }

    /// Signs a patient's choice about a study, or with `nil` about all research.
    package func sign(
        _ answer: ResearchAnswer, about study: String?, for patient: String, _ wallet: Wallet,
        _ channel: String
    ) async throws {
        let body = ChoiceRequest(answer: answer.rawValue, study: study)
        let id = String(patient.trimmingPrefix("Patient/"))
        try await sign(StudyRoutes.choose.call(id, body: body), wallet, channel)
    }
}
