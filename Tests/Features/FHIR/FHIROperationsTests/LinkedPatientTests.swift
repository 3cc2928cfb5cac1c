import AccessPolicy
import ClientKit
import ClinicalModel
import Consent
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing

/// What searches, operations and the console show of a person with several Patients.
@Suite("Linked patients", .features)
struct LinkedPatientTests {
    private static let members = ["Hospital", "Clinic"]
    private static let penicillin = #","code":{"text":"Penicillin <b>"}"#

    private static func allergy(_ patient: String, _ more: String) -> String {
        #","patient":{"reference":"Patient/\#(patient)"}\#(penicillin)\#(more)"#
    }

    @Test func aDoctorSeesEachRecordOfBothMembersOnce() async throws {
        try await TestNetwork.with(Self.members) { network in
            let holder = network[0]
            let home = network[1]
            let names = try home.node.peers.members().map(\.name)
            try await home.register("m")
            try await home.register("other", "Ottilie")
            try await home.weigh("own", "m", 70, in: 2020)
            try await home.weigh("imported", "m", 71, in: 2021, identifier: "same")
            try await home.weigh("outdated", "m", 72, in: 2022, identifier: "amended")
            try await home.weigh("strangers", "other", 71, in: 2021, identifier: "same")
            try await home.put(
                "AllergyIntolerance", "a", Self.allergy("m", #","criticality":"high""#))
            let copy = "\(try await holder.register("far"))"
            let same = try await holder.weigh("1", "far", 71, in: 2021, identifier: "same")
            let amended = try await holder.weigh("2", "far", 73, in: 2022, identifier: "amended")
            let latest = try await holder.weigh("3", "far", 74, in: 2023)
            let mistake = try await holder.weigh(
                "4", "far", 7, in: 2024, status: "entered-in-error")
            let metformin = try await holder.prescribe("metformin", "far")
            let refuted = try await holder.put(
                "AllergyIntolerance", "a",
                Self.allergy(
                    "far",
                    #","verificationStatus":{"coding":[{"system":"http://terminology.hl7.org/"#
                        + #"CodeSystem/allergyintolerance-verification","code":"refuted"}]}"#))
            let copies = [same, amended, latest, mistake]
            let others = [copy, metformin, "\(refuted)"]
            try await holder.send("far", to: home, awaiting: copies + others)
            let weights = copies + ["own", "outdated"]
            let doctor = try await home.enrol(.practitioner)
            let clerk = try await home.enrol(.registrationClerk)
            let export = "Patient/$export?patient=Patient/m&_type=Observation"
            #expect(try await doctor.exported(export) == (weights + ["imported"]).sorted())
            let searches: [(String, [String])] = [
                ("Observation?patient=m", weights), ("Observation?patient=\(copy)", weights),
                ("Observation?subject=Patient/m&_count=2&_sort=-date", weights),
                ("Observation?patient.identifier=urn:local%7Cm&_count=1", weights),
                ("Observation?_filter=patient+re+m+and+status+pr+true", weights),
                ("Observation?_filter=not(patient+re+m)", ["strangers"]),
                ("Patient/m/Observation?_count=4", weights),
                ("Observation?patient=m&_id=imported", ["imported"]),
                ("Observation?patient=other", ["strangers"]),
                ("Patient?name=castellanos&_count=1", ["m", "other"]),
                ("Patient?_sort=-_lastUpdated&_count=1", ["m", "other"]),
                ("Patient?identifier=far", [copy]), ("Patient?_id=m,\(copy)", ["m", copy]),
                ("Patient?_has:MedicationRequest:patient:status=active", [copy]),
                ("Patient?given=maren&_revinclude=MedicationRequest:patient", ["m", metformin]),
                ("Patient/m/$everything?_count=3", weights + others + ["m", "a"]),
                ("Observation/$lastn?patient=m", [latest]),
            ]
            for (search, expected) in searches {
                #expect(try await doctor.ids(search) == expected.sorted(), "\(search)")
                #expect(try await doctor.warnings(search).isEmpty, "\(search)")
            }
            #expect(
                try await doctor.json("/fhir/Patient?_summary=count")["total"]?.numberText == "2")
            // The clerk's purpose, not her role, is to hide the copies.
            try await home.enrol(.privacyOfficer).stamp(
                "settings", LedgerSetting.leastPrivilege(false).bytes)
            // The link grants nothing, and a copy that is hidden displaces no record.
            #expect(
                try await clerk.ids("Observation?patient=m") == ["imported", "outdated", "own"])
            #expect(try await clerk.ids("Observation?patient=\(copy)").isEmpty)
            #expect(try await !clerk.page("/patients/m").contains(names[0] + "<"))
            try await Self.checkSummary(doctor, copy: copy, names: names)
            try await Self.checkConsole(doctor, metformin: metformin, names: names)
        }
    }

    private static func checkSummary(_ doctor: TestPerson, copy: String, names: [String])
        async throws
    {
        let summary = try await doctor.page("/fhir/Patient/m/$summary")
        #expect(summary.contains("metformin") && !summary.contains(copy))
        let allergies = try await doctor.section("Allergies and Intolerances", of: "m")
        let narrative = try #require(allergies["text"]?["div"]?.string)
        #expect(allergies.items("entry").count == 2 && narrative.contains("conflicts with"))
        #expect(names.allSatisfy { narrative.contains("<td>\($0)</td>") })
    }

    private static func checkConsole(
        _ doctor: TestPerson, metformin: String, names: [String]
    ) async throws {
        #expect(try await doctor.page("/patients?q=maren").contains("1 found."))
        let page = try await doctor.page("/patients/m")
        for words in [
            "MedicationRequest/\(metformin)", "statements disagree", "high risk", "refuted",
            "Penicillin &lt;b&gt;", #"<span class="source">\#(names[0])</span>"#,
        ] { #expect(page.contains(words), "\(words)") }
        #expect(
            try await doctor.page("/care/patients/m/vitals").contains("risk, statements differ"))
        #expect(!page.contains("No current medication") && !page.contains("Missing records"))
        let timeline = try await doctor.json("/patients/m/timeline")
        #expect(timeline.items("sources").compactMap(\.string) == names.reversed())
        let places = timeline.items("items").map {
            Array($0.elements).dropFirst(10).first?.numberText
        }
        #expect(places.count == 9 && places.compactMap(\.self) == Array(repeating: "1", count: 6))
        let panel = try await doctor.json("/patients/m/records/MedicationRequest/\(metformin)")
        #expect(panel["source"]?.string == names[0])
        #expect(
            try await doctor.get("/patients/other/records/MedicationRequest/\(metformin)").status
                == 404)
    }

    @Test func aMissingMemberIsNamedAndNeverShownAsNone() async throws {
        try await TestNetwork.with(Self.members) { network in
            let holder = network[0]
            let home = network[1]
            let name = try home.node.peers.members()[0].name
            try await home.register("m")
            let copy = "\(try await holder.register("far"))"
            let weight = try await holder.weigh("1", "far", 70, in: 2020)
            let metformin = try await holder.prescribe("metformin", "far")
            try await holder.send(
                "far", ["Patient/far", "Observation/1"], to: home, awaiting: [copy, weight])
            let doctor = try await home.enrol(.practitioner)
            try await home.put(
                "AllergyIntolerance", "none",
                #","patient":{"reference":"Patient/m"},"code":{"text":"No known allergies"}"#)
            func check(_ sentence: String, offersRequest: Bool) async throws {
                let form = try await doctor.page("/care/patients/m/vitals")
                let gap =
                    offersRequest ? "from \(name) are missing" : "\(name) did not answer in time"
                #expect(form.contains(gap) && !form.contains("No known"))
                for search in [
                    "MedicationRequest?patient=m", "Patient/m/$everything",
                    "Observation/$lastn?patient=m",
                ] { #expect(try await doctor.warnings(search).last == sentence, "\(search)") }
                let section = try await doctor.section("Medication Summary", of: "m")
                #expect(section.items("entry").count == 1)
                #expect(section.at("text.div")?.contains("Unavailable. \(sentence)") == true)
                let summary = try await doctor.get("/fhir/Patient/m/$summary")
                #expect(summary.shows("no-allergy-info") && !summary.shows("No known"))
                let codes = try summary.json.resources.flatMap {
                    $0.codes("medicationCodeableConcept")
                }
                #expect(codes == ["no-medication-info", "unavailable"])
                let page = try await doctor.page("/patients/m")
                #expect(page.contains(sentence) && !page.contains("No current medication"))
                #expect(
                    page.contains("/patients/m/access-request?member=\(holder.id)")
                        == offersRequest)
            }
            try await check(
                "\(name) has shared only part of its records with you.", offersRequest: true)
            try await holder.send("far", to: home, awaiting: [metformin])
            #expect(try await doctor.warnings("MedicationRequest?patient=m").isEmpty)
            try await network.stop(holder)
            try await network.pass(ms: 7_200_000)
            try await check(
                "\(name) did not answer in time. Its records may be missing or out of date.",
                offersRequest: false)
        }
    }

    @Test func neitherAnotherDoseNorAMergedDuplicateGoesUnnoticed() async throws {
        try await TestNetwork.with(Self.members) { network in
            let holder = network[0]
            let home = network[1]
            func dose(_ number: Int, _ text: String) -> String {
                #","identifier":[{"system":"urn:rx","value":"\#(number)"}],"#
                    + #""dosageInstruction":[{"text":"\#(text)"}]"#
            }
            try await home.register("m")
            try await home.prescribe("aspirin", "m", dose(1, "100 mg"))
            try await home.prescribe("metformin", "m", dose(2, "500 mg"))
            try await holder.register("duplicate")
            let copy = try await holder.register(
                "far", "Maren",
                #","link":[{"type":"replaces","other":{"reference":"Patient/duplicate"}}]"#)
            let copies = [
                try await holder.prescribe("aspirin", "far", dose(1, "100 mg")),
                try await holder.prescribe("metformin", "far", dose(2, "1000 mg")),
            ]
            try await holder.send("far", to: home, awaiting: copies + ["\(copy)"])
            let doctor = try await home.enrol(.practitioner)
            let search = "MedicationRequest?patient=m"
            #expect(try await doctor.ids(search) == (copies + ["metformin"]).sorted())
            #expect(try await doctor.warnings(search).map { $0.contains("only part") } == [true])
        }
    }

    @Test func anEmptyListNamesAMemberThatCouldNotBeAsked() async throws {
        try await TestNetwork.with(Self.members) { network in
            let hospital = network[0]
            try await network.stop(network[1])
            try await hospital.register("m")
            let doctor = try await hospital.enrol(.practitioner)
            let clerk = try await hospital.enrol(.registrationClerk)
            let warnings = try await doctor.warnings("AllergyIntolerance?patient=m")
            #expect(warnings.map { $0.hasPrefix("Clinic did not answer in time") } == [true])
            #expect(try await doctor.warnings("Observation?patient=m").isEmpty)
            #expect(try await doctor.warnings("AllergyIntolerance?patient=nobody").isEmpty)
            #expect(try await clerk.warnings("AllergyIntolerance?patient=m").isEmpty)
        }
    }

    @Test func aPatientSeesCopiesThatStaffCannotKnowOf() async throws {
        // Under the other models, staff could ask the hospital whether it has the patient.
        let optIn = { (node: inout NodeConfiguration) in node.founding.sharing = .optIn }
        try await TestNetwork.with(Self.members, configure: optIn) { network in
            let holder = network[0]
            let home = network[1]
            let here = try await home.enrol(.patient)
            let there = try await holder.enrol(.patient)
            let doctor = try await home.enrol(.practitioner)
            let local = try await home.register("m", as: here)
            try await home.prescribe("aspirin", "m")
            let copy = "\(try await holder.register("far", as: there))"
            let metformin = try await holder.prescribe("metformin", "far")
            try await network.agree()
            let token = PortalConsent.token(
                subject: try #require(try home.node.records.index.subject(of: local)),
                person: here.id)
            try await there.say(
                PortalConsent.draft(home: home.id, person: here.id, token: token), of: "far")
            try await home.expect([copy, metformin])
            #expect(try await doctor.ids("MedicationRequest?patient=m") == ["aspirin"])
            #expect(try await doctor.warnings("MedicationRequest?patient=m").isEmpty)
            #expect(try await !doctor.page("/patients/m").contains("linked records"))
            // That the holder was not asked is said with and without a hidden link.
            try await home.register("unlinked", "Ingrid")
            for id in ["m", "unlinked"] {
                #expect(try await doctor.page("/patients/\(id)").contains("Not asked for records"))
                let warnings = try await doctor.warnings("AllergyIntolerance?patient=\(id)")
                #expect(warnings.map { $0.contains("was not asked") } == [true])
            }
            // Her objection to everybody does not bind her.
            var objection = ConsentDraft()
            objection.forbids = true
            try await here.say(objection, of: "m")
            #expect(try await doctor.ids("MedicationRequest?patient=m").isEmpty)
            #expect(try await here.ids("MedicationRequest") == [metformin, "aspirin"].sorted())
            #expect(try await here.ids("Patient") == ["m"])
            #expect(try await here.warnings("MedicationRequest").isEmpty)
            let page = try await here.page("/patients/m")
            #expect(page.contains("MedicationRequest/\(metformin)") && page.contains("aspirin"))
            _ = try await here.page("/patients/m/records/MedicationRequest/\(metformin)")
        }
    }

    @Test func anObjectionAndAnAccountFollowAMergeAndItsUndoing() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let desk = network[0]
            let maren = try await desk.enrol(.patient)
            let barred = try await desk.enrol(.practitioner)
            let limited = try await desk.enrol(.practitioner)
            try await desk.register("duplicate", as: maren)
            try await desk.register("kept")
            try await desk.weigh("old", "duplicate", 70, in: 2020)
            try await desk.weigh("new", "kept", 71, in: 2021)
            try await desk.weigh("private", "kept", 72, in: 2022)
            var objection = ConsentDraft()
            objection.forbids = true
            objection.provision.person = barred.id.bytes.field
            try await maren.say(objection, of: "duplicate")
            objection.provision.person = limited.id.bytes.field
            objection.provision.dataFromMs = 1_630_000_000_000
            objection.provision.dataUntilMs = 1_700_000_000_000
            try await maren.say(objection, of: "duplicate")
            let all = "Observation?patient=kept"
            #expect(try await barred.ids(all) == ["new", "private"])
            try await desk.register(
                "duplicate", as: maren,
                #","link":[{"type":"replaced-by","other":{"reference":"Patient/kept"}}]"#)
            for search in [all, "Observation", "Patient"] {
                #expect(try await barred.ids(search).isEmpty, "\(search)")
            }
            #expect(try await barred.get("/fhir/Observation/new").status == 404)
            #expect(try await limited.ids(all) == ["new", "old"])
            #expect(try await limited.ids("Patient") == ["kept"])
            #expect(try await maren.ids("Observation") == ["new", "old", "private"])
            try await desk.register("duplicate", as: maren)
            #expect(try await maren.ids("Observation") == ["old"])
            #expect(try await barred.ids(all) == ["new", "private"])
        }
    }

    @Test(arguments: [
        (#""code":{"text":"No known allergies"}"#, true, true),
        (#""code":{"coding":[{"code":"409137002"}]}"#, false, true),
        (#""code":{"coding":[{"code":"429625007"}]}"#, false, false),
        (#""code":{"text":"penicillin"},"criticality":"low""#, false, true),
        (#""code":{"text":"Penicillin"},"criticality":"high""#, false, false),
        (#""code":{"text":"Latex"},"criticality":"low""#, false, false),
        (
            #""code":{"text":"Penicillin"},"reaction":[{"manifestation":[{"text":"Shock"}]}]"#,
            false, true
        ),
        (
            #""code":{"text":"Penicillin"},"clinicalStatus":{"coding":[{"code":"resolved"}]}"#,
            false, true
        ),
        (
            #""code":{"text":"Penicillin"},"clinicalStatus":{"coding":[{"code":"resolved"}]}"#,
            true, false
        ),
        (
            #""code":{"text":"NKA"},"verificationStatus":{"coding":[{"code":"entered-in-error"}]}"#,
            false, false
        ),
    ])
    func allergyStatementsConflict(_ other: String, isFiledTogether: Bool, _ conflicts: Bool) throws
    {
        let allergy =
            #""code":{"text":"Penicillin"},"criticality":"high","category":["medication"],"#
            + #""reaction":[{"manifestation":[{"text":"Rash"}]}]"#
        var random = SystemRandomNumberGenerator()
        let id = Identifier(using: &random)
        var sidecar = Sidecar(
            record: id, version: 1, type: "", fhirID: "", lastUpdatedMs: 0, form: .fhirJSON,
            author: id)
        var comparison = AllergyComparison<Int>()
        for (item, members) in [allergy, other].enumerated() {
            comparison.add(item, try JSONDocument(parsing: "{\(members)}").root, from: sidecar)
            if !isFiledTogether { sidecar.patient = id }
        }
        #expect(comparison.conflicts == (conflicts ? [[0, 1]] : []))
    }
}
