import AccessAudit
import AccessPolicy
import Contracts
import FHIR
import FHIRSearch
import FeatureKit
import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing
import struct LedgerCore.Digest

/// What a caller can learn about records that the access decision hides from them.
@Suite("Sight", .features, .timeLimit(.minutes(5)))
struct SightTests {
    private static func about(_ patient: String, _ more: String = "") -> String {
        #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
            + more
    }

    private static func document(_ patient: String, _ file: String) -> String {
        #","status":"current","subject":{"reference":"Patient/\#(patient)"},"#
            + #""content":[{"attachment":{"url":"Binary/\#(file)"}}]"#
    }

    /// Who is refused learns as little as who asks for what never was; others see it as before.
    @Test func hiddenRecordIsIndistinguishableFromAMissingOne() async throws {
        try await ErasureStage.with { stage in
            let (patient, observations) = try await stage.patient()
            let other = try await stage.patient()
            let nurse = Viewer(stage.node.node, [.nurse])
            let colleague = Viewer(stage.node.node, [.nurse])
            try await stage.forbid(nurse, patient)
            let absent = String(repeating: "0", count: 32)
            for version in [nil, "1", "9"] {
                let hidden = try await nurse.refusal(
                    "Observation/\(observations[0])", version: version)
                let missing = try await nurse.refusal("Observation/\(absent)", version: version)
                #expect(hidden?.code == .notFound && hidden?.message == missing?.message)
                #expect(hidden?.hint == missing?.hint)
            }
            let trails = nurse.notes.all
            #expect(trails.count == 6 && trails.allSatisfy { $0.map(\.kind) == [.refusal] })
            #expect(trails[0][0].subject == (try await stage.subject(patient)))
            #expect(trails[0][0].step == .objection && trails[1][0].subject == nil)

            let seen = other.observations.map { "Observation/\($0)" }
            let all = try await nurse.search("Observation")
            #expect(all.found == seen && all.total == 2)
            #expect(try await nurse.search("Observation", "patient=\(patient)").total == 0)
            #expect(nurse.notes.all.last?.map(\.kind) == [.listing])
            #expect(try await colleague.search("Observation", "_count=1").total == 4)
            #expect(colleague.notes.all.last?.map(\.kind) == [.opening])
            // The total tells of both, whoever is on the page.
            let both = "patient=\(patient),\(other.patient)&_count=1"
            #expect(try await colleague.search("Observation", both).total == 4)
            #expect(Set((colleague.notes.all.last ?? []).map(\.subject)).count == 2)
            _ = try await colleague.search("Patient", "_count=1")
            #expect(colleague.notes.all.last?.map(\.kind) == [.listing])
            #expect(try await colleague.refusal("Observation/\(observations[0])") == nil)
            let note = try #require(colleague.notes.all.last?.first)
            #expect(note.kind == .opening && note.step == .ownCare && note.records.count == 1)

            // Who names records by their office comes to know that they are there.
            let officer = Viewer(stage.node.node, [.privacyOfficer])
            _ = try await officer.request { try $0.lookup.named("Patient/\(patient)") }
            #expect(officer.notes.all.map { $0.map(\.kind) } == [[.listing]])

            // Filed with somebody else by mistake, and corrected: the first version stays hidden.
            let about = Self.about(other.patient)
            let moved = #"{"resourceType":"Observation","id":"\#(observations[1])"\#(about)}"#
            _ = try await stage.records.update(
                type: "Observation", id: observations[1], body: Array(moved.utf8),
                stage.node.request())
            #expect(try await nurse.refusal("Observation/\(observations[1])") == nil)
            let first = try await nurse.refusal("Observation/\(observations[1])", version: "1")
            #expect(first?.code == .notFound)
            for count in [1, 9] {
                let history = try await nurse.request {
                    try await $0.history(
                        type: "Observation", id: observations[1], count: count, before: nil)
                }
                #expect(history.versions.map(\.row.version) == [2])
                #expect(history.total == 1 && history.nextCursor == nil)
            }
            let earlier = try await nurse.request {
                try await $0.history(type: "Observation", id: observations[1], count: 1, before: 2)
            }
            #expect(earlier.versions.isEmpty && earlier.total == 1)
        }
    }

    @Test func hiddenVersionsNeitherShortenNorAddPagesOfATypesHistory() async throws {
        try await ErasureStage.with { stage in
            let hidden = try await stage.patient().patient
            let other = try await stage.patient().patient
            let nurse = Viewer(stage.node.node, [.nurse])
            try await stage.forbid(nurse, hidden)
            // Each is filed with the wrong patient several times, and then corrected.
            for id in ["a", "b"] {
                for (number, patient) in ([String](repeating: hidden, count: 10) + [other])
                    .enumerated()
                {
                    let about = Self.about(patient, #","valueInteger":\#(number)"#)
                    let body = #"{"resourceType":"Observation","id":"\#(id)"\#(about)}"#
                    _ = try await stage.records.update(
                        type: "Observation", id: id, body: Array(body.utf8), stage.node.request())
                }
            }
            for (count, wanted) in [(1, [1, 1, 1, 1, 1]), (3, [3, 2]), (5, [5])] {
                var sizes: [Int] = []
                var cursor: String? = ""
                while let next = cursor {
                    let query = try HistoryQuery([("_count", "\(count)"), ("_cursor", next)])
                    let page = try await nurse.request {
                        try await $0.history(type: "Observation", query)
                    }
                    sizes.append(page.versions.count)
                    cursor = page.nextCursor
                }
                #expect(sizes == wanted)
            }
        }
    }

    /// Large records come on several pages, and a bundle gives no more than one answer holds.
    @Test func responsesStayWithinTheSizeLimit() async throws {
        try await ErasureStage.with { stage in
            let patient = try await stage.create("Patient")
            let data = String(repeating: "A", count: 12 << 20)
            let more =
                #","status":"current","subject":{"reference":"Patient/\#(patient)"},"#
                + #""content":[{"attachment":{"data":"\#(data)"}}]"#
            var ids = [String]()
            for _ in 0..<3 { ids.append(try await stage.create("DocumentReference", more)) }
            let nurse = Viewer(stage.node.node, [.nurse])
            func page(_ more: String) async throws -> SearchPage {
                let query = try SearchQuery(
                    type: "DocumentReference",
                    parameters: try QueryString.pairs("patient=\(patient)" + more))
                return try await nurse.request { try await $0.search(query) }
            }
            let first = try await page("")
            #expect(first.versions.map(\.row.fhirID) == Array(ids[..<2]) && first.total == 3)
            let cursor = try #require(first.nextCursor)
            let second = try await page("&_cursor=\(cursor)")
            #expect(second.versions.map(\.row.fhirID) == [ids[2]] && second.nextCursor == nil)

            let entries = ids.map {
                #"{"request":{"method":"GET","url":"DocumentReference/\#($0)"}}"#
            }.joined(separator: ",")
            let batch = #"{"resourceType":"Bundle","type":"batch","entry":[\#(entries)]}"#
            let answers = try await BundleProcessor(stage.records, try nurse.writing()).process(
                Array(batch.utf8))
            let refusals = answers.entries.compactMap { entry in
                if case .failed(let error) = entry { error.code } else { nil as NodeError.Code? }
            }
            #expect(refusals == [.tooLarge])
        }
    }

    /// A rule that denies one year also hides earlier versions dated in that year.
    @Test func dateRulesUseEachVersionsOwnClinicalDate() async throws {
        try await ErasureStage.with { stage in
            let patient = try await stage.create("Patient")
            func body(_ year: String) -> String {
                Self.about(patient, #","effectiveDateTime":"\#(year)-05-01""#)
            }
            let id = try await stage.create("Observation", body("2019"))
            let later = #"{"resourceType":"Observation","id":"\#(id)"\#(body("2021"))}"#
            _ = try await stage.records.update(
                type: "Observation", id: id, body: Array(later.utf8), stage.node.request())
            let nurse = Viewer(stage.node.node, [.nurse])
            let source = Digest.sha256([1])
            var rule = AccessRule(
                .objection, source: source, .init(.people([nurse.caller.person])))
            rule.provision.dataUntilMs = try #require(FHIRTime.range("2019")).highMs
            try stage.node.node.access.rules.put(
                [rule], from: source, about: try await stage.subject(patient))
            #expect(try await nurse.refusal("Observation/\(id)") == nil)
            #expect(try await nurse.refusal("Observation/\(id)", version: "2") == nil)
            let first = try await nurse.refusal("Observation/\(id)", version: "1")
            #expect(first?.code == .notFound)
            // What may be read is not always to be taken along.
            rule.provision.operations = Choice([.export])
            try stage.node.node.access.rules.put(
                [rule], from: source, about: try await stage.subject(patient))
            #expect(try await nurse.refusal("Observation/\(id)", version: "1") == nil)
            let record = try #require(Identifier(hex: id))
            let taken = await #expect(throws: NodeError.self) {
                try await nurse.request {
                    try await $0.lookup.requireProvable(record, isOpened: true, version: 1)
                }
            }
            #expect(taken?.code == .notFound)
        }
    }

    @Test func writesRevealLittleAboutHiddenRecords() async throws {
        try await ErasureStage.with { stage in
            let (patient, observations) = try await stage.patient()
            let nurse = Viewer(stage.node.node, [.nurse], person: stage.node.caller.person)
            try await stage.forbid(nurse, patient)
            let records = stage.records
            let request = try nurse.writing()
            let hidden = observations[0]
            let body = Array(
                #"{"resourceType":"Observation","id":"\#(hidden)"\#(Self.about("1"))}"#.utf8)
            let taken = await #expect(throws: NodeError.self) {
                try await records.update(type: "Observation", id: hidden, body: body, request)
            }
            #expect(taken?.code == .forbidden)
            let matched = await #expect(throws: NodeError.self) {
                try await records.update(
                    type: "Observation", id: hidden, body: body, ifMatch: "W/\"2\"", request)
            }
            #expect(matched?.code == .preconditionFailed)
            let deleted = try await records.delete(type: "Observation", id: hidden, request)
            #expect(deleted.effect == .unchanged && deleted.row == nil)
            #expect(
                try await records.read(type: "Observation", id: hidden, for: .rule).row.version == 2
            )
            // Nor do shares name them.
            #expect(try await !nurse.request { try $0.lookup.knows("Observation/\(hidden)") })

            // A second Q-1 is not made, and this one is not shown.
            let quetzal =
                #","name":[{"family":"Quetzal"}],"identifier":[{"system":"urn:mrn","value":"Q-1"}]"#
            try await stage.forbid(nurse, try await stage.create("Patient", quetzal))
            func second(_ criteria: String) async throws -> WriteOutcome.Effect {
                try await records.create(
                    type: "Patient", body: Array(#"{"resourceType":"Patient"\#(quetzal)}"#.utf8),
                    ifNoneExist: criteria, request
                ).effect
            }
            let named = await #expect(throws: NodeError.self) {
                try await second("identifier=urn:mrn%7CQ-1")
            }
            #expect(named?.code == .conflict)
            let about = Self.about("1").replacing("Patient/1", with: "Patient?identifier=Q-1")
            let referring = Array(#"{"resourceType":"Observation"\#(about)}"#.utf8)
            let unresolved = await #expect(throws: NodeError.self) {
                try await records.create(type: "Observation", body: referring, request)
            }
            #expect(unresolved?.code == .preconditionFailed)
            // By what else a record says, nobody is found out.
            #expect(try await second("identifier=Q-1&name=quetzal") == .created)
            for criteria in ["identifier=urn:mrn%7C", "identifier=Q-1&identifier=urn:mrn%7CQ-1"] {
                #expect(try await second(criteria) == .unchanged, "\(criteria)")
            }

            // Whoever could name a file in a record of their own could read it there.
            let file = try await stage.file()
            _ = try await stage.create("DocumentReference", Self.document(patient, file))
            let naming = Array(
                #"{"resourceType":"DocumentReference"\#(Self.document("1", file))}"#.utf8)
            let reading = await #expect(throws: NodeError.self) {
                try await records.create(type: "DocumentReference", body: naming, request)
            }
            #expect(reading?.code == .forbidden)
        }
    }

    /// No objection restricts patients and guardians, so someone else must link their accounts.
    @Test func staffCannotMakeThemselvesAPatientOrGuardian() async throws {
        try await ErasureStage.with { stage in
            let (patient, _) = try await stage.patient()
            let person = stage.node.caller.person
            let nurse = Viewer(stage.node.node, [.nurse, .patient, .guardian], person: person)
            try await stage.forbid(nurse, patient)
            let own = #","identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#
            let guardian =
                #","patient":{"reference":"Patient/\#(patient)"},"period":{"end":"2099"},"#
                + #""relationship":[{"coding":[{"code":"GUARD"}]}]"#
            for (type, more) in [("Patient", own), ("RelatedPerson", own + guardian)] {
                let body = Array(#"{"resourceType":"\#(type)"\#(more)}"#.utf8)
                let refusal = await #expect(throws: NodeError.self) {
                    try await stage.records.create(type: type, body: body, try nurse.writing())
                }
                #expect(refusal?.code == .forbidden)
            }
            #expect(try await nurse.refusal("Patient/\(patient)")?.code == .notFound)
            // What a colleague wrote, they may change.
            let mine = try await stage.create("Patient", own)
            let again = Array(#"{"resourceType":"Patient","id":"\#(mine)"\#(own)}"#.utf8)
            let changed = try await stage.records.update(
                type: "Patient", id: mine, body: again, try nurse.writing())
            #expect(changed.effect == .updated)
        }
    }

    /// What made a write needless may be hidden when the same transaction comes again.
    @Test func repeatedTransactionsTellNothingOfWhatIsHiddenSince() async throws {
        try await ErasureStage.with { stage in
            let identifier = #","identifier":[{"system":"urn:mrn","value":"Q-1"}]"#
            let patient = try await stage.create("Patient", identifier)
            let nurse = Viewer(stage.node.node, [.nurse], person: stage.node.caller.person)
            let entries = [#","ifNoneExist":"identifier=urn:mrn|Q-1""#, ""].map {
                #"{"resource":{"resourceType":"Patient"},"request":{"method":"POST","#
                    + #""url":"Patient"\#($0)}}"#
            }.joined(separator: ",")
            let bundle = Array(
                #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#.utf8)
            func send() async throws -> Bool {
                let writing = try nurse.writing()
                let request = WriteRequest(
                    caller: writing.caller, idempotencyKey: "again", reader: writing.reader)
                return try await BundleProcessor(stage.records, request).process(bundle).isReplay
            }
            #expect(try await !send())
            #expect(try await send())
            try await stage.forbid(nurse, patient)
            let refused = await #expect(throws: NodeError.self) { try await send() }
            #expect(refused?.code == .conflict)
        }
    }

    /// A file is about whom the records are about that name it.
    @Test func filesAreReadThroughTheRecordsThatNameThem() async throws {
        try await ErasureStage.with { stage in
            let patient = try await stage.create("Patient")
            let organisation = try await stage.create("Organization", #","name":"Laboratory""#)
            let nurse = Viewer(stage.node.node, [.nurse])
            let file = try await stage.file()
            #expect(try await nurse.refusal("Binary/\(file)") == nil)
            try await stage.forbid(nurse, patient)
            let document = try await stage.create(
                "DocumentReference", Self.document(patient, file))
            #expect(try await nurse.refusal("Binary/\(file)")?.code == .notFound)
            // Once the record names another one, nobody can say whom it was about.
            let other = try await stage.file()
            let body =
                #"{"resourceType":"DocumentReference","id":"\#(document)""#
                + Self.document(patient, other) + "}"
            let replaced = try await stage.records.update(
                type: "DocumentReference", id: document, body: Array(body.utf8),
                stage.node.request())
            #expect(replaced.effect == .updated)
            #expect(try await nurse.refusal("Binary/\(file)")?.code == .notFound)
            #expect(try await nurse.search("Binary").total == 0)

            // Where staff see only whom they treat, a file that nothing names yet is its author's.
            var command = WireBasisCommand()
            command.policy.needsRelationship = true
            let intent = stage.authoring.intent("basis", Wire.encode(command)).bytes
            let stamp = try EStamp(
                intent: Intent.id(of: intent), purpose: .author,
                signingWith: stage.authoring.wallet.defaultKey.signingKey)
            let item = SubmittedItem(
                intentBytes: intent, stamps: [stamp], contents: [], idempotencyKey: nil)
            #expect(await stage.authoring.submit([item]) == [nil])
            let party = try SharingParty(stage.node.node, stage.node.caller)
            let author = try await party.clerk().caller
            let colleague = Viewer(stage.node.node, [.nurse], person: author.person)
            let fresh = try await stage.file(by: author)
            #expect(try await colleague.refusal("Binary/\(fresh)") == nil)
            #expect(try await nurse.refusal("Binary/\(fresh)")?.code == .notFound)
            #expect(try await colleague.search("Patient").total == 0)
            #expect(try await colleague.refusal("Organization/\(organisation)") == nil)
            // Whom they treat, they see, and the file with them.
            let source = Digest.sha256([1])
            let rule = AccessRule(
                .relationship, source: source, .init(.people([colleague.caller.person])))
            try stage.node.node.access.rules.put(
                [rule], from: source, about: try await stage.subject(patient))
            #expect(try await colleague.refusal("Binary/\(other)") == nil)
            #expect(colleague.notes.all.last?.first?.source == source)
        }
    }
}
