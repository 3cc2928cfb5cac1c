import ClientKit
import CairnServer
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Testing

/// A ledger whose newest block was made by a clock that was hours ahead, and is right again.
@Suite("The ledger's time", .timeLimit(.minutes(5)))
struct LedgerTimeTests {
    private static let aheadMs: UInt64 = 3 * 3_600_000

    private static func found(_ directory: DataDirectory) async throws {
        let node = try await CairnNode.open(
            NodeConfiguration(directory: directory),
            clock: { UInt64(Date().timeIntervalSince1970 * 1_000) + Self.aheadMs })
        try node.close()
    }

    /// Consents, objections and administrators' acts do not wait for hours.
    @Test func signedCommandsAreAcceptedWhileLedgerTimeIsAhead() async throws {
        try await TestServer.withStop(prepare: { try await Self.found($0) }) { server, _ in
            let address = try #require(HTTPURL(base: "http://127.0.0.1:\(server.port)"))
            let person = server.wallet.person
            _ = try await CairnHTTPClient.with(
                server: address, credentials: .wallet(server.wallet)
            ) { client in
                try await client.submit(
                    PeopleCommand.grantRole(person: person, role: "nurse").bytes, to: "people",
                    server.wallet, channel: "main")
            }
            let known = try server.node.people.all().first { $0.id == person }
            #expect(known?.roles.contains("nurse") == true)
            // Nothing becomes final for hours, which somebody has to know.
            let ready = try await server.send("GET", "/readyz", as: TestServer.Credential.none)
            #expect(ready.text.contains("s ahead of this machine's clock"), "\(ready.text)")
            // Browsers stamp for that time, too.
            let page = try await SessionTests.browser(server).send("GET", "/network")
            #expect(page.text.contains(#"<meta name="ledger" content=""#))
        }
    }
}
