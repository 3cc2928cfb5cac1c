import Foundation
import TestSupport
import Testing

/// Files that their author seals to people, and that go through nodes unread.
@Suite("cairn seal", .serialized)
struct SealingTests {
    private static let report = Data("the test was positive\n".utf8)

    /// A recipient's staff reads at their own member what neither member's node can.
    @Test func aRecipientAtAnotherMemberReadsWhatNoNodeCan() async throws {
        let network = try await Network.pair()
        let folder = try TempFolder("sealing")
        try folder.write(Self.report, to: "report.txt")
        func path(_ name: String) -> String { folder.url(name).path }
        func run(_ server: RunningServer, _ arguments: String...) async throws {
            let result = try await server.run(arguments)
            #expect(result.exit == 0, "\(arguments): \(result)")
        }
        let clinic = try network.second()
        try await run(clinic, "wallet", "card", "--out", path("clinic.card"))
        try await run(
            network.hospital, "seal", path("report.txt"), "--to", path("clinic.card"), "--out",
            path("report.sealed"))
        let sealed = try Data(contentsOf: folder.url("report.sealed"))
        #expect(sealed.range(of: Self.report) == nil)

        let hospital = try await network.hospital.client()
        let patient = try await hospital.send(
            "POST", "/fhir/Patient", Data(Sample.patient(family: "Quetzal").utf8))
        let id = try #require(patient.headers["cairn-record"], "\(patient)")
        try await run(network.hospital, "load", "--patient", id, path("report.sealed"))
        let found = try await network.hospital.run(["search", "Observation?patient=\(id)"])
        #expect(
            found.exit == 0 && found.stdout.isEmpty && found.stderr.contains("not searchable"),
            "\(found)")
        let document = try #require(
            try await hospital.get("/fhir/DocumentReference?patient=\(id)").resources.first)
        #expect("\(document)".contains("MASKED") && !"\(document)".contains("report"))

        // To the clinic's node it comes as every file of a patient does.
        try await run(network.hospital, "share", id, "--with", "Clinic", "--include", "all")
        let binary = try await Self.binary(ofPatient: id, at: try await clinic.client())
        let answer = try await clinic.client().get(binary, headers: ["Accept": "*/*"])
        #expect(answer.headers["content-type"] == "application/vnd.cairn.sealed")
        #expect(answer.body == sealed)
        try folder.write(answer.body, to: "copy.sealed")
        try await run(clinic, "open", path("copy.sealed"), "--out", path("copy.txt"))
        #expect(try Data(contentsOf: folder.url("copy.txt")) == Self.report)
        let author = try await network.hospital.run(
            ["open", path("copy.sealed"), "--out", path("author.txt")])
        #expect(
            author.exit == 2 && author.stderr.contains("not encrypted for this wallet"), "\(author)"
        )
        #expect(!FileManager.default.fileExists(atPath: path("author.txt")))

        // And out of a proof, which says who stamped it.
        let own = try await Self.binary(ofPatient: id, at: hospital)
        try await run(
            network.hospital, "proof", String(own.dropFirst("/fhir/".count)), "--with-content",
            "--out", path("report.proof"))
        let proven = try await clinic.run([
            "open", "--proof", path("report.proof"), "--trust",
            network.hospitalData + "/genesis.cairn", "--out", path("proven.txt"),
        ])
        #expect(proven.exit == 0 && proven.stdout.contains("ok  author: "), "\(proven)")
        #expect(try Data(contentsOf: folder.url("proven.txt")) == Self.report)
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// Path of the file that a patient's only document names, once it is there.
    private static func binary(ofPatient id: String, at client: HTTPClient) async throws -> String {
        var path = ""
        try await Network.eventually("the file arrives") {
            let answer = try await client.get("/fhir/DocumentReference?patient=\(id)")
            let content = answer.resources.first?["content"] as? [[String: Any]]
            let attachment = content?.first?["attachment"] as? [String: Any]
            guard let url = attachment?["url"] as? String else { return (false, "\(answer)") }
            path = "/fhir/\(url)"
            return (try await client.get(path).status == 200, url)
        }
        return path
    }

    /// A card counts while its key is its person's on the ledger.
    @Test func cardsAreHeldAgainstTheLedger() async throws {
        let bench = try await Bench.start("cards")
        let file = try bench.file("report.txt", "x")
        func path(_ name: String) -> String { bench.folder.url(name).path }
        let me = try #require(
            try await bench.client.get("/api/v1/people/me").object["id"] as? String)
        let made = try await bench.server.run([
            "wallet", "new", "--person", me, "--out", path("own.wallet"), "--json",
        ])
        let keys = try JSONText(Data(made.stdout.utf8))["keys"]?.items.first
        let key = try #require(keys?["key"]?.text, "\(made)")
        let id = try #require(keys?["id"]?.text)
        let card = try await bench.server.run(
            ["wallet", "card", "--wallet", path("own.wallet"), "--out", path("own.card")])
        #expect(card.exit == 0 && card.stdout.contains(id), "\(card)")
        func seal(_ out: String, _ more: String...) async throws -> CommandResult {
            try await bench.server.run(
                ["seal", file, "--to", path("own.card"), "--out", path(out)] + more)
        }
        let unknown = try await seal("a")
        #expect(
            unknown.exit == 1 && unknown.stderr.contains("not registered to this person"),
            "\(unknown)")
        #expect(try await seal("b", "--offline").exit == 0)
        #expect(try await bench.server.run(["person", "add-key", me, key]).exit == 0)
        let known = try await seal("c")
        #expect(known.exit == 0 && known.stdout.contains(id), "\(known)")
        #expect(try await seal("c").exit == 2, "nothing is overwritten")
        #expect(try await bench.server.run(["person", "revoke-key", me, id]).exit == 0)
        var number = 0
        try await Network.eventually("the key's end is under a state root") {
            number += 1
            let revoked = try await seal("d\(number)")
            return (revoked.exit == 1 && revoked.stderr.contains("was revoked"), "\(revoked)")
        }
    }

    /// Another program's files open here, and ours there.
    @Test(.enabled(if: VerifierPython.isWanted, Comment(rawValue: VerifierPython.absence)))
    func anotherDeviceSealsAndOpens() async throws {
        let python = try #require(VerifierPython.path)
        let script = CairnBinary.repository.appending(path: "Tests/Interop/envelope.py").path
        let vectors = CairnBinary.repository.appending(path: "Tests/Vectors/envelopes")
        let folder = try TempFolder("device")
        func path(_ name: String) -> String { folder.url(name).path }
        let content = Sample.bytes(150_000)
        try folder.write(content, to: "content")
        try folder.write(try Data(contentsOf: vectors.appending(path: "ada.wallet")), to: "wallet")
        try FileManager.default.setAttributes(
            [.posixPermissions: 0o600], ofItemAtPath: path("wallet"))
        func device(_ arguments: String...) async throws {
            let result = try await ChildProcess(python, [script] + arguments)
                .result(timeoutSeconds: 60)
            #expect(result.exit == 0, "\(arguments): \(result)")
        }
        for suite in ["x-wing", "x25519"] {
            try await device("card", path("wallet"), path("\(suite).card"), suite)
            let cards = [path("\(suite).card"), path("\(suite).own")]
            let own = try await CairnBinary.run(
                ["wallet", "card", "--wallet", path("wallet"), "--out", cards[1]]
                    + (suite == "x25519" ? ["--x25519"] : []))
            #expect(own.exit == 0, "\(own)")
            try await device("seal", path("content"), path("\(suite).1"), cards[0], cards[1])
            let opened = try await CairnBinary.run([
                "open", path("\(suite).1"), "--wallet", path("wallet"), "--out",
                path("\(suite).2"),
            ])
            #expect(opened.exit == 0, "\(opened)")
            let sealed = try await CairnBinary.run([
                "seal", path("\(suite).2"), "--offline", "--to", cards[0], "--to", cards[1],
                "--out", path("\(suite).3"),
            ])
            #expect(sealed.exit == 0, "\(sealed)")
            try await device("open", path("\(suite).3"), path("\(suite).4"), path("wallet"))
            #expect(try Data(contentsOf: folder.url("\(suite).4")) == content)
        }
    }
}
