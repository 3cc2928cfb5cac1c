import Foundation
import Identity
import LedgerCore
import Testing

/// Two members decide together which versions of the contracts their ledger runs, and what is
/// paused: two node processes, and the command line of both administrators.
@Suite("Two members decide about versions", .serialized)
struct NetworkVersionTests {
    private static func patient(_ server: RunningServer) async throws -> HTTPAnswer {
        try await server.client().send(
            "POST", "/fhir/Patient", Data(Sample.patient(family: "Vote").utf8))
    }

    private static func contracts(_ server: RunningServer) async throws -> [String] {
        let result = try await server.run(["network", "contracts"])
        #expect(result.exit == 0, "\(result)")
        return result.stdout.split(separator: "\n").map(String.init)
    }

    /// A ledger that an earlier version founded: stamps are collected in a file first, and as
    /// proposals once the ledger runs them.
    @Test(.soak) func upgradingAnOldLedgerNeedsBothMembers() async throws {
        let network = try await Network.pair { data in
            let fixture = try await UpgradeTests.unpack("v0.3.0")
            try FileManager.default.moveItem(atPath: fixture.path + "/data", toPath: data)
        }
        let hospital = network.hospital
        let clinic = try network.second()
        let alone = try await hospital.run(["network", "activate"])
        #expect(alone.exit == 3 && alone.stderr.contains("--out"), "\(alone)")

        let file = network.folder.path + "/act"
        let made = try await hospital.run(
            ["network", "activate", "--after", "12", "--out", file])
        #expect(made.exit == 0 && made.stderr.contains("all must sign before block"), "\(made)")
        let half = try await hospital.run(["network", "submit", file])
        #expect(half.exit == 3 && half.stderr.contains("unknown-contract"), "\(half)")
        let stamped = try await clinic.run(["network", "stamp", file])
        #expect(
            stamped.exit == 0 && stamped.stderr.contains("activate access 1, approvals 1"),
            "\(stamped)")
        let whole = try await hospital.run(["network", "submit", file])
        #expect(whole.exit == 0, "\(whole)")
        for _ in 0..<13 { #expect(try await Self.patient(clinic).status == 201) }
        try await network.agree()
        for server in [hospital, clinic] {
            let rows = try await Self.contracts(server)
            #expect(rows.contains("approvals 1") && rows.contains("people 1 to 5"), "\(rows)")
        }

        // A pause waits for the other member, and stops both members' writes.
        let pause = try Network.proposal(try await hospital.run(["network", "pause", "records"]))
        #expect(try await Self.patient(hospital).status == 201)
        try await network.agree()
        let waiting = try await clinic.run(["network", "proposals"])
        #expect(waiting.stdout.contains("\(pause)  waiting  pause the contract records"))
        let approved = try await clinic.run(["network", "approve", pause])
        #expect(approved.stdout.contains("carried-out"), "\(approved)")
        try await network.agree()
        for server in [hospital, clinic] {
            #expect(try await Self.patient(server).status == 503)
            #expect(try await server.client().get("/fhir/Patient").status == 200)
            #expect(try await Self.contracts(server).contains { $0.hasSuffix("paused") })
        }
        // A resumption that the other refuses, and one that it approves.
        let no = try Network.proposal(try await hospital.run(["network", "resume", "records"]))
        try await network.agree()
        let refused = try await clinic.run(["network", "refuse", no, "--reason", "too-early"])
        #expect(refused.stdout.contains("refused"), "\(refused)")
        let yes = try Network.proposal(try await clinic.run(["network", "resume", "records"]))
        try await network.agree()
        #expect(try await hospital.run(["network", "approve", yes]).exit == 0)
        try await network.agree()
        let written = try await Self.patient(clinic)
        #expect(written.status == 201)

        // A proof across all of it holds for the genesis of the earlier version.
        try await network.agree()
        let proof = network.folder.path + "/proof"
        let id = try #require(written.object["id"] as? String)
        let proven = try await clinic.run(["proof", "Patient/\(id)", "--out", proof])
        #expect(proven.exit == 0, "\(proven)")
        let checked = try await CairnBinary.run([
            "verify", "--proof", proof, "--trust", network.hospitalData + "/genesis.cairn",
        ])
        #expect(checked.exit == 0, "\(checked)")
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// Members activate a contract version before their nodes are upgraded. Both nodes halt before
    /// the same block, name the release to install, and keep serving reads.
    @Test func nodesThatMissAnUpgradeHaltAndKeepServingReads() async throws {
        let network = try await Network.pair()
        let hospital = network.hospital
        let clinic = try network.second()
        let refused = try await hospital.run(["network", "activate", "people=77"])
        #expect(refused.exit == 3 && refused.stderr.contains("would halt"), "\(refused)")
        let act = try Network.proposal(
            try await hospital.run([
                "network", "activate", "people=77", "--unknown", "--release", "7.7.0", "--after",
                "6",
            ]))
        try await network.agree()
        #expect(try await clinic.run(["network", "approve", act]).exit == 0)
        let written = try await Self.patient(hospital)
        #expect(written.status == 201)
        let id = try #require(written.object["id"] as? String)
        let client = try await hospital.client()
        var statuses = [Int]()
        while statuses.last != 503, statuses.count < 30 {
            statuses.append(try await Self.patient(hospital).status)
        }
        #expect(statuses.dropLast().allSatisfy { $0 == 201 } && statuses.last == 503)
        for server in [hospital, clinic] {
            let there = try await server.client()
            try await Network.eventually("it says so") {
                let ready = try await there.get("/readyz")
                return (
                    ready.status == 503 && "\(ready)".contains("Cairn 7.7.0 supports it"),
                    "\(ready)"
                )
            }
        }
        #expect(try await client.get("/fhir/Patient/\(id)").status == 200)
        let heads = [
            try await hospital.run(["head", "--json"]).stdout,
            try await clinic.run(["head", "--json"]).stdout,
        ]
        let hashes = try heads.map { try JSONText(Data($0.utf8))["hash"]?.text }
        #expect(hashes[0] == hashes[1])
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// A proposal with more stamps than the majority's: its policy is written with members' names,
    /// and a deadline that is as long as a stamp usually holds is one that people can keep.
    @Test(.soak) func policyIsWrittenAsText() async throws {
        let network = try await Network.pair()
        let hospital = network.hospital
        func pause(_ policy: String) async throws -> CommandResult {
            try await hospital.run(["network", "pause", "records", "--policy", policy])
        }
        for (policy, words) in [
            ("or(role:administrator, rule:nurse)", "at byte 23: expected and, or,"),
            ("role:nurse@laboratory", "at byte 11: expected a member's id"),
            ("role:administrator@clinic within 30 seconds", "two minutes"),
        ] {
            let refused = try await pause(policy)
            #expect(refused.exit == 2 && refused.stderr.contains(words), "\(refused)")
        }
        let unknown = try await pause("member:laboratory")
        #expect(unknown.stderr.contains("members are clinic, hospital"), "\(unknown)")
        let text = "and(role:administrator@clinic, role:practitioner@clinic) within 5 minutes"
        let proposal = try Network.proposal(try await pause(text))
        let listed = try await hospital.run(["network", "proposals"])
        #expect(listed.stdout.contains("also needs \(text)"), "\(listed)")
        try await network.approve(proposal)
        #expect(try await Self.contracts(hospital).contains("records 1 to 4, paused"))

        // An attribute that the clinic's administrator has, and one that nobody has.
        let clinic = try network.second()
        var grant = WirePeopleCommand()
        let wallet = try WalletFile.read(clinic.wallet).unlock(passphrase: nil)
        grant.grantAttribute.person = Data(wallet.person.bytes)
        grant.grantAttribute.name = "duty"
        grant.grantAttribute.value = "privacy"
        let granted = try await Self.submit(
            Self.intent(wallet, "people", 2, Wire.encode(grant)), wallet, at: clinic)
        #expect(granted.exit == 0, "\(granted)")
        for (duty, standing) in [("archive", "waiting"), ("privacy", "carried-out")] {
            let resume = [
                "network", "resume", "records", "--policy", "attribute:duty=\(duty)@clinic",
            ]
            let proposal = try Network.proposal(try await hospital.run(resume))
            try await network.agree()
            let approved = try await clinic.run(["network", "approve", proposal])
            #expect(approved.stdout.contains(standing), "\(approved)")
        }
    }

    private static func intent(
        _ wallet: Wallet, _ contract: String, _ version: UInt32, _ command: [UInt8],
        lastsMs: Int64 = 60_000
    ) -> [UInt8] {
        var random = SystemRandomNumberGenerator()
        return Intent(
            network: wallet.network, channel: "main", author: wallet.person,
            notBeforeMs: UInt64(OwnIntent.nowMs - 30_000),
            notAfterMs: UInt64(OwnIntent.nowMs + lastsMs), nonce: Identifier(using: &random),
            contract: contract, contractVersion: version, command: command
        ).bytes
    }

    /// Hands an intent in under its author's stamp.
    private static func submit(
        _ intent: [UInt8], _ wallet: Wallet, at server: RunningServer
    ) async throws -> CommandResult {
        var item = WireSubmitItem()
        item.intent = Data(intent)
        item.stamps = [
            try EStamp(
                intent: Intent.id(of: intent), purpose: .author,
                signingWith: wallet.defaultKey.signingKey
            ).wire
        ]
        let folder = try TempFolder("act")
        try folder.write(Data(Wire.encode(item)), to: "act")
        return try await server.run(["network", "submit", folder.url("act").path])
    }

    /// Nobody stamps in time: that is said, the same intent is not taken again, and a new one is.
    @Test(.soak) func expiredProposalIsMadeAgain() async throws {
        let network = try await Network.pair()
        let hospital = network.hospital
        let clinic = try network.second()
        let wallet = try WalletFile.read(hospital.wallet).unlock(passphrase: nil)
        var pause = WireMembersCommand()
        pause.pause.contract = "records"
        let proposed = Self.intent(wallet, "members", 2, Wire.encode(pause), lastsMs: 5_000)
        let id = Intent.id(of: proposed)
        func propose() async throws -> CommandResult {
            var command = WireApprovalsCommand()
            command.propose.intent = Data(proposed)
            return try await Self.submit(
                Self.intent(wallet, "approvals", 1, Wire.encode(command)), wallet, at: hospital)
        }
        let first = try await propose()
        #expect(first.exit == 0, "\(first)")
        try await Network.eventually("the clinic sees that it is over") {
            let listed = try await clinic.run(["network", "proposals"])
            return (listed.stdout.contains("\(id)  expired"), "\(listed)")
        }
        let late = try await clinic.run(["network", "approve", "\(id)"])
        #expect(late.exit == 3 && late.stderr.contains("proposal-expired"), "\(late)")
        let again = try await propose()
        #expect(again.exit == 3 && again.stderr.contains("duplicate"), "\(again)")
        let next = try await hospital.run(["network", "pause", "records"])
        try await network.approve(Network.proposal(next))
        #expect(try await Self.patient(hospital).status == 503)
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}
