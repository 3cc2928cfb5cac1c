import Foundation
import Testing

/// Who read, asked of real processes.
@Suite("cairn access-log") struct AccessLogTests {
    /// A grantee's node answers a read and is killed at once: the receipt is there, and its list
    /// holds for whoever has the custodian's genesis.
    @Test func aReadOfACopyOutlivesAKill() async throws {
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
        #expect(checked.exit == 0 && checked.stdout.contains("nothing is left out"), "\(checked)")
        let isThere = checked.stdout.split(separator: "\n").contains {
            $0.contains(person) && $0.hasSuffix("opening")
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
                $0.contains(person) && $0.hasSuffix("opening  at Clinic")
            }
            return (isThere, "\(told)")
        }
        var altered = try Data(contentsOf: URL(filePath: file))
        altered[altered.count / 2] ^= 1
        try altered.write(to: URL(filePath: file))
        let refused = try await CairnBinary.run(["access-log", "check", file, "--trust", trust])
        #expect(refused.exit == 1 && refused.stderr.contains("does not hold"), "\(refused)")
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}
