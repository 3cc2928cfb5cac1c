import Foundation
import LocalEtcd
import Testing

/// One story with real processes, beginning with the two members that release 0.4.0 stored.
@Suite("A network moves to etcd", .enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
struct MigrationTests {
    private let release: ReleaseFixture
    private let network: EtcdNetwork
    private var hospital: MemberNode { network.members[0] }
    private var clinic: MemberNode { network.members[1] }
    private var laboratory: MemberNode { network.members[2] }
    private var pharmacy: MemberNode { network.members[3] }
    private var genesis: String { release.path("hospital/genesis.cairn") }

    init() async throws {
        release = try await ReleaseFixture("v0.4.0")
        let folder = try TempFolder("migration")
        let etcd = try LocalEtcd(folder: folder.path + "/etcd", count: 1)
        try await etcd.start()
        let members = try EtcdNetwork.names.prefix(4).map { [release] name in
            MemberNode(
                name: name,
                MemberNode.Settings(
                    data: release.path(name.lowercased()), port: try Network.freePort(),
                    peerPort: try Network.freePort(), arguments: etcd.certificateArguments))
        }
        network = EtcdNetwork(folder: folder, etcd: etcd, members: members)
    }

    @Test(.soak) func networkSurvivesTheRemovalOfItsFounder() async throws {
        try await hospital.start()
        try await clinic.start(["--leader", hospital.peerURL])
        try await network.agree()
        try await activate()
        try await admitThroughAFollower()
        let oldProof = try await proveAWrite(at: clinic, "local")
        try await moveUnderLoad()

        try await network.admit(pharmacy, by: [laboratory, clinic])
        try await network.agree()
        try await network.decide(
            ["network", "quorum", "two-thirds"], by: [pharmacy, clinic, laboratory])
        try await network.decide(
            ["network", "strike", "Hospital", "--yes"], by: [clinic, laboratory, pharmacy])
        try await hospital.stop()
        try await network.agree()
        let shown = try await pharmacy.output(["network", "ordering"])
        #expect(shown.contains("two-thirds, 3 of 3 members"), "\(shown)")

        let keys = release.path("new.keys")
        let listed = try await clinic.output(["network", "keys"])
        #expect(listed.split(separator: "\n").dropFirst(3) == ["quorum two-thirds"])
        try Data(listed.utf8).write(to: URL(filePath: keys))
        for member in [clinic, laboratory, pharmacy] {
            let proof = try await proveAWrite(at: member, member.name)
            try await expect(["verify", "--proof", proof, "--trust", keys], "two-thirds quorum")
        }
        for proof in [release.path("record.proof"), oldProof] {
            try await expect(["verify", "--proof", proof, "--trust", genesis], " is valid")
        }
        try await checkHistory(trust: keys)
        try await network.stopAndVerify()
        try await checkKeptCheckpoint(of: pharmacy)
    }

    /// Nobody writes meanwhile, and the activation still comes.
    private func activate() async throws {
        let early = try await clinic.run(["network", "quorum", "two-thirds"])
        #expect(early.exit == 3 && early.stderr.contains("`cairn network activate`"), "\(early)")
        try await network.decide(["network", "activate"], by: [hospital, clinic])
        try await Network.eventually("version 6 is active") {
            let rows = try await clinic.output(["network", "contracts"])
            return (rows.contains("members 1 to 6"), rows)
        }
    }

    /// The newcomer follows the founder, also when it starts with the same link again.
    private func admitThroughAFollower() async throws {
        let link = try await network.admit(laboratory, by: [clinic, hospital])
        try await laboratory.stop()
        try await laboratory.start(["--join", link])
        try await network.agree()
        try await write(at: laboratory)
    }

    private func moveUnderLoad() async throws {
        let move = ["network", "ordering", "etcd", "--endpoints"]
        let nowhere = "https://127.0.0.1:\(try Network.freePort())"
        let refused = try await clinic.run(move + [nowhere])
        #expect(refused.exit == 3 && refused.stderr.contains("cannot connect"), "\(refused)")
        let unchecked = try Network.proposal(
            try await hospital.run(move + [nowhere, "--skip-check"]))
        try await network.agree()
        let approval = try await clinic.run(["network", "approve", unchecked])
        #expect(approval.exit == 3 && approval.stderr.contains("cannot connect"), "\(approval)")

        let members = [clinic, laboratory, hospital]
        let before = try await counts(at: members)
        let written = try await withThrowingTaskGroup(of: Int.self) { group in
            for member in members { group.addTask { try await writeAcrossTheMove(at: member) } }
            try await network.decide(move + [network.etcd.endpoints[0]], by: members)
            return try await group.reduce(0, +)
        }
        try await network.agree()
        #expect(try await counts(at: members) == before + written)
        let shown = try await hospital.output(["network", "ordering"])
        #expect(shown.contains("etcd, since block") && shown.contains(network.etcd.endpoints[0]))
    }

    /// Writes until ten writes were ordered by etcd, and returns how many there were in all.
    private func writeAcrossTheMove(at member: MemberNode) async throws -> Int {
        var written = 0
        var onEtcd = 0
        while onEtcd < 10 {
            let rules = try await member.client().get("/api/v1/ledger/main/ordering").object
            if rules["ordering"] as? String == "etcd" { onEtcd += 1 }
            try await write(at: member)
            written += 1
        }
        return written
    }

    private func counts(at members: [MemberNode]) async throws -> Int {
        var count = 0
        for member in members { count += try await member.client().count("Patient?family=Moved") }
        return count
    }

    /// Repeats a write under one key until it is acknowledged, and returns the patient's id.
    @discardableResult
    private func write(at member: MemberNode) async throws -> String {
        let body = Data(#"{"resourceType":"Patient","name":[{"family":"Moved"}]}"#.utf8)
        let headers = ["Idempotency-Key": UUID().uuidString]
        var id: String?
        try await Network.eventually("\(member.name) writes") {
            let answer = try await member.client().send(
                "POST", "/fhir/Patient", body, headers: headers)
            id = answer.status < 300 ? answer.object["id"] as? String : nil
            return (id != nil, id == nil ? "\(answer)\n\(network.logs)" : "")
        }
        return try #require(id)
    }

    /// Returns the proof's file. A node makes a proof only once the write is final.
    private func proveAWrite(at member: MemberNode, _ name: String) async throws -> String {
        let id = try await write(at: member)
        let file = release.path("\(name).proof")
        try await network.agree()
        _ = try await member.output(["proof", "Patient/\(id)", "--with-state", "--out", file])
        return file
    }

    /// The newest member's copy of the whole history holds for an auditor.
    private func checkHistory(trust keys: String) async throws {
        let snapshot = release.path("main.snapshot")
        _ = try await pharmacy.output(["snapshot", "export", "--out", snapshot])
        for trust in [keys, genesis] {
            try await expect(["snapshot", "verify", snapshot, "--trust", trust], "two-thirds")
            let diff = try await pharmacy.output(["audit", "diff", "0", "head", "--trust", trust])
            for words in ["quorum-changed", "member-struck", "3 of 3"] {
                #expect(diff.contains(words), "\(diff)")
            }
        }
    }

    /// Two of three cosignatures were final before the vote, and are not now.
    private func checkKeptCheckpoint(of member: MemberNode) async throws {
        let verify = ["verify", "--data", member.settings.data]
        #expect(try await !CairnBinary.run(verify).stdout.contains("checkpoint"))
        let file = URL(filePath: member.settings.data + "/peer/checkpoint")
        var lines = try String(contentsOf: file, encoding: .utf8).components(separatedBy: "\n")
        let cosignature = try #require(lines.lastIndex { $0.contains("/main/") })
        lines.remove(at: cosignature)
        try Data(lines.joined(separator: "\n").utf8).write(to: file)
        try await expect(verify, "2 of 3 members cosigned the checkpoint")
    }

    private func expect(_ command: [String], _ words: String) async throws {
        let result = try await CairnBinary.run(command)
        #expect(result.exit == 0 && result.stdout.contains(words), "\(result)")
    }
}
