import Foundation
import Synchronization
import Testing

/// Both members replace the keys by which they know each other, as their operators do it.
@Suite("Two members whose keys change", .serialized)
struct NetworkKeysTests {
    private static let kinds = ["stamp", "transport", "sealing", "checkpoint", "authority"]

    private final class End: Sendable {
        let isThere = Atomic(false)
    }

    /// Has a member's node replace keys, all at the same time.
    private func rotate(_ kinds: [String], at server: RunningServer) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for kind in kinds {
                group.addTask {
                    let result = try await server.run([
                        "secrets", "rotate", kind, "--data", server.data,
                    ])
                    #expect(result.exit == 0, "\(kind): \(result)")
                    #expect(result.stdout.contains("the new \(kind) key is active"), "\(result)")
                }
            }
            try await group.waitForAll()
        }
    }

    /// Stores a patient for good, and gives its reference.
    private func patient(_ server: RunningServer) async throws -> String {
        let body = Data(#"{"resourceType":"Patient"}"#.utf8)
        let written = try await server.client().send("POST", "/fhir/Patient?wait=final", body)
        #expect(written.status == 201 && written.headers["cairn-final"] == "true", "\(written)")
        let parts = (written.headers["location"] ?? "").split(separator: "/").suffix(4)
        return parts.prefix(2).joined(separator: "/")
    }

    private func prove(_ resource: String, _ server: RunningServer, to file: String) async throws {
        let made = try await server.run(["proof", resource, "--out", file])
        #expect(made.exit == 0, "\(made)")
    }

    private func verify(_ file: String, _ network: Network) async throws {
        let checked = try await CairnBinary.run([
            "verify", "--proof", file, "--trust", network.hospitalData + "/genesis.cairn",
        ])
        #expect(checked.exit == 0 && checked.stdout.contains("2 of 2 members"), "\(checked)")
    }

    /// Every kind at both, while both write and read: no request fails, and proofs from before and
    /// after hold.
    @Test(.soak) func requestsGoOnAtBoth() async throws {
        let network = try await Network.pair()
        let servers = [network.hospital, try network.second()]
        var proofs: [String] = []
        var patients: [String] = []
        for (index, server) in servers.enumerated() {
            patients.append(try await patient(server))
            proofs.append("\(network.folder.path)/before-\(index)")
            try await prove(patients[index], server, to: proofs[index])
        }
        let end = End()
        let writers = [Writer("hospital", seed: 301), Writer("clinic", seed: 302)]
        try await withThrowingTaskGroup(of: Void.self) { group in
            for (writer, server) in zip(writers, servers) {
                group.addTask {
                    let client = try await server.client()
                    while !end.isThere.load(ordering: .relaxed) {
                        try await writer.write(client, limit: 5)
                        #expect(try await !writer.repeatUnanswered(client), "no answer")
                        try await Task.sleep(for: .milliseconds(200))
                    }
                }
            }
            defer { end.isThere.store(true, ordering: .relaxed) }
            async let first: Void = rotate(NetworkKeysTests.kinds, at: servers[0])
            async let second: Void = rotate(NetworkKeysTests.kinds, at: servers[1])
            _ = try await (first, second)
        }
        try await network.agree()
        for (index, server) in servers.enumerated() {
            let client = try await server.client()
            #expect(try await writers[index].acknowledged.problems(client) == [])
            #expect(try await writers[index].duplicates(client) == [])
            for resource in [patients[index], try await patient(server)] {
                proofs.append("\(network.folder.path)/after-\(proofs.count)")
                try await prove(resource, server, to: proofs[proofs.count - 1])
            }
        }
        for proof in proofs { try await verify(proof, network) }

        _ = try await servers[1].stop()
        _ = try await servers[0].stop()
        try await network.startHospital()
        try await network.startClinic()
        try await network.agree()
        _ = try await patient(network.hospital)
        _ = try await patient(try network.second())
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// A node that was off does not know the certificate that the other one shows by now; the
    /// blocks tell it.
    @Test func whoWasAwayFollowsAgain() async throws {
        let network = try await Network.pair()
        _ = try await network.second().stop()
        try await rotate(["stamp", "transport", "authority", "checkpoint"], at: network.hospital)
        try await network.startClinic()
        try await network.agree()
        _ = try await patient(try network.second())
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}
