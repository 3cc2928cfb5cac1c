import ClientKit
import Contracts
import FHIR
import FeatureKit
import Identity
@testable import Imaging
import ImagingParser
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import Testing

/// What later files and merges do to a study.
@Suite(.features, Tools.dicom) struct ChangedStudyTests {
    private static func adas(_ study: Int, slices: Int = 2) -> SampleCT {
        SampleCT(study: "2.25.\(study)", slices: slices, patient: "A1", name: "Lovelace^Ada")
    }

    @Test func laterInputsKeepAStudyRight() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let member = network[0]
            _ = try await member.enrolPatient(
                "ada", #","name":[{"family":"Lovelace","given":["Ada"]}]"#,
                identifiers: #",{"system":"urn:mrn","value":"A1"}"#)
            let scanner = try await member.enrol(.radiographer)
            let files = try await rejectEverywhere(scanner, clinic: network[1])
            try await rejectInAnyOrder(scanner)
            try await rejectNobodyElses(scanner)
            try await correct(scanner)
            try await followAMerge(scanner)
            try await restrict(scanner)
            try await member.erase(patient: "ada")
            let index = member.node.records.index
            #expect(try files.compactMap { try index.current(type: "Binary", fhirID: $0) } == [])
        }
    }

    private func resource(_ ct: SampleCT, _ person: TestPerson) async throws -> JSONView {
        let found = try await person.find("ImagingStudy?identifier=urn:oid:\(ct.study)")
        try #require(found.count == 1)
        return found[0]
    }

    private func numbers(_ ct: SampleCT, _ person: TestPerson) async throws -> [String?] {
        try await person.qido("studies/\(ct.study)/instances").map { $0[.instanceNumber] }
    }

    private func load(_ file: [UInt8], _ person: TestPerson) async throws -> TestReply {
        try await person.send("POST", "/api/v1/imports", body: file)
    }

    /// - Returns: the ids of the files that are withheld.
    private func rejectEverywhere(_ scanner: TestPerson, clinic: TestMember) async throws
        -> [String]
    {
        let ct = Self.adas(1, slices: 3)
        let doctor = clinic.administrator
        #expect(try await scanner.stow(ct.files).status == 200)
        // A share that names the study carries its later versions.
        let study = try #require(try await resource(ct, scanner).at("id"))
        _ = try await scanner.member.party.share("ada", ["ImagingStudy/\(study)"], with: clinic.id)
        try await doctor.wait(ct.studyPath, for: "2.25.1.1.3")
        let before = [try await resource(ct, scanner), try await resource(ct, doctor)]
        let reply = try await scanner.stow([ct.note("113037", slices: [1, 2])])
        try #require(reply.status == 200, "\(reply.text)")
        try await doctor.wait("/fhir/ImagingStudy", for: "patient safety")
        try await doctor.wait(ct.studyPath + "/metadata", for: "2.25.1.1.3")
        #expect(try await scanner.stow(ct.files).shows("not served"))
        #expect(try await load(ct.file(2), scanner).shows(#""stored":1"#))
        for (person, old) in zip([scanner, doctor], before) {
            #expect(try await numbers(ct, person) == ["3"])
            #expect(try await person.get(ct.studyPath).parts.map(\.bytes) == [ct.file(3)])
            #expect(try await person.find("ImagingStudy?instance=2.25.1.1.2").isEmpty)
            for path in ["", "/metadata", "/frames/1", "/bulk/7FE00010", "/rendered"] {
                #expect(try await person.get(ct.path(2) + path).status == 404)
            }
            let now = try await resource(ct, person)
            let gone = Set(Attachments.ids(in: old)).subtracting(Attachments.ids(in: now))
            #expect(now.at("numberOfInstances") == "1" && gone.count == 4)
            for id in gone {
                _ = try await TestNetwork.value("the file is withheld") {
                    try await person.get("/fhir/Binary/\(id)").status == 200 ? nil : true
                }
            }
        }
        #expect(
            try await scanner.get("/patients/ada/imaging/2.25.1").shows("1 image", "patient safety")
        )
        var withheld = Set<String>()
        for id in try await scanner.find("Provenance?patient=ada").flatMap(Attachments.ids) {
            let file = try await scanner.get("/fhir/Binary/\(id)", accept: "application/dicom")
            #expect(![ct.file(1), ct.file(2)].contains(file.bytes))
            if file.status == 404 { withheld.insert(id) }
        }
        #expect(withheld.count == 5)
        return Array(withheld)
    }

    private func rejectInAnyOrder(_ scanner: TestPerson) async throws {
        for (place, title) in ["113001", "113038", "113039"].enumerated() {
            let ct = Self.adas(10 + place)
            var files = place == 1 ? ct.files.reversed() : ct.files
            files.insert(ct.note(title, slices: [1]), at: place)
            let reply = try await scanner.stow(files + files + [ct.file(1, pixels: ct.pixels(2))])
            #expect(!reply.shows("00081198") && !reply.shows("queue"), "\(reply.text)")
            #expect(try await numbers(ct, scanner) == ["2"], "\(title)")
            let study = try await resource(ct, scanner)
            #expect(study.at("status") == "available" && study.items("modality").count == 1)
        }
        let ct = Self.adas(13, slices: 1)
        #expect(try await scanner.stow(ct.files + [ct.note("113000", slices: [1])]).status == 200)
        #expect(try await numbers(ct, scanner).count == 2)
        _ = try await load(ct.note("113037", slices: [2], of: Self.adas(10)), scanner)
        #expect(try await scanner.qido("studies?StudyInstanceUID=2.25.10").isEmpty)
        #expect(try await resource(Self.adas(10), scanner).at("status") == "cancelled")
    }

    private func rejectNobodyElses(_ scanner: TestPerson) async throws {
        let ct = Self.adas(11)
        for study in [ct.study, "2.25.20"] {
            let other = SampleCT(study: study, slices: 1, patient: "B2", name: "Hopper^Grace")
            let reply = try await scanner.stow([other.note("113037", slices: [2], of: ct)])
            #expect(reply.shows("import queue", "another patient"), "\(reply.text)")
        }
        #expect(try await scanner.stow([ct.note("113037", slices: [])]).shows("must name"))
        #expect(try await numbers(ct, scanner) == ["2"])
    }

    private func correct(_ scanner: TestPerson) async throws {
        for study in [30, 31] {
            var first = Self.adas(study)
            first.attributes.set(0x0008_0012, .da, "20240302")
            var second = first
            second.attributes.set(0x0008_0015, .dt, "20240303120000")
            second.attributes.set(.series, .ui, first.study + ".7")
            second.attributes.set(.studyDescription, .lo, "CT abdomen")
            let files = [first.file(1), try await PixelTools.run("dcmcrle", [], second.file(1))]
            #expect(try await scanner.stow(study == 30 ? files : files.reversed()).status == 200)
            #expect(try await scanner.get(first.studyPath).parts.map(\.bytes) == [files[1]])
            #expect(try await resource(first, scanner).at("description") == "CT abdomen")
            let plain = try await scanner.get(
                first.studyPath, accept: "multipart/related; transfer-syntax=1.2.840.10008.1.2.1")
            #expect(plain.shows("CT abdomen"))
        }
        var elsewhere = Self.adas(30)
        elsewhere.attributes.set(.study, .ui, "2.25.32")
        #expect(try await scanner.stow([elsewhere.file(1)]).shows("import queue", "Another study"))
        #expect(try await scanner.stow([Self.adas(30).note("113038", slices: [1])]).status == 200)
        try await scanner.wait("/dicomweb/studies/2.25.32/instances", for: "2.25.30.1.1")
    }

    private func followAMerge(_ scanner: TestPerson) async throws {
        let kept = SampleCT(study: "2.25.40", slices: 1, patient: "C3", name: "Meitner^Lise")
        let gone = SampleCT(study: "2.25.41", slices: 1, patient: "D4", name: "Trauma^One")
        #expect(try await scanner.stow(kept.files + gone.files).status == 200)
        let doctor = try await scanner.member.enrol(.practitioner)
        let ids = try await doctor.find("Patient?identifier=C3,D4&_sort=family").compactMap {
            $0.at("id")
        }
        func decide(_ action: String) async throws {
            let reply = try await doctor.post(
                "/api/v1/patient-links",
                json: #"{"action":"\#(action)","patient":"\#(ids[1])","other":"\#(ids[0])"}"#)
            try #require(reply.status < 300, "\(reply.text)")
        }
        try await decide("merge")
        for (query, number) in [
            ("studies?PatientID=C3&IssuerOfPatientID=urn:mrn", "C3"), ("series?PatientID=D4", "D4"),
            ("studies?PatientName=meit*", "C3"), ("instances?PatientID=C*&includefield=all", "C3"),
            ("studies?StudyInstanceUID=2.25.40,2.25.41", "C3"),
        ] {
            #expect(
                try await scanner.qido(query).map { $0[.patientID] } == [number, number], "\(query)"
            )
        }
        #expect(try await scanner.qido("studies?PatientID=C3&IssuerOfPatientID=B").isEmpty)
        let sent = try await scanner.get(gone.path(1), accept: "application/dicom").bytes
        let file = try DICOMFile(checking: sent)
        #expect([file.text(.patientID), file.text(.patientName)] == ["C3", "Meitner^Lise"])
        #expect(sent.suffix(512) == gone.file(1).suffix(512))
        #expect(try await scanner.qido("studies/2.25.41/metadata").map { $0[.patientID] } == ["C3"])
        try await decide("unlink")
        #expect(
            try await scanner.get(gone.path(1), accept: "application/dicom").bytes == gone.file(1))
        try await decide("merge")
        let later = SampleCT(study: gone.study, slices: 2, patient: "C3", name: "Meitner^Lise")
        #expect(
            try await scanner.stow([later.file(2), later.note("113001", slices: [1])]).status == 200
        )
        #expect(try await numbers(gone, scanner) == ["2"])
        try await decide("unlink")
        #expect(try await scanner.qido("studies?PatientID=C3").count == 1)

        // What an A47 leaves, and then the old number's next owner.
        let old = #"{"system":"urn:mrn","value":"C3""#
        for (id, numbers, underOld) in [
            (ids[0], old + #","use":"old"},{"system":"urn:mrn","value":"N5"}"#, 1),
            ("next", old + "}", 0), (ids[0], #"{"system":"urn:mrn","value":"N5"}"#, 0),
        ] {
            try await scanner.member.put("Patient", id, #","identifier":[\#(numbers)]"#)
            let bytes = try await scanner.get(kept.path(1), accept: "application/dicom").bytes
            #expect(try DICOMFile(checking: bytes).text(.patientID) == "N5")
            #expect(try await scanner.qido("studies?PatientID=N5").count == 1)
            #expect(try await scanner.qido("studies?PatientID=C3").count == underOld)
        }
    }

    private func restrict(_ scanner: TestPerson) async throws {
        let cases: [(DICOMTag, String, Set<String>)] = [
            (0x0040_1008, "N", []), (0x0040_1008, "psy", ["psy", "r"]), (0x0040_3001, "VIP", ["r"]),
        ]
        for (place, (tag, text, classes)) in cases.enumerated() {
            let ct = Self.adas(50 + place, slices: 3)
            var marked = ct
            marked.attributes.set(tag, .lo, text)
            for file in [ct.file(1), marked.file(2), ct.file(3)] {
                #expect(try await scanner.stow([file]).status == 200)
            }
            let id = try await resource(ct, scanner).at("id") ?? ""
            let found = try scanner.member.node.records.index.found(type: Study.type, fhirID: id)
            #expect(Set(found?.data.sensitivity.codes ?? []) == classes)
        }
        var policy = WireAccessPolicy()
        policy.restricted = Sensitivity.restricted.bit
        let officer = try await scanner.member.enrol(.privacyOfficer)
        _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)
        let nurse = try await scanner.member.enrol(.nurse)
        #expect(try await nurse.get(Self.adas(52).path(1)).status == 404)
        #expect(try await nurse.stow([Self.adas(52).note("113037", slices: [1])]).status == 409)
        #expect(try await nurse.stow([Self.adas(52, slices: 4).file(4)]).status == 409)
        _ = try await officer.stamp(
            "basis", ConsentContractCommand.policy(WireAccessPolicy()).bytes)
    }
}
