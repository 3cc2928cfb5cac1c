import Foundation
import NodeSupport
import Testing

/// Three members are under German law, and one is not.
@Suite("The residency policy in a network", .serialized)
struct NetworkResidencyTests {
    private static func member(_ server: RunningServer) throws -> String {
        "\(try NodeIdentity.open(DataDirectory(server.data)).member)"
    }

    /// The clinic's fragments lie in its own folders.
    private static func write(
        _ network: Network, residency: String, tokenIndex: String,
        at partners: [(name: String, node: (server: RunningServer, url: String))]
    ) throws {
        let folders = (1...6).map {
            #"{"name": "\#($0)", "directory": "providers/\#($0)", "jurisdiction": "DE"}"#
        }
        let peers = try partners.map { name, node in
            let id = try member(node.server)
            return #"{"name": "\#(name)", "peer": "\#(node.url)", "member": "\#(id)"}"#
        }
        let text =
            #"{"residency": [\#(residency)], "tokenIndex": "\#(tokenIndex)", "providers": ["#
            + (folders + peers).joined(separator: ", ") + "]}"
        try Data(text.utf8).write(to: URL(filePath: network.clinicData + "/providers.json"))
    }

    @Test(.soak) func keysAndTheTokenIndexGoWhereFragmentsMay() async throws {
        let network = try await Network.pair(shared: ["--jurisdiction", "DE"])
        let hosting = ["--host-fragments", "64MiB", "--jurisdiction"]
        let laboratory = try await network.partner("Laboratory", arguments: hosting + ["DE"])
        let pharmacy = try await network.partner("Pharmacy", arguments: hosting + ["US"])
        let partners = [("laboratory", laboratory), ("pharmacy", pharmacy)]
        let excluded = "under the law of US, and the residency policy allows DE"
        #expect(try await network.second().stop().exit == 0)

        try Self.write(network, residency: #""DE""#, tokenIndex: "pharmacy", at: partners)
        let refused = try await RunningServer.spawn(network.clinicData).result(timeoutSeconds: 30)
        #expect(refused.exit == 2, "\(refused)")
        #expect(refused.stderr.contains("tokenIndex names pharmacy, which is \(excluded)"))
        try Self.write(network, residency: #""DE""#, tokenIndex: "laboratory", at: partners)
        try await network.startClinic()

        let clinic = try network.second()
        let made = try await clinic.client().send(
            "PUT", "/fhir/Patient/p1", Data(Sample.patient(family: "Here", id: "p1").utf8))
        #expect(made.status == 201, "\(made)")
        let set =
            ["escrow", "set", "--data", clinic.data, "--holder"]
            + ["https://127.0.0.1:\(network.peerPort)", "--holder", laboratory.url, "--holder"]
            + [pharmacy.url]
        let kept = try await CairnBinary.run(set)
        #expect(kept.exit != 0, "\(kept)")
        #expect(kept.stderr.contains("\(pharmacy.url) cannot hold keys: its member is \(excluded)"))
        let index = "token index: member \(try Self.member(laboratory.server)) (DE)"
        let before = try await clinic.run(["vault", "where", "p1"])
        #expect(before.stdout.contains(index), "\(before)")
        #expect(!before.stdout.contains("keys: member"), "\(before)")

        try Self.write(network, residency: #""DE", "US""#, tokenIndex: "laboratory", at: partners)
        let allowed = try await CairnBinary.run(set)
        #expect(allowed.exit == 0, "\(allowed)")
        let after = try await clinic.run(["vault", "where", "p1"]).stdout
        for (server, law) in [
            (network.hospital, "DE"), (laboratory.server, "DE"), (pharmacy.server, "US"),
        ] {
            #expect(after.contains("keys: member \(try Self.member(server)) (\(law))"), "\(after)")
        }
        #expect(after.contains(index), "\(after)")
    }
}
