import CLIKit
@testable import Extracts
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import MemberCalls
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Studies
import StudiesContract
import SwiftProtobuf
import Testing

/// A researcher at one member, and patients at two. The steps share one network.
@Suite(.features) struct ExtractsTests {
    @Test func aResearcherGetsDeidentifiedTables() async throws {
        try await TestNetwork.with(["Institute", "Hospital"]) { network in
            let study = try await ExtractStudy(network)
            try await officersDecide(study)
            try await tables(study)
            try await noViewReachesMore(study)
            try await refusals(study)
            try await manifest(study)
            try await accessLogs(study)
            try await withdrawalAndSilence(study)
            try await aLoggedUseCoversNoLaterRead(study)
        }
    }

    private func officersDecide(_ study: ExtractStudy) async throws {
        let refused = try await study.send()
        #expect(refused.status == 403 && refused.shows("Hospital", "has not allowed extracts"))
        #expect(
            try await study.researcher.post(study.page, form: ["allowed": "true"]).status == 403)
        try await study.allow(true, at: study.network[0])
        let partial = try await study.extract()
        #expect(try partial.manifest.missing.map(\.name) == ["Hospital"])
        #expect(try partial.rows("patient").count == 1)
        #expect(try await study.researcher.get(study.page).shows("Not allowed", "Download CSV"))
        let officer = try await study.hospital.enrol(.privacyOfficer)
        #expect(try await officer.page(study.page).contains("Allow extracts"))
        _ = try await officer.save(study.page, ["allowed": "true"])
        #expect(try await officer.page(study.page).contains("Stop extracts"))
    }

    private func tables(_ study: ExtractStudy) async throws {
        let extract = try await study.extract()
        let manifest = try extract.manifest
        #expect(manifest.members.map(\.patients) == [2, 1] && manifest.missing.isEmpty)
        #expect(
            manifest.files.map(\.resource) == [
                "Patient", "Condition", "Observation", "MedicationRequest",
            ])
        let patients = try extract.rows("patient")
        #expect(patients.allSatisfy { $0.at("state") == "MA" && $0.at("race") == "2028-9" })
        // The diagnosis of HIV has a class that the study does not name.
        #expect(try extract.rows("condition").map { $0.at("code") } == ["E11.9", "E11.9", "E11.9"])
        #expect(try extract.rows("medication_request").allSatisfy { $0.at("code") == "860975" })
        let observations = try extract.rows("observation")
        #expect(observations.count == 3 * 2 + ExtractStudy.samples)
        for patient in patients {
            func day(_ table: String, _ column: String) throws -> Int64 {
                let row = try extract.rows(table).first {
                    $0.at("patient_id") == patient.at("id") && $0.at(column) != nil
                }
                return try #require(row?.at(column).flatMap(FHIRTime.range)).lowMs / 86_400_000
            }
            let onset = try day("condition", "onset")
            #expect((1...365).contains(18_322 - onset), "1 March 2020 moves back")
            #expect(try day("observation", "effective") - onset == 10)
        }
        #expect(
            try await study.extract().files["patient.ndjson"] == extract.files["patient.ndjson"])
        let download = try await study.researcher.get("/studies/\(study.id)/extract.zip")
        try load([extract.archive, download.bytes])
    }

    /// With the real DuckDB and pandas.
    private func load(_ archives: [[UInt8]]) throws {
        let folder = try TestFolder()
        defer { withExtendedLifetime(folder) {} }
        let process = Process()
        process.executableURL = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../../../Scripts/check-extract.sh")
        process.arguments = try archives.enumerated().map { place, bytes in
            try FileWriting.write(bytes, to: "\(folder.path)/\(place).zip")
            return "\(folder.path)/\(place).zip"
        }
        try process.run()
        process.waitUntilExit()
        let maySkip = ProcessInfo.processInfo.environment["CI"]?.isEmpty ?? true
        #expect(process.terminationStatus == 0 || process.terminationStatus == 3 && maySkip)
    }

    private func noViewReachesMore(_ study: ExtractStudy) async throws {
        let views = ["Patient", "Condition", "Observation", "MedicationRequest"].map {
            #"{"resource":"\#($0)","select":[{"column":[{"name":"all","path":"$this"},"#
                + #"{"name":"sum","path":"'=1+1'"}]}]}"#
        }
        let extract = try await study.extract(
            #""format":"csv","views":[\#(views.joined(separator: ","))]"#)
        for file in try extract.manifest.files {
            let text = String(decoding: extract.files[file.name] ?? [], as: UTF8.self)
            #expect(file.rows >= 3 && text.contains("resourceType") && text.contains(#""'=1+1""#))
            // A shift of ten days moves the observation to the real date of the condition.
            let date = file.name == "observation.csv" ? "2020-03-11" : "2020-03-01"
            for secret in ["secret", date, "1980-05-06", "-05:00", "versionid"] {
                #expect(!text.lowercased().contains(secret), "\(file.name) has \(secret)")
            }
        }
        let record = try await study.researcher.get("/fhir/Patient/secret-home")
        #expect([403, 404].contains(record.status))
    }

    private func refusals(_ study: ExtractStudy) async throws {
        func view(_ type: String, _ more: String = "", path: String = "id") -> String {
            #"{"resource":"\#(type)",\#(more)"select":[{"column":[{"name":"v","path":"\#(path)"}]}]}"#
        }
        let cases = [
            (view("Procedure"), 403, "not approved for Procedure"),
            (view("DocumentReference"), 422, "cannot be de-identified"),
            (view("Patient", #""name":"../x","#), 422, "is not valid"),
            (view("Patient") + "," + view("Patient"), 422, "two views"),
            (view("Patient", path: "@@"), 422, "view 1 is invalid"),
            (view("Patient", path: "children()"), 422, "the view patient fails"),
        ]
        for (views, status, message) in cases {
            let reply = try await study.send(#""views":[\#(views)]"#)
            #expect(reply.status == status && reply.shows(message))
        }
        for body in [#""format":"xlsx""#, #""studi":"x""#, #""views":7"#] {
            #expect(try await study.send(body).status == 400)
        }
        let other = try await study.network[0].enrol(.researcher)
        #expect(try await other.get("/studies/\(study.id)/extract.zip").status == 403)
        // A member judges for itself what another's node asks.
        let permit = PermitQuestion(study: "\(study.id)", height: 0)
        for (asker, asked, type) in [(0, 1, "Procedure"), (1, 0, "Patient")] {
            let error = await #expect(throws: NodeError.self) {
                let _: ExtractPage = try await study.network[asker].node.memberCalls.ask(
                    study.network[asked].id, PageQuestion.call,
                    PageQuestion(permit: permit, extract: "x", types: [type]))
            }
            #expect(error?.code == .forbidden)
        }
    }

    private func manifest(_ study: ExtractStudy) async throws {
        let files = ZipArchive.files(in: try await study.extract().archive)
        let scratch = try TestFolder()
        defer { withExtendedLifetime(scratch) {} }
        let folder = ExtractFolder(path: scratch.path + "/extract")
        try folder.prepare()
        try folder.write(files)
        #expect(throws: CommandFailure.self) { try folder.prepare() }
        let signers = "/api/v1/extract-signers/"
        let reader = study.hospital.administrator
        #expect(try await reader.get(signers + folder.verify().signer.keyId).shows("Institute"))
        let personal = try reader.wallet.defaultKey.signingKey.publicKey().id
        #expect(try await reader.get(signers + "\(personal)").status == 404)
        for (name, bytes) in files + [("more.ndjson", [])] {
            try folder.write([(name, bytes + [0x0a])])
            #expect(throws: CommandFailure.self, "\(name)") { try folder.verify() }
            try folder.write([(name, bytes)])
        }
    }

    private func accessLogs(_ study: ExtractStudy) async throws {
        let officer = try await study.hospital.enrol(.privacyOfficer)
        for (patient, wasUsed) in [("secret-a", true), ("secret-out", false)] {
            let log = try await officer.page("/patients/\(patient)/access")
            #expect(log.contains("received them de-identified") == wasUsed)
        }
    }

    private func withdrawalAndSilence(_ study: ExtractStudy) async throws {
        let before = try await study.extract().rows("patient").map { $0.at("id") }
        try await study.record(.no, ["secret-a"], at: study.hospital)
        try await study.allow(false, at: study.hospital)
        #expect(try await study.extract().rows("patient").count == 1)
        try await study.allow(true, at: study.hospital)
        let after = try await study.extract()
        let ids = try after.rows("patient").map { $0.at("id") }
        #expect(ids.count == 2 && ids.allSatisfy(before.contains))
        #expect(try after.rows("observation").count == 2 * 2)
        try await study.network.stop(study.hospital)
        let missing = try await study.extract().manifest.missing
        #expect(missing.map(\.reason) == ["Hospital cannot be reached"])
    }

    private func aLoggedUseCoversNoLaterRead(_ study: ExtractStudy) async throws {
        let member = study.network[0]
        var question = PageQuestion(
            permit: .init(study: "\(study.id)", height: 0), extract: "x", types: ["Patient"])
        _ = try await member.node.extractSource.page(question, for: member.id)
        question.cursor.after = "0"
        #expect(
            try await !member.node.extractSource.page(question, for: member.id).resources.isEmpty)
        member.clock.pass(120_000)
        let error = await #expect(throws: NodeError.self) {
            try await member.node.extractSource.page(question, for: member.id)
        }
        #expect(error?.code == .conflict)
    }
}
