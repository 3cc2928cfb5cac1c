import Foundation
import Testing

/// A node that orders comes back from a backup that is older than what another member holds: it
/// must not order a second history.
@Suite("A restored node that orders", .serialized)
struct NetworkRestoreTests {
    private static let patient = Data(#"{"resourceType":"Patient"}"#.utf8)
    private static let passphrase = ["CAIRN_PASSPHRASE": "a long passphrase"]

    private func command(_ arguments: [String]) async throws {
        let result = try await CairnBinary.run(arguments, environment: Self.passphrase)
        guard result.exit == 0 else { throw Network.Problem(description: "\(result)") }
    }

    private func backup(_ network: Network) async throws {
        try await command([
            "backup", "--data", network.hospitalData, "--to", network.folder.path + "/copy",
            "--keys", network.folder.path + "/keys",
        ])
    }

    private func restore(_ network: Network) async throws -> String {
        let data = network.folder.path + "/restored"
        try await command([
            "restore", "--from", network.folder.path + "/copy", "--keys",
            network.folder.path + "/keys", "--data", data,
        ])
        return data
    }

    private func load(_ network: Network) async throws {
        let message = """
            MSH|^~\\&|LIS|LAB|CAIRN|HOSP|20260301120000+0100||ORU^R01|M1|P|2.5.1
            PID|1||4711^^^HIS^MR||Okafor^Ada||19800203|F
            OBR|1||F1|2823-3^Potassium^LN
            OBX|1|NM|2823-3^Potassium^LN||6.9|mmol/L|||||F
            """
        for (name, text) in [
            ("result.hl7", message), ("ward.json", #"{"resourceType":"Location"}"#),
        ] {
            try network.folder.write(Data(text.utf8), to: name)
            let loaded = try await network.hospital.run(["load", network.folder.url(name).path])
            #expect(loaded.exit == 0, "\(loaded)")
        }
    }

    @Test func anOlderOneFetchesItsBlocksAndWarnsUntilTheReview() async throws {
        let network = try await Network.pair()
        var client = try await network.hospital.client()
        for id in ["ada", "bo"] { try await client.put(resource: "Patient/\(id)") }
        let warfarin =
            #""medicationCodeableConcept":{"text":"warfarin"},"#
            + #""subject":{"reference":"Patient/ada"}"#
        try await client.put(resource: "MedicationStatement/w", warfarin + #","status":"active""#)
        try await backup(network)
        try await client.put(resource: "MedicationStatement/w", warfarin + #","status":"stopped""#)
        try await client.put(resource: "Patient/lost")
        try await load(network)
        try await network.agree()
        try await network.hospital.kill()
        let data = try await restore(network)

        // Nobody reaches it: it shows the backup, and orders nothing.
        try await network.startHospital(data: data, alone: true)
        client = try await network.hospital.client()
        let waiting = try await client.send("POST", "/fhir/Patient", Self.patient)
        #expect(
            waiting.status == 503 && waiting.text.contains("restored from a backup"), "\(waiting)")
        #expect(try await client.warnsOfLoss("/patients/bo"))
        _ = try await network.hospital.stop()

        try await network.startHospital(data: data)
        client = try await network.hospital.client()
        try await client.waitUntilItWrites()
        try await network.second().client().waitUntilItWrites()
        #expect(try await client.put(resource: "Patient/lost").status == 201)
        for _ in 0..<2 { try await load(network) }
        for type in ["Observation", "Location"] { #expect(try await client.count(type) == 1) }
        try await review(client)
        try await network.agree()
        #expect(!FileManager.default.fileExists(atPath: network.clinicData + "/evidence"))
        _ = try await network.hospital.stop()
        let verified = try await CairnBinary.run(["verify", "--data", data])
        #expect(verified.exit == 0 && verified.stdout.contains("may be missing"), "\(verified)")
    }

    private func review(_ client: HTTPClient) async throws {
        for path in [
            "/patients/bo", "/fhir/Patient/ada/$summary",
            "/fhir/Patient/ada/$everything", "/fhir/AllergyIntolerance?patient=ada",
            "/fhir/MedicationStatement?patient=ada", "/fhir/Patient/ada/MedicationStatement",
            "/fhir/Observation?subject=Patient/ada",
        ] {
            #expect(try await client.warnsOfLoss(path), "\(path)")
        }
        let check = try await client.send(
            "POST", "/api/v1/prescriptions/check",
            Data(#"{"patient":"ada","medicine":"amoxicillin"}"#.utf8), type: "application/json")
        #expect(check.text.contains("restored from a backup"), "\(check)")
        #expect(try await client.get("/lost-records").text.contains(#"href="/patients/ada""#))
        _ = try await client.submitEmptyForm("/lost-records/end")
        #expect(try await !client.warnsOfLoss("/patients/bo"))
        #expect(try await client.warnsOfLoss("/patients/ada"))
        #expect(try await client.get("/api/v1/checks").text.contains("Charts to review: 1"))
        _ = try await client.submitEmptyForm("/patients/ada/lost-records")
        #expect(try await !client.warnsOfLoss("/patients/ada"))
    }

    @Test(.soak) func copiesReturnAndTheirHolderWarns() async throws {
        let network = try await Network.pair()
        var client = try await network.hospital.client()
        let clinic = try await network.second().client()
        let warfarin =
            #""medicationCodeableConcept":{"text":"warfarin"},"#
            + #""subject":{"reference":"Patient/ada"}"#
        try await client.put(resource: "Patient/ada")
        try await client.put(resource: "MedicationStatement/w", warfarin + #","status":"active""#)
        try await client.put(
            resource: "AllergyIntolerance/wrong", #""patient":{"reference":"Patient/ada"}"#)
        #expect(try await network.hospital.run(["share", "ada", "--with", "Clinic"]).exit == 0)
        try await backup(network)
        try await client.put(resource: "MedicationStatement/w", warfarin + #","status":"stopped""#)
        _ = try await client.send("DELETE", "/fhir/AllergyIntolerance/wrong")
        let allergy = Data(
            #"""
            {"resourceType":"Bundle","type":"transaction","entry":[{
            "request":{"method":"POST","url":"AllergyIntolerance"},
            "resource":{"resourceType":"AllergyIntolerance","code":{"text":"penicillin"},
            "patient":{"reference":"Patient?_id=ada"}}}]}
            """#.utf8)
        #expect(
            try await client.send("POST", "/fhir", allergy, headers: ["Idempotency-Key": "a"])
                .status == 200)
        try await client.put(resource: "Patient/ada", #""gender":"female""#)
        let copy = try await clinic.wait("/fhir/Patient", for: "female").firstMatch(
            of: /Patient\/(\w{32})/)
        try await network.hospital.kill()
        let data = try await restore(network)
        try await network.startHospital(data: data)
        client = try await network.hospital.client()
        try await client.wait("/api/v1/checks", for: "lost: 0. Charts")
        try await client.wait("/fhir/Patient/ada", for: "female")
        #expect(try await client.get("/fhir/MedicationStatement/w").text.contains("stopped"))
        #expect(
            try await client.get("/fhir/AllergyIntolerance?patient=ada").text.contains("penicillin")
        )
        #expect(
            try await client.send("POST", "/fhir", allergy, headers: ["Idempotency-Key": "a"])
                .status == 200)
        #expect(try await client.count("AllergyIntolerance") == 1)
        let chart = "/patients/\(try #require(copy).1)"
        try await clinic.wait(chart, for: "was restored from a backup as of")
        _ = try await client.submitEmptyForm("/patients/ada/lost-records")
        try await Network.eventually("the notice ends") {
            (try await !clinic.warnsOfLoss(chart), "")
        }
        _ = try await client.submitEmptyForm("/lost-records/end")
        _ = try await network.hospital.stop()
        let verified = try await CairnBinary.run(["verify", "--data", data])
        #expect(verified.exit == 0 && !verified.stdout.contains("version is lost"), "\(verified)")
    }

    @Test(.soak) func copiesThatCannotReturnAreDestroyedAndLostLabelsHoldTheShare() async throws {
        let network = try await Network.pair()
        var client = try await network.hospital.client()
        let clinic = try await network.second().client()
        func load(_ name: String) async throws {
            // A Location is about nobody, so the clinic has only a part of the transaction.
            let bundle = #"""
                {"resourceType":"Bundle","type":"transaction","entry":[
                {"request":{"method":"POST","url":"Location"},
                "resource":{"resourceType":"Location"}},
                {"request":{"method":"POST","url":"AllergyIntolerance"},
                "resource":{"resourceType":"AllergyIntolerance","code":{"text":"\#(name)"},
                "patient":{"reference":"Patient/ada"}}}]}
                """#
            #expect(
                try await client.send(
                    "POST", "/fhir", Data(bundle.utf8), headers: ["Idempotency-Key": name]
                ).status == 200)
        }
        let result =
            #""status":"final","code":{"coding":[{"system":"http://loinc.org","code":"2345-7"}]},"#
            + #""subject":{"reference":"Patient/ada"}"#
        let person = try #require(try await client.get("/api/v1/people/me").object["id"] as? String)
        try await client.put(resource: "Patient/ada")
        try await client.put(resource: "Observation/o", result)
        for command in [
            ["person", "grant", "privacy-officer", person], ["share", "ada", "--with", "Clinic"],
        ] { #expect(try await network.hospital.run(command).exit == 0) }
        try await backup(network)
        #expect(try await network.hospital.run(["label", "set", "Observation/o", "hiv"]).exit == 0)
        for name in ["sulfa", "latex"] { try await load(name) }
        try await clinic.wait("/fhir/AllergyIntolerance", for: "latex")
        try await network.hospital.kill()
        try await network.startHospital(data: restore(network))
        client = try await network.hospital.client()
        try await client.waitUntilItWrites()
        try await client.put(resource: "Observation/o", result + #","valueString":"edited""#)
        try await load("sulfa")
        try await Network.eventually("the share waits") {
            (network.hospital.stderr.contains("until its patient is reviewed"), "")
        }
        #expect(try await client.get("/patients/ada/lost-records").text.contains("Observation/o"))
        #expect(try await clinic.count("Observation") == 0)
        try await Network.eventually("the old sulfa goes") {
            (try await clinic.count("AllergyIntolerance") == 1, "")
        }
        let erased = try await network.hospital.run([
            "erase", "--subject", "ada", "--ground", "unlawful", "--out",
            network.folder.path + "/c",
        ])
        #expect(erased.exit == 0, "\(erased)")
        #expect(try await clinic.count("AllergyIntolerance") == 0)
    }

    @Test(.soak) func aMemberThatJoinedAfterTheBackupReturnsItsBlocks() async throws {
        let network = try await Network()
        try await backup(network)
        let clinic = try await network.partner("Clinic").server
        try await clinic.client().waitUntilItWrites()
        try await network.hospital.kill()
        try await network.startHospital(data: restore(network))
        for server in [network.hospital, clinic] { try await server.client().waitUntilItWrites() }
    }

    @Test(.soak) func aNewEnoughOneGoesOnOnceTheOthersWereHeard() async throws {
        let network = try await Network.pair()
        let client = try await network.hospital.client()
        for _ in 0..<3 {
            #expect(try await client.send("POST", "/fhir/Patient", Self.patient).status == 201)
        }
        try await network.agree()
        try await Task.sleep(for: .milliseconds(1_500))
        try await backup(network)
        try await network.hospital.kill()
        let data = try await restore(network)
        try await network.startHospital(data: data)
        try await Network.eventually("the hospital writes") {
            let answer = try await network.hospital.client().send(
                "POST", "/fhir/Patient", Self.patient)
            return (answer.status == 201, "\(answer)")
        }
        #expect(!FileManager.default.fileExists(atPath: data + "/restored"))
        try await network.agree()
    }
}
