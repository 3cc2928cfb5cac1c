import Foundation
import Testing

/// Four administrators of one member, and somebody at another who asks them for a file.
@Suite("cairn release", .serialized)
struct ReleaseTests {
    private static let report = Data("the test was positive\n".utf8)

    @Test(.soak) func allFourMustAgreeAndOneRefusalEndsIt() async throws {
        let network = try await Network.pair()
        let hospital = network.hospital
        let clinic = try network.second()
        func path(_ name: String) -> String { "\(network.folder.path)/\(name)" }
        func run(_ server: RunningServer, _ arguments: String...) async throws -> String {
            let result = try await server.run(arguments)
            #expect(result.exit == 0, "\(arguments): \(result)")
            return result.stdout
        }
        var wallets = [hospital.wallet]
        for number in 1...3 {
            let wallet = path("administrator-\(number).wallet")
            _ = try await run(hospital, "wallet", "new", "--out", wallet)
            _ = try await run(
                hospital, "person", "enrol", "--wallet-public", wallet, "--role", "administrator")
            wallets.append(wallet)
        }
        let four = Array(repeating: "role:administrator", count: 4).joined(separator: ", ")
        _ = try await run(hospital, "release", "policy", "outOf(4, \(four))")
        let stored = try await hospital.client().send(
            "POST", "/fhir/Binary", Self.report, type: "text/plain")
        let file = "Binary/\(try #require(stored.headers["cairn-record"], "\(stored)"))"

        func ask() async throws -> String {
            let asked = try await run(
                clinic, "release", "ask", file, "--purpose", "hresch", "--at", hospital.url,
                "--json")
            return try #require(try JSONText(Data(asked.utf8))["release"]?.text, "\(asked)")
        }
        func fetch(_ id: String, by server: RunningServer, to name: String) async throws
            -> CommandResult
        {
            try await server.run([
                "release", "fetch", id, "--out", path(name), "--at", hospital.url,
            ])
        }
        var id = try await ask()
        for wallet in wallets.dropLast() {
            _ = try await run(hospital, "approve", id, "--wallet", wallet)
        }
        // Who is still asked sees who has agreed.
        let seen = try await run(hospital, "release", "list", "--json", "--wallet", wallets[3])
        let answers = try JSONText(Data(seen.utf8))["releases"]?.items.first?["answers"]?.items
        #expect(answers?.map { $0["says"]?.text } == ["yes", "yes", "yes"], "\(seen)")
        let early = try await fetch(id, by: clinic, to: "early")
        #expect(early.exit == 3 && early.stderr.contains("not approved yet"), "\(early)")
        #expect(!FileManager.default.fileExists(atPath: path("early")))
        _ = try await run(hospital, "approve", id, "--wallet", wallets[3])
        let other = try await fetch(id, by: hospital, to: "other")
        #expect(other.exit == 3 && other.stderr.contains("no release request"), "\(other)")
        let fetched = try await fetch(id, by: clinic, to: "report.sealed")
        #expect(fetched.exit == 0, "\(fetched)")
        _ = try await run(clinic, "open", path("report.sealed"), "--out", path("report.txt"))
        #expect(try Data(contentsOf: URL(filePath: path("report.txt"))) == Self.report)
        let again = try await fetch(id, by: clinic, to: "again")
        #expect(again.exit == 3 && again.stderr.contains("fetched only once"), "\(again)")

        id = try await ask()
        let inbox = try await run(hospital, "inbox", "--wallet", wallets[3])
        #expect(inbox.contains("cairn approve \(id)"), "\(inbox)")
        _ = try await run(
            hospital, "approve", id, "--refuse", "not-needed", "--wallet", wallets[3])
        let refused = try await fetch(id, by: clinic, to: "refused")
        #expect(refused.exit == 3 && refused.stderr.contains("refused"), "\(refused)")
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}
