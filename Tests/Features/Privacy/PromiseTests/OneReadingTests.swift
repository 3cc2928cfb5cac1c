import ClinicalModel

@testable import Cohorts
import Contracts
import FHIR
import FeatureKit
import Foundation
import HTTPKit
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import StudiesContract
import Synchronization
import TestSupport
import Testing

/// An answer means the same however a patient's history is stored.
@Suite(.features) struct OneReadingTests {
    /// These return records as they were stored, void ones too, and a page at a time.
    private static var storedAsIs: some RegexComponent {
        /^\/fhir(?!.*\$summary)|\/(timeline|download)$/
    }

    /// These offer only what a new record can refer to: the newest records of one Patient.
    private static let pickers = ["plan", "referral", "opinion"].map { "/care/patients/{id}/" + $0 }

    /// Every GET route without parameters or with only a patient or a visit, so that a new one
    /// takes part by itself.
    private static let patterns =
        Sweep.routes.filter { $0.permission != .open }.map(\.pattern).filter { pattern in
            let rest = pattern.replacing(/(Patient|patients|visits)\/\{id\}/, with: "")
            return !rest.contains("{") && !pattern.contains(storedAsIs)
                && !pickers.contains(pattern)
                && !pattern.contains(/\/(events|stream)$/)
        } + ["/fhir/Observation/$lastn?patient={id}&category=laboratory"]

    @Test func everyAnswerMeansTheSame() async throws {
        for await seeded in Soak.cases(usual: 1, long: 6, pinned: 459_250_545, seconds: 600) {
            var random = seeded.random
            try await TestNetwork.with(["Hospital", "Clinic"]) { network in
                let stage = try await TwinStage(network, &random)
                // Undoing a wrong merge, in either order, leaves her other links as they were.
                let pair = ["mistake", stage[.shared].id]
                try await stage.hospital.put("Patient", pair[0])
                try await stage.decide("merge", pair[0], pair[1])
                let order = pair.shuffled(using: &random)
                try await stage.decide("unlink", order[0], order[1])
                try await comparePages(stage, "\(seeded)")
                try await expectWholeCharts(stage)
                try await compareCounts(stage)
                try await expectRulesToFollow(stage)
                try await expectDeathToFollow(stage)
                try await expectNothingToOutlastAMerge(stage)
            }
        }
    }

    @Test(arguments: [
        ("2345-7", 90.08, "mg/dL", 5.0, "mmol/L"), ("14647-2", 193.3, "mg/dL", 5.0, "mmol/L"),
        ("2160-0", 1.0, "mg/dL", 88.4, "µmol/L"), ("4548-4", 6.54, "%", 48.0, "mmol/mol"),
        ("29463-7", 100.0, "lbs", 45.36, "kg"), ("8310-5", 98.6, "[degF]", 37.0, "Cel"),
    ])
    func unitsConvertBothWays(
        code: String, value: Double, unit: String, same: Double, other: String
    ) throws {
        let there = try #require(Units.convert(value, from: unit, to: other, of: code))
        let back = try #require(Units.convert(same, from: other, to: unit, of: code))
        #expect(abs(there / same - 1) < 0.001 && abs(back / value - 1) < 0.001)
        #expect(Units.convert(value, from: unit, to: "s", of: code) == nil)
    }

    private func path(_ pattern: String, _ twin: Twin) -> String {
        pattern.replacing("visits/{id}", with: "visits/\(twin.visit)")
            .replacing("{id}", with: twin.id)
    }

    private func comparePages(_ stage: TwinStage, _ seed: String) async throws {
        let readers = ["doctor": stage.doctor, "pharmacist": stage.pharmacist, "patient": nil]
        var showing = 0
        for (name, person) in readers {
            for pattern in Self.patterns {
                var answers = [String: String]()
                func facts(_ twin: Twin) async throws -> Set<Int> {
                    let reader = person ?? twin.account
                    let key = "\(reader.id) \(path(pattern, twin))"
                    if answers[key] == nil {
                        answers[key] = try await reader.get(path(pattern, twin)).text
                    }
                    return twin.facts(in: answers[key] ?? "")
                }
                let expected = try await facts(stage[.none])
                guard !expected.isEmpty else { continue }
                showing += 1
                // A patient sees another member's records only once she has connected it.
                for twin in stage.twins where person != nil || twin.change != .shared {
                    var found = try await facts(twin)
                    // She may have seen the result before it was withdrawn, and is told so.
                    if person == nil, pattern.contains(/home$|results$/) {
                        found = found.filter { $0 < twin.history.count }
                    }
                    let differing = found.symmetricDifference(expected).sorted()
                    #expect(differing == [], "\(twin.change): \(pattern) for the \(name); \(seed)")
                }
            }
        }
        #expect(showing >= 12)
    }

    /// The comparison would not notice what is missing for all twins.
    private func expectWholeCharts(_ stage: TwinStage) async throws {
        let twin = stage[.none]
        let all = Set(twin.history.indices)
        for path in ["/patients/\(twin.id)", "/fhir/Patient/\(twin.id)/$summary"] {
            let shown = try await stage.doctor.page(path)
                .replacing(/<details>.*?<\/details>/.dotMatchesNewlines(), with: "")
            #expect(all.subtracting(twin.facts(in: shown)) == [], "\(path)")
        }
        #expect(
            try await stage.doctor.get("/fhir/Patient/\(twin.id)/$summary").shows("<td>Positive"))
        let orders = all.filter { twin.history[$0].type == "MedicationRequest" }
        #expect(twin.facts(in: try await stage.pharmacist.page("/pharmacy")) == orders)

        try await TwinStage.post(
            [TwinStage.entry(Twin.prohibition, twin.marker(0), twin.id)], as: stage.doctor)
        for path in [
            "/patients/\(twin.id)", "/care/visits/\(twin.visit)/summary",
            "/fhir/Patient/\(twin.id)/$summary",
        ] {
            #expect(try await stage.doctor.get(path).shows("Do not give: Warfarin"), "\(path)")
        }
        let check = try await stage.doctor.post(
            "/api/v1/prescriptions/check",
            json: #"{"patient":"\#(twin.id)","medicine":"warfarin 5 mg"}"#)
        #expect(check.shows("Not to be given"), "\(check.text)")
    }

    private func compareCounts(_ stage: TwinStage) async throws {
        let researcher = try await openStudy(stage)
        func count(_ request: String) async throws -> JSONView {
            let reply = try await researcher.post("/api/v1/cohorts/count", json: request)
            try #require(reply.status == 200, "\(reply.text)")
            return try reply.json
        }
        // A study uses no copies, so the twin whose records are in part the clinic's is left out.
        let twins = stage.twins.count - 1
        let expected = [
            "Patient?gender=female": twins, "Condition?code=E11*": twins, "Condition?code=I10": 0,
            "Condition?code=I10&verification-status=refuted": 1,
            "MedicationRequest?code=11289": 0,
        ]
        for (criterion, number) in expected {
            let total = try await count(#"{"criteria":["\#(criterion)"]}"#)["total"]?.integer
            #expect(total == number, "\(criterion)")
        }
        let mean = try await count(#"{"measure":"2160-0","min":0,"max":20}"#)["mean"]
        #expect(mean?["patients"]?.integer == twins)
        #expect(abs((mean?["value"]?.double ?? 0) - 1) < 0.001, "\(mean?["value"]?.double ?? 0)")
    }

    private func openStudy(_ stage: TwinStage) async throws -> TestPerson {
        let researcher = try await stage.hospital.enrol(.researcher)
        let ids = stage.twins.filter { $0.change != .shared }.map(\.id)
        let form = try await stage.doctor.post(
            "/api/v1/research-forms", json: #"{"answer":"in","patients":\#(ids)}"#)
        try #require(form.status < 300, "\(form.text)")
        var terms = WireStudyTerms()
        terms.title = "Twins"
        terms.purpose = "To compare"
        terms.types = ["Condition", "MedicationRequest", "Observation", "Patient"]
        terms.untilMs = stage.network.nowMs + 86_400_000
        terms.budget = 5_000
        terms.members = [stage.hospital.id.bytes.field]
        let proposal = try await researcher.stamp(
            "studies", StudyContractCommand.propose(terms).bytes)
        let id = try #require(StudyContract.id(proposedIn: proposal))
        try await stage.hospital.administrator.stamp(
            "studies", StudyContractCommand.decide(id, approves: true).bytes)
        stage.hospital.node.cohorts.protection.withLock {
            $0 = .init(addsNoise: false, reusesAnswers: false)
        }
        return researcher
    }

    /// An objection on the duplicate holds for the survivor's share, and shows on her page.
    private func expectRulesToFollow(_ stage: TwinStage) async throws {
        let twin = stage[.merged]
        let reader = stage.clinic.administrator
        let record = try await stage.hospital.record(ofPatient: twin.id)
        try await stage.hospital.share(patient: twin.id, with: stage.clinic)
        func waitUntilShared(_ isShared: Bool) async {
            await #expect(throws: Never.self) {
                try await stage.network.eventually("shared: \(isShared)") {
                    try await (reader.get("/fhir/Patient/\(record)").status == 200) == isShared
                }
            }
        }
        await waitUntilShared(true)
        let id = try await twin.account.sign(
            #""type":"deny","purpose":[{"code":"TREAT"}]"#, about: twin.duplicate)
        await waitUntilShared(false)
        let listed = try await twin.account.get("/api/v1/consents?subject=\(twin.id)")
        #expect(listed.shows("\(id)"))
        try await twin.account.end(id)
        await waitUntilShared(true)
    }

    /// What she signs while she is wrongly merged into somebody else stays hers.
    private func expectNothingToOutlastAMerge(_ stage: TwinStage) async throws {
        let twin = stage[.restated]
        let researcher = try await stage.hospital.enrol(.researcher)

        let stranger = try await stage.hospital.enrol(.patient)
        try await stage.hospital.put("Patient", "stranger", stranger.identifier)
        let theirs = try await stranger.sign(
            #""type":"deny","purpose":[{"code":"HPAYMT"}]"#, about: "stranger")
        try await stage.decide("merge", twin.id, "stranger")
        await #expect(throws: (any Error).self) { try await twin.account.end(theirs) }
        func rule(_ type: String, _ role: String) -> String {
            #""type":"\#(type)","actor":[{"reference":"#
                + #"{"identifier":{"system":"urn:cairn:role","value":"\#(role)"}}}]"#
        }
        try await twin.account.sign(rule("deny", "nurse"), about: "stranger")
        try await twin.account.sign(
            rule("permit", "researcher") + #","purpose":[{"code":"HRESCH"}]"#, about: "stranger")
        func readers(of id: String) async throws -> [Bool] {
            var reads = [Bool]()
            for person in [twin.account, stage.nurse, researcher] {
                reads.append(try await person.get("/fhir/Patient/\(id)").status == 200)
            }
            return reads
        }
        for id in [twin.id, "stranger"] {
            #expect(try await readers(of: id) == [true, false, true], "\(id)")
        }
        let refused = try await stage.clerk.post(
            "/api/v1/patient-links",
            json: #"{"action":"merge","patient":"\#(stage[.buried].id)","other":"stranger"}"#)
        #expect(refused.status == 403)
        try await stage.decide("unlink", twin.id, "stranger")
        #expect(try await readers(of: twin.id) == [true, false, false])
        #expect(try await readers(of: "stranger") == [false, true, false])
        try await stranger.end(theirs)
        try await stage.network.restart(stage.hospital)
        #expect(try await readers(of: "stranger") == [false, true, false])
    }

    /// A death that another of her Patients records counts everywhere, and ends nothing for good.
    private func expectDeathToFollow(_ stage: TwinStage) async throws {
        let twin = stage[.none]
        // The check takes the markers for one substance, to which she is allergic.
        let order = "paracetamol"
        let written = try await stage.doctor.put(
            "/fhir/MedicationRequest/\(order)",
            json: #"{"resourceType":"MedicationRequest","id":"\#(order)","status":"active","#
                + #""intent":"order","subject":{"reference":"Patient/\#(twin.id)"},"#
                + #""medicationCodeableConcept":{"text":"Paracetamol 500 mg"},"#
                + #""dispenseRequest":{"quantity":{"value":30}}}"#)
        try #require(written.status == 201, "\(written.text)")
        func state(_ route: String = "status") async throws -> String? {
            try await stage.doctor.post(
                "/api/v1/prescriptions/\(route)", json: #"{"prescription":"\#(order)"}"#
            ).json.at("state")
        }
        func deadPages() async throws -> [String] {
            var pages = [String]()
            for pattern in Self.patterns where pattern.contains("{id}") {
                let text = try await stage.doctor.get(path(pattern, twin)).text
                if text.contains(/(?i)deceased|has died/) { pages.append(pattern) }
            }
            return pages
        }
        let living = try await deadPages()
        #expect(try await state("token") == "active")
        let dead = #","deceasedDateTime":"2025-01-01""#
        try await stage.hospital.put("Patient", "namesake", stage.demographics(twin) + dead)
        try await stage.decide("merge", "namesake", twin.id)
        let linked = try await deadPages()
        #expect(try await state() == "on-hold")
        try await stage.decide("unlink", "namesake", twin.id)
        #expect(try await deadPages() == living)
        #expect(try await state() == "active")
        try await stage.hospital.put(
            "Patient", twin.id, stage.demographics(twin, hasAccount: true) + dead)
        let own = try await deadPages()
        #expect(own.count > living.count + 1)
        #expect(Set(own).subtracting(linked) == [])
    }
}

extension TestMember {
    fileprivate func record(ofPatient id: String) async throws -> Identifier {
        try #require(try node.records.index.current(type: "Patient", fhirID: id)).record
    }
}

extension TestPerson {
    fileprivate func end(_ rule: Digest) async throws {
        var command = WireBasisCommand()
        command.end.basis = rule.bytes.field
        command.end.reason = "withdrawn"
        try await stamp("basis", Wire.encode(command))
    }

    /// Signs a consent or an objection with these elements of its provision.
    @discardableResult
    fileprivate func sign(_ provision: String, about patient: String) async throws -> Digest {
        let prepared = try await post(
            "/api/v1/consents",
            json: #"{"resourceType":"Consent","patient":{"reference":"Patient/\#(patient)"},"#
                + #""provision":{\#(provision)}}"#)
        let bytes = try #require(
            try prepared.json.at("command").flatMap(Hex.decode), "\(prepared.text)")
        var command = WireBasisCommand()
        command.open = try Wire.decode(
            WireOpenBasis.self, from: bytes, what: "command", limitBytes: WireLimit.intentBytes)
        return try await stamp("basis", Wire.encode(command))
    }
}
