import Foundation
import Identity
import LedgerCore
import Testing

/// Somebody at the hospital hands a record over to somebody at the clinic: two node processes, and
/// a proof that neither of them is asked about.
@Suite("A record handed over between two members", .serialized)
struct NetworkHandOverTests {
    private static func wallet(_ server: RunningServer) throws -> Wallet {
        try WalletFile.read(server.wallet).unlock(passphrase: nil)
    }

    /// The author's stamp, a hand-over to `to`, and an acceptance by `taker`.
    private static func stamps(
        _ id: Digest, by author: Wallet, to receiver: Wallet, acceptedBy taker: Wallet
    ) throws -> [EStamp] {
        let key = author.defaultKey.signingKey
        let first = try EStamp(intent: id, purpose: .author, signingWith: key)
        let offer = try EStamp(
            intent: id, purpose: .handOver, after: first,
            to: try receiver.defaultKey.signingKey.publicKey().id, signingWith: key)
        return [
            first, offer,
            try EStamp(
                intent: id, purpose: .accept, after: offer,
                signingWith: taker.defaultKey.signingKey),
        ]
    }

    @Test func hopIsProvenAndARedirectedOneIsRefused() async throws {
        let network = try await Network.pair()
        let hospital = network.hospital
        let clinic = try network.second()
        let giver = try Self.wallet(hospital)
        let taker = try Self.wallet(clinic)
        func record(acceptedBy wallet: Wallet) throws -> OwnIntent {
            try OwnIntent(hospital, window: -30_000...60_000, version: 2) {
                try Self.stamps($0, by: giver, to: taker, acceptedBy: wallet)
            }
        }
        let client = try await hospital.client()
        let redirected = try await record(acceptedBy: giver).send(client)
        #expect(redirected.contains("hand-over-redirected"), "\(redirected)")
        let handedOver = try record(acceptedBy: taker)
        #expect(try await handedOver.send(client) == "")
        try await network.agree()

        let id = try #require(handedOver.patients.first)
        let proof = network.folder.path + "/proof"
        let state = network.folder.path + "/state"
        let made = try await hospital.run(["proof", "Patient/\(id)", "--out", proof])
        #expect(made.exit == 0, "\(made)")
        // The other member's node says who holds it, too.
        let held = try await clinic.run(["proof", "--state", "record", id, "--out", state])
        #expect(held.exit == 0, "\(held)")
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }

        let trust = ["--trust", network.hospitalData + "/genesis.cairn"]
        let told = try await CairnBinary.run(["verify", "--proof", proof] + trust)
        #expect(told.exit == 0, "\(told)")
        #expect(told.stdout.contains("ok  hand-over: from \(giver.person) "), "\(told)")
        let json = try await CairnBinary.run(["verify", "--proof", proof, "--json"] + trust)
        let hops = try Hop.read(json)
        #expect(
            hops == [Hop(from: "\(giver.person)", to: "\(taker.person)")], "\(json)")
        let holder = try await CairnBinary.run(["verify", "--proof", state] + trust)
        #expect(holder.stdout.contains("held by person \(taker.person)"), "\(holder)")
    }

    /// On the command line: the receiver signs a second hand-over before the sender submits both.
    @Test(.soak) func twoHandOversAreSignedThroughAFile() async throws {
        let network = try await Network.pair()
        let hospital = network.hospital
        let clinic = try network.second()
        let written = try await hospital.client().send(
            "POST", "/fhir/Patient", Data(Sample.patient(family: "Handed").utf8))
        let id = try #require(written.object["id"] as? String, "\(written)")
        let keys = try [hospital, clinic].map { "\(try Self.wallet($0).defaultKey.id)" }
        let file = network.folder.path + "/file"
        let own = try await hospital.run([
            "hand-over", "Patient/\(id)", "--to", keys[0], "--out", file,
        ])
        #expect(own.exit == 2 && own.stderr.contains("is your own"), "\(own)")
        let giving = try ChildProcess(
            try CairnBinary.path(),
            ["hand-over", "Patient/\(id)", "--to", keys[1], "--out", file],
            environment: hospital.environment)
        try await Network.eventually("the file is there") {
            (FileManager.default.fileExists(atPath: file), giving.stderr)
        }
        let redirected = try await hospital.run(["hand-over", "accept", file])
        #expect(redirected.exit == 3 && redirected.stderr.contains(keys[1]), "\(redirected)")
        let taken = try await clinic.run(["hand-over", "accept", file, "--to", keys[0]])
        #expect(taken.exit == 0 && taken.stdout.contains("handed on to \(keys[0])"), "\(taken)")
        #expect(giving.isRunning)
        let back = try await hospital.run(["hand-over", "accept", file])
        #expect(back.exit == 0, "\(back)")
        let given = try await giving.result(timeoutSeconds: 30)
        #expect(given.exit == 0 && given.stdout.hasPrefix("handed over, 2 hops"), "\(given)")
        let again = try await clinic.run(["hand-over", "accept", file])
        #expect(again.exit == 2 && again.stderr.contains("no pending hand-over"), "\(again)")

        // The same patient, in the next version, whose proof has both hops.
        let patient = try await hospital.client().get("/fhir/Patient/\(id)")
        #expect(patient.text.contains("Handed"))
        #expect((patient.object["meta"] as? [String: Any])?["versionId"] as? String == "2")
        let proof = network.folder.path + "/proof"
        let made = try await hospital.run(["proof", "Patient/\(id)", "--out", proof])
        #expect(made.exit == 0, "\(made)")
        let told = try await CairnBinary.run([
            "verify", "--proof", proof, "--trust", network.hospitalData + "/genesis.cairn",
            "--json",
        ])
        let people = try [hospital, clinic].map { "\(try Self.wallet($0).person)" }
        #expect(
            try Hop.read(told) == [
                Hop(from: people[0], to: people[1]), Hop(from: people[1], to: people[0]),
            ], "\(told)")
    }

    /// A proof of Tests/Vectors: over three members, and back to the first.
    @Test(.soak) func verifyListsHandOversInOrder() async throws {
        let vectors = CairnBinary.repository.appending(path: "Tests/Vectors/proofs")
        func verify(_ name: String) async throws -> CommandResult {
            let path = vectors.appending(path: name).path
            return try await CairnBinary.run(
                ["verify", "--proof", path + ".proof", "--trust", path + ".cairn", "--json"])
        }
        let whole = try await verify("handed-over-to-two-members-and-back")
        let hops = try Hop.read(whole)
        #expect(hops.count == 3 && hops.first?.from == hops.last?.to, "\(whole)")
        #expect(zip(hops, hops.dropFirst()).allSatisfy { $0.to == $1.from }, "\(whole)")
        let redirected = try await verify("hand-over-redirected")
        #expect(
            redirected.exit == 1 && redirected.stderr.contains("signature 3, "), "\(redirected)")
    }

    /// People of a hand-over, as `cairn verify --json` has them.
    private struct Hop: Equatable {
        let from: String
        let to: String

        static func read(_ result: CommandResult) throws -> [Hop] {
            let object =
                try JSONSerialization.jsonObject(with: Data(result.stdout.utf8)) as? [String: Any]
            let hops = try #require(object?["handOvers"] as? [[String: [String: String]]])
            return hops.map {
                Hop(from: $0["from"]?["person"] ?? "", to: $0["to"]?["person"] ?? "")
            }
        }
    }
}
