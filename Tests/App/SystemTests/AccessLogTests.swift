import Foundation
import Testing

/// Who read, asked of real processes.
@Suite("cairn access-log") struct AccessLogTests {
    @Test func linesShowNamesAndTheBasisWithoutControlCharacters() async throws {
        let bench = try await Bench.start("access-names")
        let server = bench.server
        let wallet = bench.folder.path + "/nurse.wallet"
        @discardableResult func run(_ arguments: String...) async throws -> String {
            let result = try await server.run(arguments)
            try #require(result.exit == 0, "\(result)")
            return result.stdout
        }
        let made = try await run("wallet", "new", "--out", wallet, "--json")
        let nurse = try #require(try JSONText(Data(made.utf8))["person"]?.text)
        try await run("person", "enrol", "--wallet-public", wallet, "--role", "nurse")
        let own = try #require(
            try await bench.client.get("/api/v1/people/me").object["id"] as? String)
        try await run("person", "grant", "auditor", own)
        for (path, body) in [
            ("Patient/41", #""resourceType":"Patient","id":"41","identifier":[{"value":"4711"}]"#),
            (
                "Practitioner/ada",
                #""resourceType":"Practitioner","id":"ada","name":[{"text":"Ada\u009b2J\u202eB"}],"#
                    + #""identifier":[{"system":"urn:cairn:person","value":"\#(nurse)"}]"#
            ),
        ] {
            let stored = try await bench.client.send("PUT", "/fhir/\(path)", Data("{\(body)}".utf8))
            try #require(stored.status == 201, "\(stored)")
        }
        let refused = try await server.run(["get", "Patient/41", "--wallet", wallet])
        #expect(refused.stderr.contains("cairn open-chart"), "\(refused)")
        try await run("open-chart", "41", "--reason", "cover", "--wallet", wallet)
        for _ in 0..<3 { try await run("get", "Patient/41", "--wallet", wallet) }
        try await run(
            "emergency", "4711", "--name", "Ada", "--reason", "unconscious", "--wallet", wallet)
        try await run("get", "Patient/41", "--wallet", wallet)

        let name = #"Ada\u{9b}2J\u{202e}B (\#(nurse.prefix(8)))"#
        let listed = try await run("access-log", "41")
        for basis in ["reason: cover  basis: relationship", "basis: break-glass"] {
            #expect(listed.contains("  \(name)  nurse  opening  \(basis)\n"), "\(listed)")
        }
        let report = try await run("access-log", "report")
        let finding = "\(name)  Patient/41 (Patient 41)  no-relationship  events: "
        #expect(report.contains(finding), "\(report)")
        for command in ["41", "report"] {
            let json = try await run("access-log", command, "--json")
            #expect(json.contains(nurse) && json.contains(#"Ada\u009b2J\u202eB"#), "\(json)")
        }
        let page = try await bench.client.get("/patients/41/access")
        #expect(String(decoding: page.body, as: UTF8.self).contains("(break-glass)"), "\(page)")

        let file = bench.folder.path + "/41.access"
        try await run("access-log", "save", "41", "--out", file)
        let check = ["access-log", "check", file, "--trust", server.data + "/genesis.cairn"]
        let checked = try await CairnBinary.run(check)
        #expect(
            checked.stdout.contains("\(nurse)  nurse  opening  basis: break-glass\n"), "\(checked)")
        let json = try await CairnBinary.run(check + ["--json"])
        #expect(json.stdout.contains(#""rule":"emergency""#), "\(json)")
    }

    /// A grantee's node answers a read and is killed at once: the receipt is there, and its list
    /// holds for whoever has the custodian's genesis.
    @Test(.soak) func aReadOfACopyOutlivesAKill() async throws {
        let network = try await Network.pair()
        let made = try await network.hospital.client().send(
            "POST", "/fhir/Patient", Data(#"{"resourceType":"Patient"}"#.utf8))
        let patient = try #require(made.object["id"] as? String, "\(made)")
        let shared = try await network.hospital.run(["share", patient, "--with", "Clinic"])
        #expect(shared.exit == 0, "\(shared)")
        let clinic = try await network.second().client()
        let person = try #require(try await clinic.get("/api/v1/people/me").object["id"] as? String)
        let granted = try await network.second().run(["person", "grant", "auditor", person])
        #expect(granted.exit == 0, "\(granted)")
        try await Network.eventually("the copy arrives") {
            let answer = try await clinic.get("/fhir/Patient/\(patient)")
            return (answer.status == 200, "\(answer)")
        }
        try await network.second().kill()
        try await network.startClinic()

        let file = network.folder.path + "/reads.access"
        try await Network.eventually("the list is saved") {
            let saved = try await network.second().run([
                "access-log", "save", patient, "--out", file,
            ])
            return (saved.exit == 0, "\(saved)")
        }
        let trust = network.hospitalData + "/genesis.cairn"
        let checked = try await CairnBinary.run([
            "access-log", "check", file, "--earlier", file, "--trust", trust,
        ])
        #expect(checked.exit == 0 && checked.stdout.contains("the list is complete"), "\(checked)")
        let isThere = checked.stdout.split(separator: "\n").contains {
            $0.contains(person) && $0.contains("opening  basis: ")
        }
        #expect(isThere, "\(checked)")
        let json = try await CairnBinary.run([
            "access-log", "check", file, "--trust", trust, "--json",
        ])
        #expect(json.stdout.contains(#""person":"\#(person)""#), "\(json)")
        let listed = try await network.second().run(["access-log", patient])
        #expect(listed.exit == 0 && listed.stdout.contains("opening"), "\(listed)")
        // That was a read, too: the newer list goes on from the older one, and not the other way.
        let newer = network.folder.path + "/newer.access"
        let saved = try await network.second().run(["access-log", "save", patient, "--out", newer])
        #expect(saved.exit == 0, "\(saved)")
        for (list, earlier) in [(newer, file), (file, newer)] {
            let compared = try await CairnBinary.run([
                "access-log", "check", list, "--earlier", earlier, "--trust", trust,
            ])
            #expect(compared.exit == (list == newer ? 0 : 1), "\(compared)")
        }
        // The custodian's people see it beside their own reads.
        let officer = try await network.hospital.client()
        let own = try #require(try await officer.get("/api/v1/people/me").object["id"] as? String)
        _ = try await network.hospital.run(["person", "grant", "auditor", own])
        try await Network.eventually("the read is told") {
            let told = try await network.hospital.run(["access-log", patient])
            let isThere = told.stdout.split(separator: "\n").contains {
                $0.contains(person) && $0.contains("opening  at Clinic  basis: ")
            }
            return (isThere, "\(told)")
        }
        var altered = try Data(contentsOf: URL(filePath: file))
        altered[altered.count / 2] ^= 1
        try altered.write(to: URL(filePath: file))
        let refused = try await CairnBinary.run(["access-log", "check", file, "--trust", trust])
        #expect(refused.exit == 1 && refused.stderr.contains("failed verification"), "\(refused)")
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}
