import ClientKit
import Contracts
import FHIR
import FeatureKit
@testable import Imaging
import ImagingParser
import Intake
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import SearchIndex
import Testing

/// Instances that are acknowledged, and not yet listed in their ImagingStudy.
@Suite(.features) struct AddendumTests {
    private static let listed = InstanceStore.instancesWithAddenda.lowerBound

    /// A study with three such instances. No merge runs until `hold` is ended.
    private struct Stage {
        let ct: SampleCT
        let study: VersionRow
        let hold: KeyedMutex.Turn
        let records: Records

        init(_ uid: String, _ scanner: TestPerson) async throws {
            ct = SampleCT(study: uid, slices: listed + 3, patient: "A1", name: "Lovelace^Ada")
            let node = scanner.member.node
            records = node.records
            #expect(try await scanner.stow(Array(ct.files.prefix(listed))).status == 200)
            study = try node.records.studies.find(uid: uid, in: .whole)[0].row
            hold = await node.services[IntakeService.self].turn(on: ["refile \(study.record)"])
            // Each comes twice at once, and is stored once.
            for file in ct.files.dropFirst(listed) {
                async let again = scanner.stow([file])
                let replies = try await [scanner.stow([file]), again]
                #expect(replies.map(\.status) == [200, 200])
            }
        }

        var addenda: [FoundRecord] {
            get throws { try StudyAddendum.find(of: study.record, records) }
        }
        var files: [String] {
            get throws { try addenda.flatMap { try records.index.files(namedBy: $0.row.record) } }
        }

        /// Changes the stored study.
        func replace(_ old: String, with new: String, by person: TestPerson) async throws {
            let text = String(
                decoding: try await records.open(study, for: .rewrite).served(), as: UTF8.self)
            _ = try await records.update(
                type: study.type, id: study.fhirID,
                body: Array(text.replacing(old, with: new).utf8),
                WriteRequest(caller: person.caller, reader: nil))
        }
    }

    @Test func singleSlicesShareOneVersionOfTheirStudy() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = try await network[0].enrol(.practitioner)
            let ada = try await network[0].enrolPatient(
                "ada", #","name":[{"family":"Lovelace","given":["Ada"]}]"#,
                identifiers: #",{"system":"urn:mrn","value":"A1"}"#)
            let ben = try await network[0].enrolPatient("ben", #","name":[{"family":"Moss"}]"#)
            try await readAndMerge(Stage("2.25.1", doctor), doctor, ada, ben)
            try await reject(Stage("2.25.2", doctor), doctor)
            try await move(Stage("2.25.3", doctor), doctor, ada, ben, network)
            try await restrict(Stage("2.25.4", doctor), doctor)

            let stopped = try await Stage("2.25.5", doctor)
            stopped.hold.end()
            try await network.restart(network[0])
            try await network.eventually("the start merges what was left") {
                try network[0].node.records.index.current(record: stopped.study.record)?.version
                    == stopped.study.version + 1
            }

            let erased = try await Stage("2.25.6", doctor)
            defer { erased.hold.end() }
            let files = try erased.files
            let scope = try await erased.records.erasure.scope(.record(erased.study.reference))
            let notes = try erased.addenda.map(\.row.fhirID)
            #expect(files.count == 6 && Set(files + notes).isSubset(of: scope.map(\.fhirID)))
            try await network[0].erase(patient: "ada")
            for id in files {
                #expect(try erased.records.index.current(type: "Binary", fhirID: id) == nil)
            }
        }
    }

    private func readAndMerge(
        _ stage: Stage, _ doctor: TestPerson, _ ada: TestPerson, _ ben: TestPerson
    ) async throws {
        let ct = stage.ct
        do {
            defer { stage.hold.end() }
            #expect(try stage.records.index.current(record: stage.study.record) == stage.study)
            #expect(try stage.addenda.count == 3)
            #expect(try await ada.get(ct.studyPath).parts.map(\.bytes) == ct.files)
            #expect(
                try await ada.qido("instances?SOPInstanceUID=\(ct.series).\(ct.slices)").count == 1)
            for id in try stage.files {
                #expect(try await ben.get("/fhir/Binary/\(id)").status == 404)
            }
        }
        let study = try await doctor.get("/fhir/\(stage.study.reference)").json
        #expect(study.at("numberOfInstances") == "\(ct.slices)")
        #expect(study.at("meta.versionId") == "\(stage.study.version + 1)")
        #expect(try stage.addenda.isEmpty)
        #expect(try await ada.get(ct.studyPath).parts.map(\.bytes) == ct.files)
    }

    private func reject(_ stage: Stage, _ doctor: TestPerson) async throws {
        let ct = stage.ct
        let files = try stage.files.suffix(2)
        #expect(try await doctor.stow([ct.note("113037", slices: [ct.slices])]).status == 200)
        stage.hold.end()
        let study = try await doctor.get("/fhir/\(stage.study.reference)").json
        #expect(study.at("numberOfInstances") == "\(ct.slices - 1)")
        for id in files { #expect(try await doctor.get("/fhir/Binary/\(id)").status == 404) }
    }

    private func move(
        _ stage: Stage, _ doctor: TestPerson, _ ada: TestPerson, _ ben: TestPerson,
        _ network: TestNetwork
    ) async throws {
        try await stage.replace("Patient/ada", with: "Patient/ben", by: doctor)
        for id in try stage.files {
            for person in [ada, ben] {
                #expect(try await person.get("/fhir/Binary/\(id)").status == 404)
            }
        }
        stage.hold.end()
        try await network.eventually("the last file is rewritten") {
            try await ben.get(stage.ct.path(stage.ct.slices)).status == 200
        }
        let reply = try await ben.get(stage.ct.studyPath)
        #expect(try reply.parts.count == stage.ct.slices && !reply.text.contains("Lovelace"))
    }

    /// The study's label holds for the files at once, and for whoever writes an addendum by hand.
    private func restrict(_ stage: Stage, _ doctor: TestPerson) async throws {
        defer { stage.hold.end() }
        var policy = WireAccessPolicy()
        policy.restricted = Sensitivity.restricted.bit
        let officer = try await doctor.member.enrol(.privacyOfficer)
        _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)
        let system = "http://terminology.hl7.org/CodeSystem/v3-Confidentiality"
        let label = #""security":[{"system":"\#(system)","code":"R"}],"#
        try await stage.replace(#""meta":{"#, with: #""meta":{"# + label, by: doctor)
        let nurse = try await doctor.member.enrol(.nurse)
        for id in try stage.files {
            #expect(try await nurse.get("/fhir/Binary/\(id)").status == 404)
        }
        let id = Records.addendumID(to: stage.study.record)
        let forged = JSONObject.resource(
            "Provenance", id: id,
            stage.records.provenance(of: ["Patient/ada"], nil, by: nurse.id, entities: []))
        let reply = try await nurse.put(
            "/fhir/Provenance/\(id)", json: String(decoding: forged.bytes, as: UTF8.self))
        #expect(reply.status == 403, "\(reply.text)")
    }
}
