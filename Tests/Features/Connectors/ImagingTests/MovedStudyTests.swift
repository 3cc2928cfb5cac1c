import ClientKit
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
@testable import Imaging
import ImagingParser
import Foundation
import Identity
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import SearchIndex
import TestSupport
import Testing

/// Studies that were filed under Ada, and are Ben's.
@Suite(.features) struct MovedStudyTests {
    private static let secrets = ["Lovelace", "A-470011", "18151210", "ACC-7", "Patient/ada"]

    private static func series(_ study: String, slices: Int) -> SampleCT {
        var ct = SampleCT(study: study, slices: slices, patient: "A-470011", name: "Lovelace^Ada")
        ct.attributes.set(.birthDate, .da, "18151210")
        ct.attributes.set(.accessionNumber, .sh, "ACC-7")
        ct.attributes.set(.studyDescription, .lo, "Chest Lovelace")
        ct.attributes.set(.seriesDescription, .lo, "LOVELACE, axial")
        ct.attributes.set(0x0020_4000, .lt, "Second scan of LOVELACE")
        ct.attributes.set(0x0029_1010, .ob, bytes: Array("Lovelace".utf8))
        return ct
    }

    @Test func aMovedStudyNamesOnlyItsNewPatient() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let member = network[0]
            let doctor = try await member.enrol(.practitioner, name: "Dr. Lind")
            let ada = try await member.enrolPatient(
                "ada", #","name":[{"family":"Lovelace","given":["Ada"]}]"#,
                identifiers: #",{"system":"urn:mrn","value":"A-470011"}"#)
            let ben = try await member.enrolPatient(
                "ben", #","name":[{"family":"Mößner","given":["Ben"]}]"#,
                identifiers: #",{"system":"urn:mrn","value":"B-2"}"#)
            let moved = Self.series("2.25.1", slices: 53)
            let updated = Self.series("2.25.2", slices: 2)
            var burned = updated
            burned.attributes.set(0x0028_0301, .cs, "YES")
            #expect(
                try await doctor.stow(moved.files + [updated.file(1), burned.file(2)]).status == 200
            )
            let studies =
                try await doctor.find("ImagingStudy?identifier=urn:oid:2.25.1")
                + doctor.find("ImagingStudy?identifier=urn:oid:2.25.2")
            let files = studies.flatMap(Attachments.ids)

            let reply = try await doctor.post(
                "/api/v1/corrections",
                json: #"{"action":"move","record":"ImagingStudy/\#(studies[0].at("id") ?? "")","#
                    + #""version":\#(studies[0].at("meta.versionId") ?? ""),"#
                    + #""patient":"ben","reason":"x"}"#
            )
            try #require(reply.status == 201, "\(reply.text)")
            try await expectBens(moved, count: 53, doctor, ben, ada)
            try await moveWithoutRefiling(studies[1], network, doctor)
            try await expectBens(updated, count: 1, doctor, ben, ada)
            #expect(try await ben.get("/fhir/ImagingStudy").shows("instances were left out"))
            for id in files {
                for person in [doctor, ada, ben] {
                    #expect(try await person.get("/fhir/Binary/\(id)").status == 404)
                }
            }
            let history = try await ben.get("/fhir/_history?_count=200").text
            #expect((Self.secrets + ["LOVELACE"]).filter(history.contains) == [])

            // The modality sends the wrong header again: neither patient gets the file.
            #expect(try await doctor.stow([moved.file(2)]).status == 202)
            let item = try await doctor.get("/api/v1/intake").json.items("items")[0]
            #expect(item["patient"] == nil)
            let replay = try await doctor.post(
                "/api/v1/intake/\(item.at("id") ?? "")/replay", json: #"{"patient":"ben"}"#)
            #expect(replay.shows("queued", "was moved"), "\(replay.text)")

            try await member.erase(patient: "ada")
            let index = member.node.records.index
            #expect(try files.compactMap { try index.current(type: "Binary", fhirID: $0) } == [])
            try await expectBens(moved, count: 53, doctor, ben, nil)
        }
    }

    /// As 0.5.0 left a moved study: the node cannot write until after a restart.
    private func moveWithoutRefiling(
        _ study: JSONView, _ network: TestNetwork, _ doctor: TestPerson
    )
        async throws
    {
        let officer = try await network[0].enrol(.privacyOfficer)
        var policy = WireAccessPolicy()
        policy.writeTier = UInt32(Tier.ownKey.rawValue)
        _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)
        let path = "/fhir/ImagingStudy/\(study.at("id") ?? "")"
        let text = String(decoding: study.rawBytes, as: UTF8.self)
        let bens = text.replacing("Patient/ada", with: "Patient/ben")
        let refused = try await doctor.byOwnKey.put(path, json: bens)
        #expect(refused.status == 422 && refused.shows("identifier"), "\(refused.text)")
        _ = try await network[0].node.records.update(
            type: "ImagingStudy", id: study.at("id") ?? "", body: Array(bens.utf8),
            WriteRequest(caller: doctor.caller, reader: nil))
        #expect(try await doctor.get("/dicomweb/studies/2.25.2/metadata").status == 404)
        try await network.restart(network[0])
        _ = try await officer.stamp(
            "basis", ConsentContractCommand.policy(WireAccessPolicy()).bytes)
        try await doctor.wait(path, for: "B-2")
    }

    private func expectBens(
        _ ct: SampleCT, count: Int, _ doctor: TestPerson, _ ben: TestPerson, _ ada: TestPerson?
    ) async throws {
        let viewer = "/patients/ben/imaging/\(ct.study)"
        let search = "/dicomweb/instances?includefield=all&StudyInstanceUID=\(ct.study)"
        for path in [ct.studyPath, ct.studyPath + "/metadata", search, viewer] {
            for person in [doctor, ben] {
                let reply = try await person.get(path)
                #expect(reply.status == 200 && reply.shows("Ben"), "\(path)")
                #expect((Self.secrets + ["LOVELACE"]).filter(reply.text.contains) == [], "\(path)")
            }
            #expect(try await ada?.get(path).status != 200, "\(path)")
        }
        let files = try await ben.get(ct.studyPath).parts.map { try DICOMFile(checking: $0.bytes) }
        #expect(files.count == count)
        #expect(
            files.allSatisfy {
                $0.text(.patientName) == "Mößner^Ben" && $0.text(.patientID) == "B-2"
            })
        #expect(files.first?.frames([1]) == (try DICOMFile(checking: ct.file(1))).frames([1]))
    }

    /// Implicit, big-endian, deflated and compressed files keep their pixels.
    @Test(Tools.sharedData) func realFilesAreRewritten() throws {
        var syntaxes = Set<TransferSyntax>()
        let folder = try #require(SharedData.root).appending(path: "dicom")
        for url in try FileManager.default.contentsOfDirectory(
            at: folder, includingPropertiesForKeys: nil)
        where url.pathExtension == "dcm" {
            guard let file = try? DICOMFile(checking: try SharedData.bytes(url)),
                let bytes = file.refiled(for: [.patientName: "Moss^Ben", .patientID: "B-2"])
            else { continue }
            let refiled = try DICOMFile(checking: bytes)
            #expect(refiled.text(.patientName) == "Moss^Ben", "\(url.lastPathComponent)")
            #expect(refiled.text(.sopInstance) == file.text(.sopInstance))
            #expect(refiled.frames([1]) == file.frames([1]), "\(url.lastPathComponent)")
            syntaxes.insert(file.syntax)
        }
        #expect(syntaxes.isSuperset(of: [.implicitLittleEndian, .explicitBigEndian, .deflated]))
    }
}
