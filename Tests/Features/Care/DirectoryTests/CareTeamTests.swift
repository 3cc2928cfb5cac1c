import AccessAudit
import AccessPolicy
import ClientKit
import Consent
import Contracts
import Directory
import FHIR
import FHIRSearch
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing

/// Care teams in consents, legal duties that override objections, and the directory.
@Suite("Care teams, duties and the directory", .features, .timeLimit(.minutes(5)))
struct CareTeamTests {
    /// The step that lets somebody read a record for the public's health; `nil` where none does.
    private static func step(
        _ data: AccessedData, _ person: Speaking
    ) throws -> AccessStep? {
        let access = person.party.node.access
        let request = AccessRequest(
            try person.caller, purpose: .pubhlth, workstation: "test")
        let decision = try access.decide(
            data, .read, for: request, access.caller(request.caller), at: access.environment())
        return decision.isPermitted ? decision.step : nil
    }

    private static func page(
        _ type: String, _ query: String, at hospital: SharingParty,
        address: String = "https://hospital.example/fhir"
    ) async throws -> CareDirectory.Page {
        try await hospital.node.access.careDirectory.search(
            try SearchQuery(type: type, parameters: try QueryString.pairs(query)), address: address)
    }

    /// What the directory has of a type.
    private static func found(
        _ type: String, _ query: String, at hospital: SharingParty
    ) async throws -> [String] {
        let page = try await page(type, query, at: hospital)
        for entry in page.entries {
            #expect(ResourceValidator().validate(bytes: entry.json, expectedType: type) == [])
        }
        #expect(page.total == page.entries.count)
        return page.entries.map(\.id)
    }

    @Test func careTeamFollowsItsRecordAndLegalDutyOverridesObjection() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        try await hospital.openAllCharts()
        let ada = try await Speaking(.patient, at: hospital)
        let officer = try await Speaking(.privacyOfficer, at: hospital)
        let inTeam = try await Speaking(.nurse, at: hospital)
        let other = try await Speaking(.nurse, at: hospital)
        let patient = try await hospital.put("Patient", "41", ada.identifier)
        try await hospital.put(
            "Practitioner", "n", inTeam.identifier + #","name":[{"family":"Šimić"}]"#)
        try await hospital.put(
            "PractitionerRole", "r", #","practitioner":{"reference":"Practitioner/n"}"#)
        let named =
            #","name":"Stroke","participant":[{"member":{"reference":"PractitionerRole/r"}}]"#
        let team = try await hospital.put("CareTeam", "t", named)
        try await hospital.put("CareTeam", "p", #","subject":{"reference":"Patient/41"}"#)

        let subject = try await hospital.records.read(type: "Patient", id: "41", for: .rule).sidecar
            .patient
        let data = AccessedData(record: patient, type: "Patient", subject: subject, dataMs: 0)
        let consents = hospital.node.access.consents
        let holder = try await Self.meant("PractitionerRole/r", at: hospital, by: .nurse)
        #expect(holder == "\(inTeam.person)")
        var draft = ConsentDraft()
        draft.forbids = true
        draft.provision.team = team.bytes.field
        let refusal = try await consents.prepare(draft, of: "41", by: ada.person)
        _ = try await ada.give(.open(refusal.command))
        try await TwoNodes.eventually("the team is kept out") {
            try Self.step(data, inTeam) == nil
        }
        #expect(try Self.step(data, other) == .ownCare)

        draft.forbids = false
        draft.provision = WireTermsProvision()
        draft.provision.person = inTeam.person.bytes.field
        draft.provision.purposes = [PurposeOfUse.pubhlth.rawValue]
        let demand = try consents.prepareDuty(
            draft, statute: "ifsg-7", of: "41", by: officer.person)
        await #expect(throws: SharingParty.Refused.self) {
            try await inTeam.give(.open(demand.command))
        }
        let duty = try await officer.give(.open(demand.command))
        try await TwoNodes.eventually("the law is followed") {
            try Self.step(data, inTeam) == .duty
        }
        #expect(try consents.duties().map(\.reference) == ["Patient/41"])
        _ = try await officer.give(.end(duty, reason: "met"))
        try await TwoNodes.eventually("the patient is heard again") {
            try Self.step(data, inTeam) == nil
        }
        #expect(try consents.duties().isEmpty)

        #expect(try await Self.found("CareTeam", "status=active", at: hospital) == ["\(team)"])
        try await hospital.put("CareTeam", "t", named + #","status":"inactive""#)
        try await TwoNodes.eventually("the team is none any more") {
            try Self.step(data, inTeam) == .ownCare
        }
        #expect(try await Self.found("CareTeam", "status=active", at: hospital) == [])
        try await Self.asksAsMCSDDoes(hospital, inTeam.person, other.person, ada.person)
        let timeMs = try await Self.copiesMissNothing(hospital, inTeam, other.person, team)
        try await test.stop()
        try await Self.restartsAreNoNews(folder, since: timeMs)
    }

    /// Whom a reference means in a consent.
    private static func meant(
        _ reference: String, at hospital: SharingParty, by role: Role
    ) async throws -> String? {
        try await Viewer(hospital.node, [role]).request { reader in
            try hospital.node.access.consents.actor(reference, for: reader)?.value
        }
    }

    /// A patient's care team is part of their records, so naming it must not reveal it.
    @Test func consentCanNameOnlyACareTeamItsAuthorMayRead() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        try await hospital.openAllCharts()
        try await hospital.put("Patient", "41", #","active":true"#)
        let ward = try await hospital.put("CareTeam", "t", #","name":"Stroke""#)
        let own = try await hospital.put("CareTeam", "p", #","subject":{"reference":"Patient/41"}"#)
        #expect(try await Self.meant("CareTeam/t", at: hospital, by: .patient) == "\(ward)")
        #expect(try await Self.meant("CareTeam/p", at: hospital, by: .patient) == nil)
        #expect(try await Self.meant("CareTeam/p", at: hospital, by: .nurse) == "\(own)")
        try await test.stop()
    }

    /// All of it is in memory together: what is no list of people, and no name, takes no room.
    @Test func theDirectoryIsSmallHoweverLargeTheRecordsAre() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let team = try await hospital.put("CareTeam", "t", #","name":"Stroke""#)
        let long = String(repeating: "a", count: 100_000)
        let large = try await hospital.put("CareTeam", "l", #","name":"\#(long)""#)
        let teams = try await Self.page("CareTeam", "", at: hospital).entries
        #expect(Set(teams.map(\.id)) == ["\(team)", "\(large)"])
        #expect(teams.allSatisfy { $0.json.count < 4_096 })
        let nurse = try await Speaking(.nurse, at: hospital)
        try await hospital.put(
            "Practitioner", "n", nurse.identifier + #","name":[{"family":"\#(long)"}]"#)
        let page = try await Self.page("Practitioner", "_id=\(nurse.person)", at: hospital)
        #expect(page.entries.count == 1 && page.entries.allSatisfy { $0.json.count < 4_096 })
        try await test.stop()
    }

    /// Whoever keeps a copy of the directory asks for what changed, and hears of who left; gives
    /// the time of the last answer.
    private static func copiesMissNothing(
        _ hospital: SharingParty, _ renamed: Speaking, _ leaving: Identifier, _ team: Identifier
    ) async throws -> UInt64 {
        /// What changed since everybody was asked for.
        func changed(_ type: String, _ all: CareDirectory.Page) async throws -> [String] {
            try await found(
                type, "_lastUpdated=ge\(Instant.format(Int64(all.timeMs)))", at: hospital)
        }
        // Who logs in with a work account has no key, and is there like the others.
        var random = SystemRandomNumberGenerator()
        let keyless = Identifier(using: &random)
        let enrolment = PeopleCommand.enrol(
            person: keyless, member: hospital.member, keys: [], roles: ["nurse"])
        _ = try await hospital.stamp("people", enrolment.bytes)
        #expect(
            try await found("PractitionerRole", "active=true&_id=\(keyless)", at: hospital)
                == ["\(keyless)"])
        let first = try await page("Practitioner", "", at: hospital)
        #expect(try await changed("Practitioner", first) == [])
        try await hospital.put(
            "Practitioner", "n", renamed.identifier + #","name":[{"family":"Horvat"}]"#)
        #expect(try await changed("Practitioner", first) == ["\(renamed.person)"])

        let second = try await page("PractitionerRole", "", at: hospital)
        _ = try await hospital.stamp(
            "people", PeopleCommand.revokeRole(person: leaving, role: "nurse").bytes)
        #expect(try await changed("PractitionerRole", second) == ["\(leaving)"])
        #expect(try await found("Practitioner", "active=false", at: hospital) == ["\(leaving)"])
        _ = try await hospital.records.delete(
            type: "CareTeam", id: "t", WriteRequest(caller: hospital.caller, reader: nil))
        #expect(try await changed("CareTeam", second) == ["\(team)"])

        let oldest = try await found("Practitioner", "_sort=_lastUpdated", at: hospital)
        #expect(oldest.suffix(2) == ["\(renamed.person)", "\(leaving)"])
        let newest = try await page("Practitioner", "_sort=-_lastUpdated&_count=1", at: hospital)
        let cursor = try #require(newest.nextCursor)
        let rest = try await page(
            "Practitioner", "_sort=-_lastUpdated&_cursor=\(cursor)", at: hospital)
        #expect((newest.entries + rest.entries).map(\.id) == Array(oldest.reversed()))
        return rest.timeMs
    }

    /// Nor is another address, by which somebody else reaches the node.
    private static func restartsAreNoNews(_ folder: TestFolder, since timeMs: UInt64) async throws {
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        for type in CareDirectory.types {
            let all = try await page(type, "", at: hospital, address: "http://127.0.0.1/fhir")
            #expect(!all.entries.isEmpty && all.timeMs == timeMs, "\(type)")
        }
        try await test.stop()
    }

    /// Members tell each other what their people and teams are called, and take it back.
    @Test func otherMembersStaffNamesAreShownOnlyWhilePublished() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let officer = try await Speaking(.privacyOfficer, at: hospital)
        clinic.node.access.listings.say(address: "https://clinic.example:8443/fhir")
        /// Whom a member's people can choose from another one.
        func choices(at party: SharingParty) async throws -> [String] {
            try await party.node.access.careDirectory.choices(atMost: 10)
                .filter { $0.place != nil }.map { "\($0.name), \($0.value)" }
        }
        func wait(for expected: [String], at party: SharingParty) async throws {
            let end = ContinuousClock.now + .seconds(20)
            while try await choices(at: party) != expected {
                guard ContinuousClock.now < end else {
                    throw TwoNodes.Late(what: "\(expected), not \(try await choices(at: party))")
                }
                try await Task.sleep(for: .milliseconds(20))
            }
        }
        func value(_ kind: String, _ id: Identifier, _ party: SharingParty) -> String {
            "\(kind):\(id):\(party.member)"
        }
        for (party, name) in [(hospital, "Okafor"), (clinic, "Lindqvist")] {
            try await party.put(
                "Practitioner", "d",
                #","identifier":[{"system":"urn:cairn:person","value":"\#(party.caller.person)"}]"#
                    + #","name":[{"family":"\#(name)"}]"#)
        }
        let team = try await clinic.put(
            "CareTeam", "t",
            #","name":"Stroke","participant":[{"member":{"reference":"Practitioner/d"}}]"#)
        let okafor = "Okafor, " + value("person", hospital.caller.person, hospital)
        let lindqvist = "Lindqvist, " + value("person", clinic.caller.person, clinic)
        try await wait(for: [okafor], at: clinic)
        try await wait(for: [lindqvist, "Stroke, " + value("team", team, clinic)], at: hospital)
        #expect(
            try await Self.found("Practitioner", "family=lind", at: hospital)
                == ["\(clinic.caller.person)"])
        try await Self.servicesHaveAddresses(hospital, clinic)

        var policy = WireAccessPolicy()
        policy.readers = "role"
        _ = try await officer.give(.policy(policy))
        try await wait(for: [], at: clinic)
        try await Self.hearsNodesInServiceAlone(hospital, clinic)
        try await Self.whoLeavesIsNotActive(hospital, clinic, team)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Other members' FHIR services have the address that these say, if it is one.
    private static func servicesHaveAddresses(
        _ hospital: SharingParty, _ clinic: SharingParty
    ) async throws {
        func address(of other: SharingParty, at party: SharingParty) async throws -> String? {
            let node = other.node.identity.node
            #expect(try await found("Endpoint", "_id=\(node)", at: party) == ["\(node)"])
            let all = try await page("Endpoint", "_id=\(node)", at: party)
            let entry = try #require(all.entries.first)
            return try JSONDocument(parsing: entry.json).root["address"]?.string
        }
        #expect(try await address(of: clinic, at: hospital) == "https://clinic.example:8443/fhir")
        let silent = hospital.node.identity.node
        #expect(try await address(of: hospital, at: clinic) == "urn:cairn:node:\(silent)")
        for text in [
            "", "https://fhir", "https:///fhir", "https://:8443/fhir", "http://clinic.example/fhir",
            "https://clinic.example", "https://clinic.example/fhir/", "https://a@b.example/fhir",
            "https://clinic.example/a/fhir", "https://clinic.example?/fhir",
            "https://clínic.example/fhir", "https://\(String(repeating: "a", count: 300))/fhir",
        ] {
            #expect(Listings.address(text) == nil, "\(text)")
        }
    }

    /// Nothing can be given any more to people and teams of a member that left.
    private static func whoLeavesIsNotActive(
        _ hospital: SharingParty, _ clinic: SharingParty, _ team: Identifier
    ) async throws {
        #expect(try await found("CareTeam", "status=active", at: hospital) == ["\(team)"])
        _ = try await clinic.stamp("members", Act.strike(clinic.member), version: 3)
        let state = hospital.node.engine.state
        let person = clinic.caller.person
        try await TwoNodes.eventually("the clinic has left") {
            try state.member(clinic.member)?.isStruck == true
        }
        #expect(
            try await found("PractitionerRole", "active=true&_id=\(person)", at: hospital) == [])
        #expect(try await found("CareTeam", "status=inactive", at: hospital) == ["\(team)"])
    }

    /// Another node of the clinic names somebody until it is retired, and a stranger never does.
    private static func hearsNodesInServiceAlone(
        _ hospital: SharingParty, _ clinic: SharingParty
    ) async throws {
        var random = SystemRandomNumberGenerator()
        let node = Identifier(using: &random)
        let keys = try NodeKeys.generate()
        let others = try NodeKeys.generate()
        var add = WireMembersCommand()
        add.addNode.node.id = node.bytes.field
        add.addNode.node.member = clinic.member.bytes.field
        add.addNode.node.stampKey = try SigningKey.ed25519(keys.stamp).publicKey().wire
        add.addNode.node.transportKey = try SigningKey.p256(keys.transport).publicKey().wire
        add.addNode.node.sealingKey = [UInt8](repeating: 9, count: 1_216).field
        _ = try await clinic.stamp("members", Wire.encode(add))
        let listings = hospital.node.access.listings
        let engine = hospital.node.engine
        try await TwoNodes.eventually("the hospital knows the node") {
            try engine.state.node(node) != nil
                && engine.head.tip.height >= clinic.node.engine.head.tip.height
        }
        let person = clinic.caller.person
        /// What somebody is called once a listing has come that calls them so.
        func name(after said: String, signedWith keys: NodeKeys) async throws -> String? {
            var listed = WireListedPerson()
            listed.person = person.bytes.field
            listed.name = said
            var listing = WireMemberListing()
            listing.network = hospital.node.identity.genesis.digest.bytes.field
            listing.height = engine.head.tip.height
            listing.people = [listed]
            let bytes = Wire.encode(listing)
            var news = WireDirectoryNews()
            news.listing.listing = bytes.field
            news.listing.node = node.bytes.field
            news.listing.signature = try SigningKey.ed25519(keys.stamp).sign(
                Domain.memberListing.prefix + bytes
            ).field
            _ = try await listings.answer(Wire.encode(news))
            return try listings.name(of: person)
        }
        #expect(try await name(after: "Forged", signedWith: others) == "Lindqvist")
        #expect(try await name(after: "Berg", signedWith: keys) == "Berg")
        var retire = WireMembersCommand()
        retire.retireNode.node = node.bytes.field
        _ = try await clinic.stamp("members", Wire.encode(retire))
        try await TwoNodes.eventually("the clinic's own node is heard again") {
            try listings.name(of: person) == "Lindqvist"
        }
    }

    private static func asksAsMCSDDoes(
        _ hospital: SharingParty, _ named: Identifier, _ other: Identifier, _ patient: Identifier
    ) async throws {
        let nurses = ["\(named)", "\(other)"].sorted()
        let member = hospital.member
        let node = hospital.node.identity.node
        let cases: [(String, String, [String])] = [
            ("Practitioner", "name=simi&active=true", ["\(named)"]),
            ("Practitioner", "identifier=urn:cairn:person|\(patient)", []),
            ("PractitionerRole", "role=urn:cairn:role|nurse&organization=\(member)", nurses),
            ("PractitionerRole", "practitioner=Practitioner/\(other)", ["\(other)"]),
            (
                "PractitionerRole",
                "practitioner.name=simi&organization:Organization._id=\(member)",
                ["\(named)"]
            ),
            ("PractitionerRole", "organization.name:exact=Nowhere", []),
            ("Organization", "_id=\(member)", ["\(member)"]),
            ("Organization", "name:exact=Nowhere", []),
            ("Organization", "type=member&_id=\(member)", ["\(member)"]),
            ("Organization", "partof.name=x", []),
            ("Practitioner", "_has:PractitionerRole:practitioner:role=nurse", nurses),
            ("Endpoint", "organization._has:PractitionerRole:organization:role=nurse", ["\(node)"]),
            ("Endpoint", "organization._has:PractitionerRole:organization:role=none", []),
            ("Practitioner", "_id=\(other),\(named)&_sort=family", ["\(named)", "\(other)"]),
            ("Practitioner", "_id=\(other),\(named)&_sort=-family", ["\(named)", "\(other)"]),
            ("PractitionerRole", "role=nurse&_sort=active,-_id", nurses.reversed()),
            ("Organization", "endpoint.payload-type=any&_id=\(member)", ["\(member)"]),
            ("Endpoint", "organization=\(member)&status=active", ["\(node)"]),
            ("Endpoint", "payload-type=any&organization=\(member)", ["\(node)"]),
        ]
        for (type, query, expected) in cases {
            #expect(try await found(type, query, at: hospital) == expected, "\(type)?\(query)")
        }
        let page = try await page("PractitionerRole", "_count=1", at: hospital)
        let next = try #require(page.nextCursor)
        let rest = try await found("PractitionerRole", "", at: hospital).filter { $0 > next }
        let second = try await Self.page("PractitionerRole", "_cursor=\(next)", at: hospital)
        #expect(second.entries.map(\.id) == rest && !rest.isEmpty)
    }
}
