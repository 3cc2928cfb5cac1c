import ArgumentParser
import CLIKit
import CairnClient
import Contracts
import FHIR
import FHIRAPI
import FoundationEssentials
import Identity
import LedgerCore
import StudiesContract

/// The options of every trial command.
struct TrialOptions: ParsableArguments {
    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    /// Talks to the node, and prints the JSON that `body` returns, as it is or as these lines.
    func run<Answer: Decodable>(
        _ lines: (Answer) -> [String], _ body: @Sendable (TrialClient) async throws -> [UInt8]
    ) async throws {
        let answer = try await server.withClient { try await body(TrialClient($0, $1)) }
        guard !output.json else { return Output.json(answer) }
        lines(try JSONDecoder().decode(Answer.self, from: Data(answer))).forEach(Output.line)
    }
}

/// The routes of trials, for one person.
struct TrialClient {
    private let client: CairnHTTPClient
    private let wallet: Wallet

    init(_ client: CairnHTTPClient, _ wallet: Wallet) {
        (self.client, self.wallet) = (client, wallet)
    }

    static func path(_ trial: String) -> String { "trials/" + RequestTarget.segment(trial) }

    func get(_ path: String) async throws -> [UInt8] {
        try await client.send(ClientRequest(.get, "/api/v1/" + path)).body
    }

    func post(_ path: String, _ body: JSONObject) async throws -> [UInt8] {
        try await client.send(
            ClientRequest(
                .post, "/api/v1/" + path, headers: [("Content-Type", "application/json")],
                body: .bytes(body.bytes, digest: nil))
        ).body
    }

    private func report(_ trial: String) async throws -> TrialReport {
        try JSONDecoder().decode(TrialReport.self, from: Data(await get(Self.path(trial))))
    }

    /// The protocol, if it has the digest that the node's ledger has.
    func file(of trial: String) async throws -> [UInt8] {
        let report = try await report(trial)
        let bytes = try await get(Self.path(report.id) + "/protocol")
        guard "\(Digest.sha256(bytes))" == report.protocolDigest else {
            throw CommandFailure(
                .server, "damaged", "the protocol does not match the digest on the ledger",
                hint: "tell the node's operator")
        }
        return bytes
    }

    /// Signs `enrol` or `withdraw`, and returns the trial.
    func sign(_ answer: String, _ trial: String, for patient: String?, channel: String)
        async throws -> [UInt8]
    {
        let report = try await report(trial)
        let own = patient.map { [$0] } ?? report.invitations.map(\.patient)
        guard let id = own.first?.trimmingPrefix("Patient/"), own.count == 1 else {
            throw CommandFailure.usage(
                "you have \(own.isEmpty ? "no invitation" : "several invitations") to this trial",
                hint: "name the patient with --patient")
        }
        let statement = try await post(
            "patients/\(RequestTarget.segment(String(id)))/research",
            JSONObject(["answer": answer, "study": report.id]))
        let command = try JSONDecoder().decode([String: String].self, from: Data(statement))
        try await client.submit(
            Hex.decode(command["command"] ?? "") ?? [], to: Contracts.Name.studies.rawValue, wallet,
            channel: channel)
        return try await get(Self.path(report.id))
    }
}
