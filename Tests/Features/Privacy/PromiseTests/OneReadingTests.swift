import ClinicalModel

@testable import Cohorts
import Contracts
@testable import Extracts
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

    /// These offer only what they can act on: the newest records of one Patient, or the medicines
    /// of this member.
    private static let pickers = ["plan", "referral", "opinion", "hold"].map {
        "/care/patients/{id}/" + $0
    }

    /// Every GET route without parameters or with only a patient or a visit, so that a new one
    /// takes part by itself.
    static let patterns =
        Sweep.routes.filter { $0.permission != .open }.map(\.pattern).filter { pattern in
            let rest = pattern.replacing(/(Patient|patients|visits)\/\{id\}/, with: "")
            return !rest.contains("{") && !pattern.contains(storedAsIs)
                && !pickers.contains(pattern)
                && !pattern.contains(/\/(events|stream)$/)
        } + ["/fhir/Observation/$lastn?patient={id}&category=laboratory"]

    /// The features with patient data of which no page shows a twin's facts. A new feature fails
    /// the test until a page of it does, or it is listed here with its reason.
    private static let withoutPages = [
        // Their answers are compared apart from the pages.
        "CohortsFeature", "ExtractsFeature", "FormularyFeature",
        // They select patients and values as cohorts do.
        "ModelsFeature", "TrialsFeature",
        // They give records as they were stored.
        "BulkExportFeature", "CorrectionsFeature", "DocumentExchangeFeature", "FHIREndpoints",
        "LedgerEndpoints", "PortalFeature", "ReceiversFeature", "ReleasesFeature",
        "SharingFeature", "ViewsFeature",
        // They take records in.
        "ClinicalDocumentsFeature", "HL7v2Feature", "ImagingFeature", "IntakeQueueFeature",
        "SignalsFeature", "SpreadsheetsFeature",
        // They show people, rules and events, and no history.
        "AuditReportsFeature", "BreakGlassFeature", "ConsentFeature", "InboxFeature",
        "PatientIdentityFeature", "SurveysFeature",
        // The twins have no travel passes, claims, test orders or case reports.
        "AbroadFeature", "InsuranceFeature", "OrdersFeature", "PublicHealthFeature",
    ]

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
                try await compareSafetyChecks(stage)
                try await expectWholeCharts(stage)
                let researcher = try await openStudy(stage)
                try await compareCounts(stage, researcher)
                try await expectRulesToFollow(stage)
                try await expectSharesToFollow(stage)
                try await expectCountsToKnowOfDeath(stage, researcher)
                try await compareExtract(stage, researcher)
                try await expectAlertsToFollow(stage)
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

    func path(_ pattern: String, _ twin: Twin) -> String {
        pattern.replacing("visits/{id}", with: "visits/\(twin.visit)")
            .replacing("{id}", with: twin.id)
    }

    private func comparePages(_ stage: TwinStage, _ seed: String) async throws {
        let readers = ["doctor": stage.doctor, "pharmacist": stage.pharmacist, "patient": nil]
        var showing = Set<String>()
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
                showing.insert(String(pattern.prefix { $0 != "?" }))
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
        let silent = Participant.all.filter { participant in
            participant.give != nil && participant.filledRoutes.isDisjoint(with: showing)
        }
        #expect(silent.map { "\($0.feature)" }.sorted() == Self.withoutPages.sorted())
    }

    private func compareSafetyChecks(_ stage: TwinStage) async throws {
        let allergy = 2
        var quoted = [Set<Int>]()
        for twin in stage.twins {
            let check = try await stage.doctor.post(
                "/api/v1/prescriptions/check",
                json: #"{"patient":"\#(twin.id)","medicine":"\#(twin.marker(allergy))"}"#)
            #expect(check.shows("severe", "allergy"), "\(twin.change): \(check.text)")
            quoted.append(twin.facts(in: check.text))
        }
        #expect(Set(quoted).count == 1, "\(quoted)")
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

    private func compareCounts(_ stage: TwinStage, _ researcher: TestPerson) async throws {
        // A study uses no copies, so the twin whose records are in part the clinic's is left out.
        let twins = stage.twins.count - 1
        let expected = [
            "Patient?gender=female": twins, "Condition?code=E11*": twins, "Condition?code=I10": 0,
            "Condition?code=I10&verification-status=refuted": 1,
            "MedicationRequest?code=11289": 0,
        ]
        for (criterion, number) in expected {
            #expect(try await researcher.count(meeting: criterion) == number, "\(criterion)")
        }
        let mean = try await researcher.count(#"{"measure":"2160-0","min":0,"max":20}"#)["mean"]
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
        terms.budget = 10_000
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

    private func expectCountsToKnowOfDeath(_ stage: TwinStage, _ researcher: TestPerson)
        async throws
    {
        let twin = stage[.voided]
        try await stage.hospital.put(
            "Patient", "late", stage.demographics(twin) + #","deceasedDateTime":"2025-01-01""#)
        try await stage.decide("merge", "late", twin.id)
        let expected = [
            "Patient?deceased=true": 1, "Patient?death-date=2025&gender=female": 1,
            "Condition?code=E11*&patient.deceased=false": stage.twins.count - 2,
        ]
        for (criterion, number) in expected {
            #expect(try await researcher.count(meeting: criterion) == number, "\(criterion)")
        }
    }

    /// Each twin has the same rows, and the one whose duplicate records a death is dead.
    private func compareExtract(_ stage: TwinStage, _ researcher: TestPerson) async throws {
        let permit = try await stage.hospital.administrator.post(
            "/api/v1/extract-permits", json: #"{"study":"Twins","allowed":true}"#)
        try #require(permit.status < 300, "\(permit.text)")
        let study = try #require(try await researcher.get("/api/v1/studies").json.at("studies.id"))
        let files = ZipArchive.files(
            in: try await researcher.get("/studies/\(study)/extract.zip").bytes)
        func rows(_ table: String) throws -> [Substring] {
            let file = try #require(files.first { $0.name.hasSuffix(table + ".csv") })
            return Array(
                String(decoding: file.bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
                    .dropFirst())
        }
        let twins = stage.twins.count - 1
        let history = stage[.none].history
        #expect(try rows("condition").count == twins * history.count { $0.type == "Condition" })
        #expect(try rows("medication_request").count == twins * 2)
        #expect(try rows("observation").count { $0.contains("2160-0") } == twins)
        #expect(try rows("patient").count == twins)
        #expect(try rows("patient").count { $0.contains(",true,") } == 1)
    }
}

extension TestPerson {
    fileprivate func count(_ request: String) async throws -> JSONView {
        let reply = try await post("/api/v1/cohorts/count", json: request)
        try #require(reply.status == 200, "\(reply.text)")
        return try reply.json
    }

    fileprivate func count(meeting criterion: String) async throws -> Int? {
        try await count(#"{"criteria":["\#(criterion)"]}"#)["total"]?.integer
    }
}
