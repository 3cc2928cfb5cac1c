import Foundation
import Testing

/// An outbox that was edited or rolled back, with real processes.
@Suite("An altered outbox", .enabled(if: EtcdNetwork.isPossible, "needs etcd"))
struct OutboxRollbackTests {
    private let site: RemoteClinic
    private var clinic: MemberNode { site.clinic }
    private var data: String { clinic.settings.data }
    private var outbox: String { data + "/outbox" }

    init() async throws { site = try await RemoteClinic(onEtcd: false) }

    @Test(.soak) func anAlteredOutboxIsDetectedAndForksNothing() async throws {
        site.cut()
        try await write(version: 1)
        try await copy(outbox, to: aside("older"))
        try await write(version: 2)
        try await clinic.stop()
        try Snapshot.take(of: data, to: aside("snapshot"))

        try flipABit()
        try await expectRefusal("edited")
        try await copy(aside("older"), to: outbox)
        try await expectRefusal("older")
        try await copy(aside("snapshot/outbox"), to: outbox)
        site.reconnect()
        try await clinic.start()
        try await expectFinal(versions: 2)

        // Offline, a node cannot tell that its whole directory was rolled back, and writes on.
        try await clinic.stop()
        site.cut()
        try await copy(aside("snapshot"), to: data)
        try await clinic.start()
        try await write(version: 3)
        try await run(["backup", "--to", aside("backup")])
        // The ledger gets an entry that the backup lacks.
        try await write(version: 1, of: "later")
        site.reconnect()
        _ = try await clinic.provenPosition(of: .init(resource: "later", number: 1))
        try await expectFinal(versions: 3)
        try await expectWarning()

        try await clinic.stop()
        try FileManager.default.removeItem(atPath: data)
        try await run(["restore", "--from", aside("backup")])
        try await clinic.start()
        try await expectFinal(versions: 3)
        try await expectWarning()
        site.cut()
        try await write(version: 4)
        site.reconnect()
        try await expectFinal(versions: 4)
        #expect(try await clinic.observationVersions().map(\.value) == ["4", "3", "2", "1"])
        _ = try await clinic.client().submitEmptyForm("/lost-records/end")
        try await site.network.stopAndVerify()
    }

    private func write(version: Int, of id: String = "note") async throws {
        let body = try Corpus.json([
            "resourceType": "Observation", "id": id, "status": "final",
            "code": ["text": "\(version)"],
        ])
        let answer = try await clinic.client().send("PUT", "/fhir/Observation/\(id)", body)
        try #require(answer.headers["cairn-ledger"] == "pending", "\(answer)")
        #expect(answer.headers["etag"] == "W/\"\(version)\"")
    }

    private func expectFinal(versions: Int) async throws {
        for number in 1...versions {
            _ = try await clinic.provenPosition(of: .init(resource: "note", number: number))
        }
        try await site.network.agree()
    }

    private func expectRefusal(_ what: String) async throws {
        let started = try await clinic.spawn().result(timeoutSeconds: 60)
        #expect(started.exit != 0 && started.stderr.contains("outbox"), "\(what): \(started)")
        let verified = try await CairnBinary.run(["verify", "--data", data])
        #expect(verified.exit != 0 && "\(verified)".contains("outbox"), "\(what): \(verified)")
    }

    private func expectWarning() async throws {
        try await Network.eventually("the clinic reports the rollback") {
            (clinic.log.contains("outbox is older than the ledger"), "\(clinic.log.suffix(3_000))")
        }
    }

    /// Damages the last entry, where it could pass for a torn write.
    private func flipABit() throws {
        let names = try FileManager.default.contentsOfDirectory(atPath: outbox)
        let name = try #require(names.filter { $0.hasSuffix(".chain") }.max())
        let file = URL(filePath: "\(outbox)/\(name)")
        var bytes = try Data(contentsOf: file)
        bytes[bytes.count - 100] ^= 1
        try bytes.write(to: file)
    }

    private func run(_ command: [String]) async throws {
        let result = try await CairnBinary.run(
            command + ["--data", data, "--keys", aside("keys")],
            environment: ["CAIRN_PASSPHRASE": "a long passphrase"])
        try #require(result.exit == 0, "\(result)")
    }

    private func aside(_ name: String) -> String { "\(site.network.folder.path)/\(name)" }

    private func copy(_ source: String, to target: String) async throws {
        try? FileManager.default.removeItem(atPath: target)
        let result = try await ChildProcess("/bin/cp", ["-a", source, target])
            .result(timeoutSeconds: 60)
        try #require(result.exit == 0, "\(result)")
    }
}
