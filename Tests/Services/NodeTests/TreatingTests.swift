import Contracts
import FHIR
import LedgerCore
@testable import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
import SearchIndex
import Testing

/// The care participants that records name: individuals, or all staff of this member.
@Suite("Who treats", .features) struct TreatingTests {
    private static let roles = #"[{"coding":[{"system":"urn:cairn:role","code":"nurse"}]}]"#
    private static let doctor =
        #"[{"coding":[{"system":"http://terminology.hl7.org/CodeSystem/practitioner-role","#
        + #""code":"doctor"}]}]"#

    private static let cases: [(type: String, more: String, names: [String])] = [
        ("Appointment", participant("actor", "Practitioner/d"), ["Practitioner/d"]),
        ("Appointment", participant("actor", "Patient/41"), ["staff"]),
        ("Appointment", #""status":"booked""#, ["staff"]),
        ("Appointment", #""status":"pending""#, []),
        ("Appointment", #""status":"waitlist""#, []),
        (
            "Appointment",
            #""participant":[{"status":"declined","actor":{"reference":"Practitioner/d"}}]"#, []
        ),
        ("Encounter", #""class":{"code":"EMER"}"#, ["staff"]),
        ("Encounter", #""status":"cancelled""#, []),
        ("Encounter", #""participant":[{"individual":{"display":"Dr. No"}}]"#, []),
        ("Encounter", participant("individual", "#d"), []),
        (
            "Encounter",
            #""participant":[{"individual":{"identifier":{"system":"urn:cairn:person","#
                + #""value":"90d1"}}}]"#, ["person/90d1"]
        ),
        ("EpisodeOfCare", #""careManager":{"reference":"Practitioner/d"}"#, ["Practitioner/d"]),
        ("EpisodeOfCare", #""team":[{"reference":"CareTeam/t"}]"#, ["CareTeam/t"]),
        ("CareTeam", participant("member", "CareTeam/t"), ["CareTeam/t"]),
        ("CareTeam", #""participant":[{"role":\#(roles)}]"#, ["role/nurse"]),
        (
            "CareTeam",
            #""participant":[{"role":\#(doctor),"member":{"reference":"Organization/w"}}]"#,
            ["role/practitioner/w"]
        ),
        (
            "ServiceRequest",
            #""requester":{"reference":"Practitioner/d"},"performer":"#
                + #"[{"reference":"Organization/w"}]"#, ["Organization/w", "Practitioner/d"]
        ),
        ("ServiceRequest", #""status":"draft""#, []),
        ("ServiceRequest", #""intent":"plan""#, []),
        ("ServiceRequest", #""doNotPerform":true"#, []),
        (
            "MedicationRequest",
            #""requester":{"reference":"Practitioner/d"},"dispenseRequest":{"performer":"#
                + #"{"reference":"Organization/w"}}"#, ["Organization/w", "Practitioner/d"]
        ),
    ]

    private static func participant(_ part: String, _ reference: String) -> String {
        #""participant":[{"\#(part)":{"reference":"\#(reference)"}}]"#
    }

    @Test func participantsAreExtractedFromEachResourceType() throws {
        var random = SystemRandomNumberGenerator()
        let patient = Identifier(using: &random)
        for (type, more, names) in Self.cases {
            let json = #"{"resourceType":"\#(type)",\#(more)}"#
            let entries = TreatmentMark.entries(
                of: try JSONDocument(parsing: Array(json.utf8)).root, about: patient, writtenMs: 1)
            let found = entries.compactMap { entry -> String? in
                guard case .token(_, let code) = entry.value else { return nil }
                return code.split(separator: "/", maxSplits: 3).last.map(String.init)
            }
            #expect(found == names, "\(json)")
            // An order is a moment, also where it does not say when.
            let isForGood = entries.contains { entry in
                guard case .token(_, let code) = entry.value else { return false }
                return code.contains("/\(TimeText.text(.max))/")
            }
            #expect(!isForGood || !type.hasSuffix("Request"), "\(json)")
        }
    }

    /// An order counts until it is due, however long before that it was written.
    @Test func anOrderThatIsDueLaterCountsLonger() throws {
        var random = SystemRandomNumberGenerator()
        let patient = Identifier(using: &random)
        let dueMs = try #require(FHIRTime.range("2031-03-01")).highMs
        let json =
            #"{"resourceType":"ServiceRequest","authoredOn":"2031-01-01","#
            + #""occurrenceDateTime":"2031-03-01"}"#
        let entries = TreatmentMark.entries(
            of: try JSONDocument(parsing: Array(json.utf8)).root, about: patient, writtenMs: 1)
        guard case .token(_, let code)? = entries.first?.value else {
            Issue.record("there is no entry")
            return
        }
        #expect(code.hasPrefix("\(patient)/\(TimeText.text(dueMs))/"))
    }

    /// A CareTeam still lists members whose period has ended.
    @Test(.timeLimit(.minutes(5))) func formerCareTeamMemberIsNotAParticipant() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let nurse = try await Speaking(.nurse, at: hospital)
        try await hospital.put("Patient", "41")
        try await hospital.put("Practitioner", "n", nurse.identifier)
        let patient = try await hospital.records.read(type: "Patient", id: "41", for: .rule).sidecar
            .patient
        let subject = try #require(patient)
        let index = hospital.records.index
        let now = Int64(TestNode.clock())
        for (end, isMeant) in [("2020-12-31", false), ("2099-12-31", true)] {
            let team = try await hospital.put(
                "CareTeam", "t",
                #","status":"active","subject":{"reference":"Patient/41"},"participant":"#
                    + #"[{"member":{"reference":"Practitioner/n"},"period":{"end":"\#(end)"}}]"#)
            #expect(try index.isMember(nurse.person, ofTeam: team, atMs: now) == isMeant)
            let treatment = try index.treatment(
                of: subject, by: nurse.person, atMs: now, afterMs: 0)
            #expect((treatment != nil) == isMeant)
        }
        try await test.stop()
    }

    /// Records still reference the old role of a practitioner who moved to another ward.
    @Test(.timeLimit(.minutes(5))) func endedPractitionerRoleIsNotAParticipant() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let nurse = try await Speaking(.nurse, at: hospital)
        try await hospital.put("Patient", "41")
        try await hospital.put("Practitioner", "n", nurse.identifier)
        let role = #","practitioner":{"reference":"Practitioner/n"}"#
        try await hospital.put("PractitionerRole", "r", role)
        let named = #"{"reference":"PractitionerRole/r"}"#
        let team = try await hospital.put(
            "CareTeam", "t", #","status":"active","participant":[{"member":\#(named)}]"#)
        try await hospital.put(
            "Encounter", "v",
            #","status":"in-progress","class":{"code":"IMP"},"subject":"#
                + #"{"reference":"Patient/41"},"participant":[{"individual":\#(named)}]"#)
        let patient = try await hospital.records.read(type: "Patient", id: "41", for: .rule).sidecar
            .patient
        let subject = try #require(patient)
        let index = hospital.records.index
        let dayMs = Int64(24 * 3_600_000)
        for (more, isMeant) in [
            (#","active":true"#, true), (#","period":{"end":"2020-12-31"}"#, false),
            (#","period":{"end":"2099-12-31"}"#, true), (#","active":false"#, false),
        ] {
            try await hospital.put("PractitionerRole", "r", role + more)
            let nextDayMs = Int64(TestNode.clock()) + dayMs
            #expect(
                try index.isMember(nurse.person, ofTeam: team, atMs: nextDayMs) == isMeant,
                "\(more)")
            let treatment = try index.treatment(
                of: subject, by: nurse.person, atMs: nextDayMs, afterMs: 0)
            #expect((treatment != nil) == isMeant, "\(more)")
        }
        // There are letters to write.
        let soonMs = Int64(TestNode.clock()) + dayMs
        let treatment = try index.treatment(
            of: subject, by: nurse.person, atMs: soonMs, afterMs: 30 * dayMs)
        #expect(treatment != nil)
        try await test.stop()
    }

    /// A record can name a role that the network defines.
    @Test func rolesOfTheNetworkAreHeldByName() {
        var random = SystemRandomNumberGenerator()
        let midwife = AccessCaller(
            person: Identifier(using: &random), member: Identifier(using: &random),
            roles: [.nurse], attributes: ["unit=icu", "role=midwife"])
        #expect(midwife.roleNames == ["nurse", "midwife"])
    }
}
