import AccessPolicy
import ClientKit
import Consent
import Contracts
import FHIR
import FeatureKit
import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing

/// Consents that name records by their visit and by who wrote them.
@Suite("Visits and authors in consents", .features, .timeLimit(.minutes(5)))
struct ConsentContextTests {
    /// Stamps what a FHIR Consent says whose provision has this.
    private static func say(_ provision: String, _ role: Role, _ patient: Speaking) async throws {
        let actor =
            #"{"reference":{"identifier":{"system":"urn:cairn:role","value":"\#(role.rawValue)"}}}"#
        let consent =
            #"{"resourceType":"Consent","patient":{"reference":"Patient/41"},"dateTime":"2020","#
            + #""provision":{"actor":[\#(actor)],\#(provision)}}"#
        let document = try JSONDocument(parsing: Array(consent.utf8))
        let prepared = try await patient.party.node.access.consents.prepare(
            try ConsentDocument.read(document.root).draft, of: "41", by: patient.person)
        _ = try await patient.give(.open(prepared.command))
    }

    private static func write(_ more: String, at party: SharingParty) async throws -> String {
        let about = #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/41"}"#
        return "Observation/\(try await party.create("Observation", about + more))"
    }

    private static func performed(by name: String) -> String {
        #","performer":[{"reference":"\#(name)"}]"#
    }

    /// The episode's data are for the auditor, and the doctor's for no nurse: whatever was written
    /// later, and also once somebody deletes what they were known by.
    @Test func contextRulesApplyToLaterRecords() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        try await hospital.openAllCharts()
        let ada = try await Speaking(.patient, at: hospital)
        let doctor = try await Speaking(.practitioner, at: hospital)
        let nurse = Viewer(test.node, [.nurse])
        let auditor = Viewer(test.node, [.auditor])
        try await hospital.put("Patient", "41", ada.identifier)
        try await hospital.put("Practitioner", "d", doctor.identifier)
        try await hospital.put("Practitioner", "other")
        try await hospital.put(
            "PractitionerRole", "r", #","practitioner":{"reference":"Practitioner/d"}"#)
        try await hospital.put(
            "EpisodeOfCare", "e", #","status":"active","patient":{"reference":"Patient/41"}"#)
        try await hospital.put(
            "Encounter", "v",
            #","status":"finished","class":{"code":"AMB"},"subject":{"reference":"Patient/41"},"#
                + #""episodeOfCare":[{"reference":"EpisodeOfCare/e"}]"#)
        let episode = #"{"meaning":"related","reference":{"reference":"EpisodeOfCare/e"}}"#
        let author = #"{"meaning":"authoredby","reference":{"reference":"Practitioner/d"}}"#
        try await Self.say(#""type":"permit","data":[\#(episode)]"#, .auditor, ada)
        try await Self.say(#""type":"deny","data":[\#(author)]"#, .nurse, ada)

        let others = Self.performed(by: "Practitioner/other")
        let visit = #","encounter":{"reference":"Encounter/v"}"#
        let ofVisit = try await Self.write(visit + others, at: hospital)
        let besides = try await Self.write(others, at: hospital)
        let byRole = try await Self.write(
            Self.performed(by: "PractitionerRole/r"), at: hospital)
        let stamped = try await Self.write("", at: SharingParty(test.node, doctor.caller))
        let rules = test.node.access.rules
        try await TwoNodes.eventually("both are in force") { rules.mayForbid }
        #expect(try await auditor.refusal(ofVisit) == nil)
        #expect(try await auditor.refusal(besides)?.code == .notFound)
        for record in [ofVisit, besides] { #expect(try await nurse.refusal(record) == nil) }

        // Somebody else corrects what the doctor wrote, and names nobody; or another one.
        let id = String(stamped.dropFirst("Observation/".count))
        try await hospital.put(
            "Observation", id,
            #","status":"amended","code":{"text":"y"}"#
                + #","subject":{"reference":"Patient/41"}"#)
        for record in [byRole, stamped] {
            #expect(try await nurse.refusal(record)?.code == .notFound)
        }
        try await hospital.put(
            "Observation", id,
            #","status":"amended","code":{"text":"y"}"#
                + #","subject":{"reference":"Patient/41"}"# + others)
        #expect(try await nurse.refusal(stamped) == nil)
        #expect(try await nurse.refusal(stamped, version: "1")?.code == .notFound)

        for (type, id) in [("Encounter", "v"), ("PractitionerRole", "r"), ("Observation", id)] {
            _ = try await hospital.records.delete(
                type: type, id: id, WriteRequest(caller: test.caller, reader: nil))
        }
        #expect(try await auditor.refusal(ofVisit)?.code == .notFound)
        // Nobody can tell any more whose the deleted one was.
        for record in [byRole, stamped] {
            #expect(try await nurse.refusal(record)?.code == .notFound)
        }
        let known = try await test.node.access.consents.all(of: "41", for: ada.person)
        #expect(known.map(\.draft.contexts) == [["EpisodeOfCare/e"], ["Practitioner/d"]])
        #expect(known.allSatisfy { $0.draft.stated == #"{"dateTime":"2020"}"# })
        try await Self.whatWasMovedStaysHidden(ada, from: nurse)
        try await test.stop()
    }

    /// A laboratory references a visit by its number. An unknown number could be any visit.
    @Test func encounterRuleAlsoMatchesByIdentifier() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let ada = try await Speaking(.patient, at: hospital)
        let nurse = Viewer(test.node, [.nurse])
        try await hospital.put("Patient", "41", ada.identifier)
        for id in ["hidden", "open"] {
            try await hospital.put(
                "Encounter", id,
                #","status":"finished","class":{"code":"AMB"},"subject":{"reference":"Patient/41"}"#
                    + #","identifier":[{"system":"urn:visits","value":"no. \#(id)"}]"#)
        }
        let visit = #"{"meaning":"related","reference":{"reference":"Encounter/hidden"}}"#
        try await Self.say(#""type":"deny","data":[\#(visit)]"#, .nurse, ada)
        let rules = test.node.access.rules
        try await TwoNodes.eventually("it is in force") { rules.mayForbid }
        for (number, isSeen) in [("hidden", false), ("open", true), ("unknown", false)] {
            let record = try await Self.write(
                #","encounter":{"identifier":{"system":"urn:visits","value":"no. \#(number)"}}"#,
                at: hospital)
            #expect(try await (nurse.refusal(record) == nil) == isSeen, "\(number)")
        }
        try await test.stop()
    }

    /// Staff get what a patient said, and not the name of a visit that is hidden from them.
    private static func nobodyIsToldWhatIsKeptFromThem(by patient: Speaking) async throws {
        let hospital = patient.party
        let colleague = try await Speaking(.nurse, at: hospital)
        let nurse = Viewer(hospital.node, [.nurse], person: colleague.person)
        let told = try await nurse.request { reader in
            try await hospital.node.access.consents.all(
                of: "41", for: colleague.person, as: reader)
        }
        #expect(told.map(\.draft.contexts) == [["EpisodeOfCare/e"], ["Practitioner/d"]])
    }

    /// An earlier version of what is another patient's by now still says what happened at a visit.
    private static func whatWasMovedStaysHidden(_ ada: Speaking, from nurse: Viewer) async throws {
        let hospital = ada.party
        try await hospital.put("Patient", "42")
        try await hospital.put(
            "Encounter", "w",
            #","status":"finished","class":{"code":"AMB"},"subject":{"reference":"Patient/41"}"#)
        let record = try await write(#","encounter":{"reference":"Encounter/w"}"#, at: hospital)
        let rules = hospital.node.access.rules
        let changes = rules.changes
        let visit = #"{"meaning":"related","reference":{"reference":"Encounter/w"}}"#
        try await say(#""type":"deny","data":[\#(visit)]"#, .nurse, ada)
        try await TwoNodes.eventually("it is in force") { rules.changes > changes }
        #expect(try await nurse.refusal(record)?.code == .notFound)
        try await Self.nobodyIsToldWhatIsKeptFromThem(by: ada)
        try await hospital.put(
            "Observation", String(record.dropFirst("Observation/".count)),
            #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/42"}"#)
        #expect(try await nurse.refusal(record) == nil)
        #expect(try await nurse.refusal(record, version: "1")?.code == .notFound)
    }
}
