import AccessAudit
import AccessPolicy
import Contracts
import FHIR
@testable import FeatureKit
import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
import Testing
import Vault
import struct LedgerCore.Digest

/// How sensitive records are, and who treats whom: what follows from it at one member.
@Suite("Labels and treatments", .features, .timeLimit(.minutes(5)))
struct LabelTests {
    /// A result of an HIV test.
    private static let hiv =
        #","code":{"coding":[{"system":"http://loinc.org","code":"7917-8"}]}"#
    /// Of HL7's ActCode: it is not sensitive after all.
    private static let declassified =
        #","meta":{"security":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","#
        + #""code":"DECLASSIFYLABEL"}]}"#

    private static func about(_ patient: String) -> String {
        #","status":"final","subject":{"reference":"Patient/\#(patient)"}"#
    }

    @Test func derivedRecordsInheritAndKeysFollowTheLabel() async throws {
        try await ErasureStage.with { stage in
            let (patient, observations) = try await stage.patient()
            let about = Self.about(patient)
            func label(_ type: String, _ id: String) async throws -> [String] {
                try await stage.records.read(type: type, id: id, for: .rule).sidecar.sensitivity
                    .codes
            }
            #expect(try await label("Observation", observations[0]) == [])

            // The report comes before what it reports, in one transaction. Whom it is about, that
            // alone says.
            let result =
                #","status":"final","code":{"text":"x"},"result":[{"reference":"Observation/o"}]"#
            let entries = [
                ("DiagnosticReport/r", result), ("Observation/o", about + Self.hiv),
            ].map { reference, more in
                let parts = reference.split(separator: "/")
                return #"{"resource":{"resourceType":"\#(parts[0])","id":"\#(parts[1])"\#(more)},"#
                    + #""request":{"method":"PUT","url":"\#(reference)"}}"#
            }
            let bundle =
                #"{"resourceType":"Bundle","type":"transaction","entry":["#
                + entries.joined(separator: ",") + "]}"
            _ = try await BundleProcessor(stage.records, stage.node.request()).process(
                Array(bundle.utf8))
            #expect(try await label("Observation", "o") == ["hiv"])
            #expect(try await label("DiagnosticReport", "r") == ["hiv"])
            let reference = #","code":{"text":"x"},"derivedFrom":[{"reference":"Observation/o"}]"#
            let later = try await stage.create("Observation", about + reference)
            #expect(try await label("Observation", later) == ["hiv"])

            // Who sees such data by consent alone does not know of them, and of the rest.
            try await stage.demand { $0.restricted = Choice([Sensitivity.hiv]).bits }
            let nurse = Viewer(stage.node.node, [.nurse])
            #expect(try await nurse.search("Observation").total == 2)
            #expect(try await nurse.refusal("DiagnosticReport/r")?.code == .notFound)

            let keystore = stage.node.node.vault.keystore
            let first = try await stage.records.read(type: "Observation", id: "o", for: .rule).row
                .locator
            func keyClass() throws -> UInt32? {
                try keystore.slot(first)?.compartment.sensitivityClass
            }
            #expect(try keyClass() == Choice([Sensitivity.hiv]).bits)
            func update(_ code: String) async throws {
                let body =
                    #"{"resourceType":"Observation","id":"o"\#(Self.declassified)"# + about + code
                    + "}"
                _ = try await stage.records.update(
                    type: "Observation", id: "o", body: Array(body.utf8), stage.node.request())
            }
            // An author's mark lowers nothing; an officer speaks of all versions.
            try await update(Self.hiv)
            #expect(try await nurse.refusal("Observation/o")?.code == .notFound)
            #expect(try await nurse.refusal("Observation/o", version: "1")?.code == .notFound)
            #expect(try keyClass() == Choice([Sensitivity.hiv]).bits)
            _ = try await stage.node.node.access.relabel(
                type: "Observation", id: "o", as: .none, by: stage.node.caller)
            #expect(try keyClass() == 0)
            #expect(try await nurse.refusal("Observation/o", version: "1") == nil)
            // The mark comes along with the next version, and does not cover what is new there.
            let depression = #",{"system":"http://loinc.org","code":"44249-1"}]}"#
            for _ in 1...2 {
                try await update(Self.hiv.replacing("]}", with: depression))
                #expect(try await label("Observation", "o") == ["psy"])
            }
        }
    }

    /// Whoever writes a report, or changes it: an application that may only write, somebody from
    /// whom the result is hidden, and those who come after the result was erased.
    @Test func aReportStaysAsSensitiveAsItsResult() async throws {
        try await ErasureStage.with { stage in
            let person = stage.node.caller.person
            let patient = try await stage.create("Patient")
            let result = try await stage.create("Observation", Self.about(patient) + Self.hiv)
            let report =
                Self.about(patient) + #","code":{"text":"x"},"result":[{"reference":"#
                + #""Observation/\#(result)"}]}"#
            let scope = TokenScope(
                client: "laboratory",
                grants: [
                    .init(context: "system", type: "DiagnosticReport", interactions: .writing)
                ], patient: nil)
            let application = Viewer(stage.node.node, [.nurse], person: person, scope: scope)
            let made = try await stage.records.create(
                type: "DiagnosticReport",
                body: Array((#"{"resourceType":"DiagnosticReport""# + report).utf8),
                application.writing())
            let id = try #require(made.row).fhirID
            func label() async throws -> [String] {
                try await stage.records.read(type: "DiagnosticReport", id: id, for: .rule).sidecar
                    .sensitivity
                    .codes
            }
            #expect(try await label() == ["hiv"])

            let nurse = Viewer(stage.node.node, [.nurse], person: person)
            var rule = AccessRule(.objection, source: .zero, .init(.people([person])))
            rule.records = [
                try await stage.records.read(type: "Observation", id: result, for: .rule).row.record
            ]
            try stage.node.node.access.rules.put(
                [rule], from: .zero, about: try await stage.subject(patient))
            let body = Array(
                (#"{"resourceType":"DiagnosticReport","id":"\#(id)""# + report).utf8)
            func change() async throws {
                _ = try await stage.records.update(
                    type: "DiagnosticReport", id: id, body: body, nurse.writing())
            }
            try await change()
            #expect(try await label() == ["hiv"])

            _ = try await stage.erase(.record("Observation/\(result)"))
            try await change()
            _ = try await stage.node.node.access.relabel(after: nil, by: stage.node.caller)
            #expect(try await label() == ["hiv"])
        }
    }

    /// By an identifier, or through the records that they reference. A late result also passes its
    /// label to its report.
    @Test func recordsAreLinkedToTheirPatientIndirectly() async throws {
        try await ErasureStage.with { stage in
            let identifier = #""identifier":[{"system":"urn:mrn","value":"G-1"}]"#
            let patient = try await stage.create("Patient", "," + identifier)
            let nurse = Viewer(stage.node.node, [.nurse])
            try await stage.forbid(nurse, patient)
            let finding = #","status":"final","code":{"text":"x"}"#
            let named = try await stage.create(
                "Observation",
                finding + #","subject":{"identifier":{"system":"urn:mrn","value":"G-1"}}"#)
            // A second target keeps the Provenance from being erased with the first.
            let ward = try await stage.create("Location", #","name":"Ward""#)
            let making =
                #","recorded":"2021-06-11T08:00:00Z","agent":[{"who":{"display":"x"}}],"#
                + #""target":[{"reference":"Observation/\#(named)"},"#
                + #"{"reference":"Location/\#(ward)"}]"#
            let origin = try await stage.create("Provenance", making)
            let contained = try await stage.create(
                "Observation",
                finding + ##","subject":{"reference":"#p"},"contained":[{"id":"p","##
                    + #""resourceType":"Patient",\#(identifier)}]"#)
            for reference in [
                "Observation/\(named)", "Provenance/\(origin)", "Observation/\(contained)",
            ] { #expect(try await nurse.refusal(reference)?.code == .notFound) }
            // Also when what it names is gone.
            _ = try await stage.erase(.record("Observation/\(named)"))
            let again = #"{"resourceType":"Provenance","id":"\#(origin)"\#(making)}"#
            _ = try await stage.records.update(
                type: "Provenance", id: origin, body: Array(again.utf8), stage.node.request())
            #expect(try await nurse.refusal("Provenance/\(origin)")?.code == .notFound)

            // A client may choose an id that looks like one of the server's.
            let id = String(repeating: "1a7e", count: 8)
            let report = try await stage.create(
                "DiagnosticReport",
                Self.about(patient) + #","code":{"text":"x"},"result":[{"reference":"#
                    + #""Observation/\#(id)"}]"#)
            let late =
                #"{"resourceType":"Observation","id":"\#(id)"\#(Self.about(patient))\#(Self.hiv)}"#
            _ = try await stage.records.update(
                type: "Observation", id: id, body: Array(late.utf8), stage.node.request())
            try await TwoNodes.eventually("the report follows its result") {
                let found = try stage.records.index.found(
                    type: "DiagnosticReport", fhirID: report)
                return found?.data.sensitivity.codes == ["hiv"]
            }
            try await Self.whatIsStampedTogetherInheritsToo(stage, patient)
        }
    }

    /// A report and its result, in one intent of their author's.
    private static func whatIsStampedTogetherInheritsToo(
        _ stage: ErasureStage, _ patient: String
    ) async throws {
        var random = SystemRandomNumberGenerator()
        let report = Identifier(using: &random)
        let result = Identifier(using: &random)
        let texts = [
            #"{"resourceType":"DiagnosticReport"\#(about(patient)),"code":{"text":"x"},"#
                + #""result":[{"reference":"Observation/\#(result)"}]}"#,
            #"{"resourceType":"Observation"\#(about(patient))\#(hiv)}"#,
        ]
        let contents = texts.map {
            SubmittedContent(
                content: Array($0.utf8), secret: Digest.sha256([1]), isSealed: false,
                mediaType: "application/fhir+json")
        }
        let writes = zip([report, result], contents).map { record, content in
            RecordsCommand.Write(
                record: record, previous: 0,
                commitment: Commitment(content: content.content, secret: content.secret))
        }
        let intent = stage.authoring.intent("records", RecordsCommand.bytes(writes)).bytes
        let stamp = try EStamp(
            intent: Intent.id(of: intent), purpose: .author,
            signingWith: stage.authoring.wallet.defaultKey.signingKey)
        let item = SubmittedItem(
            intentBytes: intent, stamps: [stamp], contents: contents, idempotencyKey: nil)
        #expect(await stage.authoring.submit([item]) == [nil])
        let found = try stage.records.index.found(record: report)
        #expect(found?.data.sensitivity.codes == ["hiv"])
    }

    @Test func unclassifiableRecordsGetTheMembersDefaultLabel() async throws {
        try await ErasureStage.with { stage in
            let patient = try await stage.create("Patient")
            let earlier = try await stage.create(
                "Observation", Self.about(patient) + #","code":{"text":"x"}"#)
            try await stage.demand { $0.unknown = Choice([Sensitivity.opioidud]).bits }
            let rate = #","code":{"coding":[{"system":"http://loinc.org","code":"8867-4"}]}"#
            for (code, classes) in [(#","code":{"text":"x"}"#, ["opioidud"]), (rate, [])] {
                let id = try await stage.create("Observation", Self.about(patient) + code)
                let stored = try await stage.records.read(type: "Observation", id: id, for: .rule)
                #expect(stored.sidecar.sensitivity.codes == classes)
            }
            // What was written before has the label once somebody asks for it.
            for references in [["Observation/\(earlier)"], []] {
                var changed: [Relabelled] = []
                var last: Identifier?
                repeat {
                    let part = try await stage.node.node.access.relabel(
                        after: last, by: stage.node.caller)
                    changed += part.changed
                    last = part.last
                } while last != nil
                #expect(changed.map(\.reference) == references)
                #expect(changed.allSatisfy { $0.from.isEmpty && $0.to.codes == ["opioidud"] })
            }
        }
    }

    /// A member can require sender-constrained tokens, or the author's own key.
    @Test func memberSetsTheMinimumAuthenticationTierForWrites() async throws {
        try await ErasureStage.with { stage in
            let person = stage.node.caller
            func writes(_ tier: Tier) async throws -> Bool {
                let caller = Caller(
                    person: person.person, member: person.member, roles: Set(person.roles),
                    tier: tier, key: nil, evidence: .zero)
                do {
                    let made = try await stage.records.create(
                        type: "Basic",
                        body: Array(#"{"resourceType":"Basic","code":{"text":"x"}}"#.utf8),
                        WriteRequest(caller: caller, reader: nil))
                    _ = try await stage.records.delete(
                        type: "Basic", id: try #require(made.row).fhirID,
                        WriteRequest(caller: caller, reader: nil))
                    return true
                } catch let error as NodeError where error.code == .forbidden {
                    return false
                }
            }
            for least in Tier.allCases {
                try await stage.demand { $0.writeTier = UInt32(least.rawValue) }
                for tier in Tier.allCases {
                    #expect(try await writes(tier) == (tier >= least), "\(tier) at \(least)")
                }
            }
        }
    }

    /// Staff see whom they treat: from the visit's beginning until 30 days after its end, unless
    /// the patient objects.
    @Test func aVisitOpensRecordsForWhomItNames() async throws {
        try await ErasureStage.with { stage in
            try await stage.demand { $0.needsRelationship = true }
            let named = Viewer(stage.node.node, [.practitioner])
            let nurse = Viewer(stage.node.node, [.nurse])
            let doctor = try await stage.create(
                "Practitioner",
                #","identifier":[{"system":"urn:cairn:person","value":"\#(named.caller.person)"}]"#)
            let role = try await stage.create(
                "PractitionerRole", #","practitioner":{"reference":"Practitioner/\#(doctor)"}"#)
            func day(_ days: Int64) -> String {
                Instant.format(Int64(TestNode.clock()) + days * 24 * 3_600_000)
            }
            func visit(
                _ status: String, _ period: String, _ more: String = ""
            ) async throws -> String {
                let patient = try await stage.create("Patient")
                _ = try await stage.create(
                    "Encounter",
                    #","status":"\#(status)","class":{"code":"IMP"},"subject":"#
                        + #"{"reference":"Patient/\#(patient)"},"period":{\#(period)}\#(more)"#)
                return "Patient/\(patient)"
            }
            let stay = try await visit("in-progress", #""start":"\#(day(-90))""#)
            let recent = try await visit("finished", #""end":"\#(day(-29))""#)
            let past = try await visit("finished", #""end":"\#(day(-31))""#)
            let next = try await visit("planned", #""start":"\#(day(1))""#)
            let called = try await visit("cancelled", #""start":"\#(day(-1))""#)
            let hers = try await visit(
                "finished", #""end":"\#(day(-2))""#,
                #","participant":[{"individual":{"reference":"PractitionerRole/\#(role)"}}]"#)
            #expect(try await nurse.search("Patient").found == [stay, recent])
            #expect(try await named.search("Patient").found == [stay, recent, hers])
            for reference in [past, next, called, hers] {
                #expect(try await nurse.refusal(reference)?.code == .notFound)
            }
            #expect(try await named.refusal(hers) == nil)
            let note = try #require(named.notes.all.last?.first)
            #expect(note.step == .relationship && note.source != nil)
            // Sensitive data, too: the member restricts none.
            let result = try await stage.create(
                "Observation", Self.about(String(hers.dropFirst("Patient/".count))) + Self.hiv)
            #expect(try await named.refusal("Observation/\(result)") == nil)
            try await stage.forbid(nurse, String(stay.dropFirst("Patient/".count)))
            #expect(try await nurse.refusal(stay)?.code == .notFound)
            try await Self.rolesAndTeamsAreNamedToo(stage, doctor: named, role: role, nurse: nurse)
        }
    }

    /// Who is named by a role, or in a team of a team; and somebody elsewhere, who is nobody here.
    private static func rolesAndTeamsAreNamedToo(
        _ stage: ErasureStage, doctor: Viewer, role: String, nurse: Viewer
    ) async throws {
        let nurses = try await stage.create(
            "PractitionerRole",
            #","code":[{"coding":[{"system":"urn:cairn:role","code":"nurse"}]}]"#)
        let team = try await stage.create(
            "CareTeam", #","participant":[{"member":{"reference":"PractitionerRole/\#(role)"}}]"#)
        let outside = try await stage.create(
            "Organization",
            #","identifier":[{"system":"urn:cairn:member","value":"\#(nurse.caller.person)"}]"#)
        let others = try await stage.create(
            "PractitionerRole",
            #","code":[{"coding":[{"system":"urn:cairn:role","code":"nurse"}]}],"organization":"#
                + #"{"reference":"Organization/\#(outside)"}"#)
        let cases: [(type: String, more: String, sees: [Bool])] = [
            (
                "Encounter",
                #""subject":PATIENT,"status":"in-progress","class":{"code":"AMB"},"#
                    + #""participant":[{"individual":"#
                    + #"{"reference":"PractitionerRole/\#(nurses)"}}]"#,
                [false, true]
            ),
            (
                "EpisodeOfCare",
                #""patient":PATIENT,"status":"active","team":[{"reference":"CareTeam/\#(team)"}]"#,
                [true, false]
            ),
            (
                "ServiceRequest",
                #""subject":PATIENT,"status":"active","intent":"order","requester":"#
                    + #"{"display":"Dr. No"},"performer":"#
                    + #"[{"reference":"Organization/\#(outside)"},"#
                    + #"{"reference":"PractitionerRole/\#(others)"}]"#,
                [false, false]
            ),
        ]
        for (type, more, sees) in cases {
            let patient = "Patient/\(try await stage.create("Patient"))"
            let reference = #"{"reference":"\#(patient)"}"#
            _ = try await stage.create(
                type, "," + more.replacing("PATIENT", with: reference))
            for (viewer, isSeen) in zip([doctor, nurse], sees) {
                #expect(try await (viewer.refusal(patient) == nil) == isSeen, "\(type)")
            }
        }
    }
}
