import AccessAudit
import AccessPolicy
import ClientKit
import Consent
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import LedgerCore
import NodeSupport
import RecordStore
import StudiesContract
import Testing

@testable import NodeTestSupport
@testable import Studies

/// A hospital and a research institute, over HTTP.
@Suite(.features) struct StudyFlowTests {
    private struct Stage {
        let network: TestNetwork
        let researcher, nurse, ann: TestPerson
        var hospital: TestMember { network[0] }
        var institute: TestMember { network[1] }

        init(_ network: TestNetwork) async throws {
            self.network = network
            researcher = try await network[1].enrol(.researcher, name: "Rita Reyes")
            nurse = try await network[0].enrol(.nurse)
            ann = try await network[0].enrolPatient("ann")
            for id in ["bob", "cy"] { try await network[0].put("Patient", id) }
        }

        /// Prepares a command at a route, and signs it.
        @discardableResult
        func sign(_ person: TestPerson, _ path: String, _ json: String) async throws -> Digest {
            let reply = try await person.post("/api/v1/" + path, json: json)
            let command = try #require(try reply.json.at("command"), "\(reply.text)")
            let id = try await person.stamp(
                try required(try reply.json.at("contract")), try required(Hex.decode(command)))
            try await network.agree()
            return id
        }

        func act(_ action: String, _ study: Identifier, by person: TestPerson) async throws {
            try await sign(person, "study-actions", #"{"study":"\#(study)","action":"\#(action)"}"#)
        }

        func approvedStudy(_ more: String = "") async throws -> Identifier {
            let id = try await sign(
                researcher, "studies",
                #"{"title":"Diabetes 2","purpose":"Age","budget":1,"members":"hospital"\#(more)}"#
            )
            let study = try required(StudyContract.id(proposedIn: id))
            try await act("approve", study, by: hospital.administrator)
            return study
        }

        func choose(_ answer: String, _ study: Identifier? = nil) async throws {
            let scope = study.map { #","study":"\#($0)""# } ?? ""
            try await sign(ann, "patients/ann/research", #"{"answer":"\#(answer)"\#(scope)}"#)
        }

        /// Returns the patients whose own choice stays.
        @discardableResult
        func paper(_ answer: String, _ patients: [String], _ study: Identifier? = nil) async throws
            -> [String]
        {
            let scope = study.map { #","study":"\#($0)""# } ?? ""
            let reply = try await nurse.post(
                "/api/v1/research-forms",
                json: #"{"answer":"\#(answer)","patients":\#(patients)\#(scope)}"#)
            try #require(reply.status == 200, "\(reply.text)")
            return try reply.json.items("kept").compactMap(\.string)
        }

        func participants(_ study: Identifier) throws -> Participants {
            try hospital.node.studies.participants(of: try hospital.node.studies.study(study))
        }

        func patients(_ study: Identifier) throws -> [String] {
            try participants(study).subjects.compactMap(hospital.node.reference(ofSubject:))
                .map { String($0.dropFirst("Patient/".count)) }.sorted()
        }

        /// All steps of a query.
        func query(_ number: UInt8, _ epsilon: UInt64, of id: Identifier) async throws {
            let query = Digest.sha256([number])
            let there = hospital.node.studies
            let height = try await institute.node.studies.spend(id, query: query, epsilon: epsilon)
            let study = try await there.admit(
                id, askedBy: institute.id, query: query, epsilon: epsilon, height: height)
            try await there.recordUse(of: try there.participants(of: study), query: query)
        }

        /// The number of queries in each of a patient's audit events about research.
        func logged(_ patient: String, by person: TestPerson) async throws -> [String] {
            try await person.find("AuditEvent?patient=\(patient)")
                .filter { $0.at("purposeOfEvent.coding.code") == "HRESCH" }
                .flatMap { $0.items("entity")[0].items("detail") }
                .filter { $0.at("type") == "queries" }.compactMap { $0.at("valueString") }
        }
    }

    private func with(_ body: (Stage) async throws -> Void) async throws {
        try await TestNetwork.with(["Hospital", "Institute"]) {
            try await body(try await Stage($0))
        }
    }

    private func expect(_ words: String, _ body: () async throws -> Void) async {
        let error = await #expect(throws: (any Error).self) { try await body() }
        #expect(String(reflecting: error).contains(words), "\(String(reflecting: error))")
    }

    @Test func textFieldTakesAListOfOneValue() async throws {
        try await with { stage in
            let path = "/api/v1/studies"
            let one = try await stage.researcher.post(
                path, json: #"{"title":["Gout"],"purpose":"Age","budget":[1],"protocol":[]}"#)
            #expect(one.status == 200, "\(one.text)")
            #expect(one.text.contains("Gout"))
            let two = try await stage.researcher.post(
                path, json: #"{"title":["Gout","Flu"],"purpose":"Age"}"#)
            #expect(two.status == 400)
            #expect(two.text.contains("title takes one value"))
        }
    }

    @Test func eachChoiceAppliesToTheNextQuery() async throws {
        try await with { stage in
            let study = try await stage.approvedStudy()
            let hospital = stage.hospital
            #expect(try stage.patients(study) == [])
            try await stage.choose("out")
            #expect(try await stage.paper("in", ["ann", "bob"]) == ["ann"])
            #expect(try await stage.paper("in", ["ann"], study) == ["ann"])
            #expect(try stage.patients(study) == ["bob"])
            try await stage.choose("in", study)
            try await stage.paper("out", ["Patient/bob"], study)
            #expect(try stage.patients(study) == ["ann"])

            for member in stage.network.members {
                #expect(try stage.patients(study) == ["ann"])
                try await stage.sign(
                    member.administrator, "research-policy", #"{"policy":"opt-out"}"#)
            }
            #expect(try stage.patients(study) == ["ann", "cy"])
            let restricted =
                #","meta":{"security":[{"code":"R","system":"#
                + #""http://terminology.hl7.org/CodeSystem/v3-Confidentiality"}]}"#
            func link(_ type: String, _ id: String) -> String {
                #","link":[{"type":"\#(type)","other":{"reference":"Patient/\#(id)"}}]"#
            }
            for (id, more) in [
                ("di", ""), ("vip", restricted), ("bob2", link("seealso", "bob")),
                ("di2", link("replaced-by", "di")),
            ] { try await hospital.put("Patient", id, more) }
            #expect(try stage.patients(study) == ["ann", "cy", "di"])
            for (id, takesPart) in [("di", true), ("di2", true), ("bob2", false)] {
                let standing = try await stage.nurse.get("/api/v1/patients/\(id)/research").json
                #expect(standing.items("studies").map { $0["takesPart"]?.bool } == [takesPart])
            }
            try await hospital.erase(patient: "cy")
            #expect(try stage.participants(study).subjects.count == 2)

            var draft = ConsentDraft()
            draft.forbids = true
            draft.provision.purposes = ["hresch"]
            let objection = try await stage.ann.stamp(
                "basis",
                ConsentContractCommand.open(
                    try await hospital.node.access.consents
                        .prepare(draft, of: "ann", by: stage.ann.id).command
                ).bytes)
            let version = try stage.participants(study).version
            #expect(try stage.patients(study) == ["di"])
            try await stage.network.restart(hospital)
            #expect(try stage.participants(study).version == version)
            try await stage.ann.stamp(
                "basis", ConsentContractCommand.end(objection, reason: "withdrawn").bytes)
            #expect(try stage.patients(study) == ["ann", "di"])

            let bob = try hospital.node.subject(ofPatient: "bob")
            let forged = try hospital.node.studies.command(.yes, subjects: [bob], study: nil)
            await expect("not authorised") { try await stage.ann.stamp("studies", forged.bytes) }
            for path in ["/api/v1/patients/bob/research", "/patients/bob/research"] {
                #expect(try await stage.ann.get(path).status == 404)
            }
        }
    }

    @Test func queriesArePaidForAndEnterTheAccessLog() async throws {
        try await with { stage in
            let study = try await stage.approvedStudy(#","types":"Condition""#)
            let hospital = stage.hospital
            let own = stage.institute.node.studies
            let officer = try await hospital.enrol(.privacyOfficer)
            #expect(try own.study(for: stage.researcher.caller, named: nil).id == study)
            #expect(try await officer.get("/api/v1/studies/diabetes%202").shows("\(study)"))
            try await stage.choose("in")
            let psy =
                #","meta":{"security":[{"code":"PSY","system":"#
                + #""http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#
            for (type, patient, more, isUsed) in [
                ("Condition", "ann", "", true), ("Condition", "bob", "", false),
                ("Condition", "ann", psy, false),
                ("Procedure", "ann", #","status":"completed""#, false),
            ] {
                let record = try await hospital.put(
                    type, "\(patient)\(isUsed)",
                    #","subject":{"reference":"Patient/\#(patient)"}"# + more)
                let data = try required(try hospital.node.records.index.found(record: record)).data
                #expect(try stage.participants(study).admits(data) == isUsed)
            }

            for number: UInt8 in [1, 2] { try await stage.query(number, 400, of: study) }
            #expect(try await stage.logged("ann", by: stage.ann) == ["2"])
            try await stage.paper("in", ["bob"])
            try await stage.query(1, 400, of: study)
            try await stage.choose("out")
            await expect("0.2 of 1 is left") { try await stage.query(3, 400, of: study) }
            try await stage.query(3, 200, of: study)
            try await restartWithTheFilesOfVersion050(stage)
            for (patient, queries) in [("ann", ["1", "2"]), ("bob", ["2"]), ("cy", [])] {
                for _ in 1...2 { #expect(try await stage.logged(patient, by: officer) == queries) }
            }
            #expect(try await stage.ann.get("/research").shows("Diabetes", "3 times"))
            #expect(try await stage.ann.get("/patients/ann/access").shows("study 3 times"))

            await expect("no payment") {
                _ = try await hospital.node.studies.admit(
                    study, askedBy: stage.institute.id, query: .zero, epsilon: 1, height: 1)
            }
            try await stage.act("decline", study, by: officer)
            await expect("declined") { try await stage.query(1, 400, of: study) }
            try await stage.act("close", study, by: stage.researcher)
            await expect("is closed") { try await stage.query(1, 400, of: study) }

            let log = hospital.node.studies.uses
            let index = hospital.node.records.index
            let subjects = try ["ann", "bob"].compactMap {
                try index.found(type: "Patient", fhirID: $0)?.data.subject
            }
            try await hospital.erase(patient: "ann")
            #expect(try subjects.map { try log.uses(of: $0)[study]?.count } == [nil, 2])
        }
    }

    /// Puts the log of uses where and as Cairn 0.5.0 kept it, and waits for its migration.
    private func restartWithTheFilesOfVersion050(_ stage: Stage) async throws {
        let seal = AccessSeal(stage.hospital.node.identity)
        let path = stage.hospital.directory.path
        let former = path + "/study-uses"
        let current = path + "/study-queries"
        try await stage.network.stop(stage.hospital)
        try FileSystem.makeDirectory(former, mode: 0o700)
        for name in try FileSystem.names(in: current).compactMap({ Identifier(hex: $0) }) {
            let bytes = try seal.open(
                FileSystem.read("\(current)/\(name)", limitBytes: 1_000),
                number: AccessSeal.number(name))
            let atMs = name.bytes.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            try FileSystem.write(
                try seal.seal(bytes, number: atMs | 1 << 62), to: "\(former)/\(atMs)", mode: 0o600)
        }
        for folder in [current, path + "/inventory"] { FileSystem.removeTree(folder) }
        try await stage.network.start(stage.hospital)
        try await stage.network.eventually("the files are migrated") {
            try FileSystem.names(in: former).isEmpty
        }
        #expect(try FileSystem.names(in: current).count == 4)
    }

    @Test func aUseOfMorePatientsThanAFileHoldsIsSplit() {
        var use = WireStudyUse()
        use.query = Digest.zero.bytes.field
        use.added = Array(repeating: 1, count: UseFiles.marksMax - 1)
        use.removed = [2, 3, 4]
        #expect(use.parts.map(\.isPart) == [true, false])
        #expect(use.parts.map(\.removed) == [[2], [3, 4]])
    }

    @Test func membersVoteOnTheYearlyCapAndEverybodyReadsWhatABudgetPermits() async throws {
        try await with { stage in
            let study = try await stage.approvedStudy()
            let officer = stage.hospital.administrator
            for (person, path) in [
                (officer, "/studies/\(study)"), (officer, "/api/v1/studies/\(study)"),
                (stage.ann, "/research"), (stage.ann, "/api/v1/patients/ann/research"),
            ] {
                #expect(try await person.get(path).shows("at most 74 times in 100"), "\(path)")
            }
            #expect(PrivacyBudget.meaning(9_000).contains("almost for certain"))
            let vote = LedgerSetting.yearlyResearchBudget(11_000).bytes
            await expect("policy-not-met") { try await stage.researcher.stamp("settings", vote) }
            await expect("malformed") { try await officer.stamp("settings", vote + [0]) }
            let large = #"{"title":"Large","purpose":"Age","budget":10}"#
            for member in stage.network.members {
                let refused = try await stage.researcher.post("/api/v1/studies", json: large)
                #expect(refused.status == 422 && refused.shows("Institute have 9 of 10 left"))
                try await stage.sign(
                    member.administrator, "research-policy", #"{"yearlyBudget":11}"#)
            }
            let proposal = try await stage.sign(stage.researcher, "studies", large)
            // An approval that commits while another is prepared does not count against that one.
            let studies = stage.hospital.node.studies
            let before = try studies.study(try required(StudyContract.id(proposedIn: proposal)))
            try await stage.act("approve", before.id, by: officer)
            #expect(throws: Never.self) {
                try studies.statement(.approve, before, by: officer.caller)
            }
        }
    }

    @Test func theConsoleTakesATrialFromProposalToWithdrawal() async throws {
        try await with { stage in
            let researcher = stage.researcher
            let ann = stage.ann
            let hospital = stage.hospital
            var form = [
                "title": TestPerson.markup, "purpose": "Line one\nand two", "budget": "2,5",
                "start": "2020-01-01", "members": "\(hospital.id)", "protocol": "cHJvdG9jb2w",
                "types": "conditions",
            ]
            #expect(try await researcher.post("/new-study", form: form).status == 422)
            form["types"] = "Condition, Observation"
            let proposal = try await researcher.sign(
                try await researcher.post("/new-study", form: form))
            let study = try required(StudyContract.id(proposedIn: proposal[0]))
            let path = "/studies/\(study)"
            let administrator = hospital.administrator
            #expect(try await researcher.get("/home").shows(path, "2.5 of 2.5 left"))
            let enrol = #"{"answer":"enrol","study":"\#(study)"}"#
            #expect(try await ann.post("/api/v1/patients/ann/research", json: enrol).status == 409)
            #expect(try await administrator.get("/home").shows("Studies to decide on", path))
            try await administrator.sign(
                try await administrator.post(path, form: ["action": "approve"]))
            #expect(
                try await ann.get(path).shows("Active", "\(Digest.sha256(Array("protocol".utf8)))"))

            let page = "/patients/ann/research"
            var paper = ["study": "all", "answer": "in", "signed": "yes"]
            try await stage.nurse.save(page + "-form", paper)
            #expect(try await ann.get(page).shows("Taking part", "on a paper form"))
            try await ann.sign(try await ann.post(page, form: ["answer": "out"]))
            #expect(try await stage.nurse.post(page + "-form", form: paper).status == 422)
            try await stage.choose("enrol", study)
            #expect(try await ann.get(page).shows("Not taking part", "Enrolled"))
            paper["study"] = "\(study)"
            paper["answer"] = "withdraw"
            try await stage.nurse.save(page + "-form", paper)
            #expect(try await !ann.get(page).shows("Enrolled"))
        }
    }
}
