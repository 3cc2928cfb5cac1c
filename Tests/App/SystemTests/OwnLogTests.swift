import Foundation
import Testing

/// A founder forks the log from before the other member joined, and signs the fork alone.
@Suite("A log of the founder's own", .serialized)
struct OwnLogTests {
    /// A proof of a new record.
    private func prove(_ server: RunningServer, _ file: String) async throws {
        let written = try await server.client().send(
            "POST", "/fhir/Patient", Data(Sample.patient(family: "Okafor").utf8))
        let id = try #require(written.object["id"] as? String, "\(written)")
        let made = try await server.run(["proof", "Patient/\(id)", "--out", file])
        #expect(made.exit == 0, "\(made)")
    }

    /// The genesis alone cannot distinguish the two logs; the members' keys can.
    @Test func memberKeysExposeTheFoundersForkedLog() async throws {
        let folder = try TempFolder("own-log")
        let before = folder.path + "/before"
        let trust = folder.url("members.keys").path
        let network = try await Network.pair { data in
            let alone = try await RunningServer.start(data, arguments: ["--member", "Hospital"])
            _ = try await alone.stop()
            try Snapshot.take(of: data, to: before)
        }
        let keys = try await network.hospital.run(["network", "keys"])
        #expect(keys.exit == 0 && keys.stdout.split(separator: "\n").count == 2, "\(keys)")
        #expect(try await network.second().run(["network", "keys"]).stdout == keys.stdout)
        try folder.write(Data(keys.stdout.utf8), to: "members.keys")
        let honest = folder.path + "/honest.proof"
        let own = folder.path + "/own.proof"
        try await prove(network.hospital, honest)
        _ = try await network.hospital.stop()
        let founder = try await RunningServer.start(before)
        try await prove(founder, own)
        try await founder.kill()

        func verify(_ proof: String, _ trust: String) async throws -> CommandResult {
            try await CairnBinary.run(["verify", "--proof", proof, "--trust", trust, "--json"])
        }
        for proof in [honest, own] {
            let told = try await verify(proof, network.clinicData + "/genesis.cairn")
            #expect(
                told.exit == 0 && told.stdout.contains("could present a different log"), "\(told)")
        }
        let held = try await verify(honest, trust)
        #expect(held.exit == 0, "\(held)")
        let refused = try await verify(own, trust)
        #expect(refused.exit == 1, "\(refused)")
        #expect(refused.stderr.contains("checkpoint-not-trusted"), "\(refused)")
    }
}
