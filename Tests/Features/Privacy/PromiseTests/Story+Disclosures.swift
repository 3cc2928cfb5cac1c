import FeatureKit
import NodeSupport
import FHIRAPI
import Contracts
import FHIR
import Formulary
import Foundation
import LedgerCore
@testable import NodeTestSupport
@testable import Prescriptions
import RecordStore
import StudiesContract
import Testing

/// What leaves the hospital for a pharmacy, an insurer, an authority, a peer or research.
extension Story {
    private func diagnose(_ code: String, note: Marker) async throws -> String {
        try await create(
            "Condition",
            subject + #","onsetString":"\#(note)","code":{"text":"Illness","#
                + #""coding":[{"system":"http://snomed.info/sct","code":"\#(code)"}]}"#)
    }

    /// The pharmacy gets the medicine, but not the note. Its dispense returns to the prescriber.
    func prescribe() async throws {
        for fate in [Marker.Fate.kept, .labelled] {
            let medicine = marker("a medicine", fate)
            let note = marker("a prescription", fate)
            let record = try await create(
                "MedicationRequest",
                subject + #","status":"active","intent":"order","note":[{"text":"\#(note)"}],"#
                    + #""medicationCodeableConcept":{"text":"\#(medicine)"},"#
                    + #""dispenseRequest":{"quantity":{"value":30}}"#)
            let token = try await post(
                "/api/v1/prescriptions/token", #"{"prescription":"\#(record)"}"#
            ).at("token")
            try await network.agree()
            let dispense = try #require(
                try await post(
                    "/api/v1/prescriptions/dispense",
                    #"{"token":"\#(token ?? "")","quantity":"1"}"#, as: .pharmacist
                ).at("dispense"))
            let copy = try self[.office].node.records.index.current(
                type: "MedicationDispense", fhirID: dispense.id)
            try await leavePendingSupply(of: "\(medicine)", token ?? "")
            add(note, in: record)
            // What a pharmacy has handed out is its own record.
            let pharmacy = Set.clinicians(at: .office, and: [.pharmacist])
            add(
                Promise(
                    marker: medicine, record: record,
                    readers: .readers(of: "MedicationRequest") + pharmacy,
                    exempt: pharmacy + [.doctor],
                    shown: [
                        (.ada, "/prescriptions/\(record.id)"),
                        (.pharmacist, "/pharmacy/dispenses/\(dispense.id)"),
                    ],
                    alsoIn: [dispense.id, "\(try #require(copy).record)"].map {
                        "MedicationDispense/\($0)"
                    }))
            paths += ["/fhir/MedicationDispense/\(dispense.id)", "/bill-dispense/\(dispense.id)"]
            paths.append("/prescriptions/\(record.id)/sheet")
        }
        paths += ["/prescribe/\(ada)", "/patients/\(ada)?write=medicine"]
    }

    /// What stays if a pharmacy's node dies just before a fill.
    private func leavePendingSupply(of medicine: String, _ token: String) async throws {
        let record = "\(try PrescriptionToken(text: token).record)"
        let supply = Supply(name: medicine, gtin: nil, for: medicine, try .starter())
        try await self[.office].node.services[Pharmacy.self].pending.put(
            PendingSupply(fill: record, prescription: record, supply: supply))
    }

    private func insure() async throws -> String {
        try await post(
            "/api/v1/insurance-plans", #"{"id":"silver","name":"Silver","currency":"USD"}"#,
            as: .insurer)
        try await network.agree()
        let policy = try await post(
            "/api/v1/policies",
            #"{"patient":"\#(ada)","insurer":"Office","plan":"silver","start":"2020-01-01"}"#)
        let id = try #require(policy.at("id"))
        try await post("/api/v1/policies/\(id)/issue", as: .insurer)
        try await self[.ada].stamp(
            "claims", try #require(policy.at("signCommand").flatMap(Hex.decode)))
        try await network.agree()
        return id
    }

    /// Submits a claim; gives its id.
    private func submit(_ service: String, _ more: String = "") async throws -> String {
        let claim = """
            {"resourceType":"Claim","status":"active","type":{"text":"professional"},\
            "use":"claim","patient":{"reference":"Patient/\(ada)"},"created":"2025-06-01",\
            "insurer":{"display":"Office"},"provider":{"display":"Ward 3"},\
            "priority":{"text":"normal"},"insurance":[{"sequence":1,"focal":true,\
            "coverage":{"display":"Policy"}}],"item":[{"sequence":1,\
            "productOrService":{"coding":[{"code":"\(service)"}]},\
            "servicedDate":"2025-03-01","net":{"value":5,"currency":"USD"}}]\(more)}
            """
        let id = try #require(try await post("/fhir/Claim/$submit", claim).at("id"))
        paths += [
            "", "/decide", "/pay", "/confirm", "/cancel", "/correct", "/secondary", "/appeal",
            "/dispute", "/ask", "/answer", "/reopen", "/refund",
        ].map { "/claims/\(id)\($0)" }
        paths.append("/api/v1/claims/\(id)/proofs/0")
        return id
    }

    /// The insurer gets the bill, and the records that a claim cites.
    func claim() async throws {
        let policy = try await insure()
        for marker in markers("a cited diagnosis") {
            let record = try await diagnose("195967001", note: marker)
            let cited = #"{"sequence":1,"diagnosisReference":{"reference":"\#(record)"}}"#
            let id = try await submit("S\(marker.number)", #","diagnosis":[\#(cited)]"#)
            add(
                Promise(
                    marker: marker, record: record,
                    readers: .readers(of: "Condition") + [.insurer],
                    shown: [(.insurer, "/api/v1/claims/\(id)")]))
        }
        for marker in [marker("a bill"), marker("a bill", .labelled)] {
            let id = try await submit("\(marker)")
            if marker.fate == .kept {
                try await self[.insurer].save("/claims/\(id)/ask", ["text": "Who ordered it?"])
            }
            add(
                Promise(
                    marker: marker, record: "Claim/\(id)",
                    readers: .readers(of: "Claim") + [.insurer],
                    shown: [(.insurer, "/api/v1/claims/\(id)"), (.ada, "/claims/\(id)")],
                    alsoIn: ["ClaimResponse/\(id)", "ExplanationOfBenefit/\(id)"]))
        }
        paths += ["", "/policy", "/eligibility", "/authorisation"].map { "/billing/\(ada)\($0)" }
        paths += [
            "/policies/\(policy)", "/policies/\(policy)/end", "/api/v1/policies/\(policy)",
            "/api/v1/policies?patient=\(ada)", "/api/v1/claims?patient=\(ada)", "/api/v1/claims",
            "/api/v1/policies", "/bill-visit/\(try await newest("Encounter").id)",
            "/api/v1/insurance-plans?insurer=Office",
        ]
    }

    /// The authority gets her name and address, and no note.
    func reportCases() async throws {
        let officer = self[.privacyOfficer]
        try await officer.sign(
            officer.post(
                "/case-reporting", form: ["authority": "\(self[.office].id)", "statute": "ifsg-6"]))
        let unclear = try await create(
            "Observation",
            subject + #","status":"final","valueString":"equivocal","code":{"coding":["#
                + #"{"system":"http://loinc.org","code":"48508-6"}]}"#)
        try await officer.wait("/api/v1/public-health/questions", for: unclear)
        for marker in markers("a notifiable diagnosis") {
            let record = try await diagnose("14189004", note: marker)
            add(marker, in: record)
            let cases = "/api/v1/public-health/cases"
            let report = try await self[.healthOfficer].wait(cases, for: record).json
                .items("reports").first { $0.at("report.source") == record }
            let id = try #require(report?.at("id"))
            paths += ["\(cases)/\(id)", "/case-reports/\(id)"]
            if marker.fate == .kept {
                show("her address", to: .healthOfficer, at: "\(cases)/\(id)")
            }
        }
    }

    /// Only she and the other patient read her profile and her message.
    func writeToPeer() async throws {
        let about = marker("a peer profile")
        let message = marker("a peer message")
        let illness = #""code":{"coding":[{"system":"http://snomed.info/sct","code":"44054006"}]}"#
        let peer = try await create(
            "Patient", String(self[.peer].identifier.dropFirst()), as: .specialist)
        _ = try await create(
            "Condition", #""subject":{"reference":"\#(peer)"},"# + illness, as: .specialist)
        let record = try await create("Condition", subject + "," + illness)
        let api = "/api/v1/peer-support"
        let own = try await post(api, #"{"condition":"44054006","about":"\#(about)"}"#, as: .ada)
        let other = try await post(api, #"{"condition":"44054006","about":"Hello"}"#, as: .peer)
        let hers = try #require(own.at("pseudonym"))
        let his = try #require(other.at("pseudonym"))
        try await post("\(api)/\(hers)/peers/\(his)", #"{"text":"\#(message)"}"#, as: .ada)
        for (marker, shown) in [
            (about, [(Reader.peer, "\(api)/\(his)/peers"), (.ada, api)]),
            (
                message,
                [(.peer, "\(api)/\(his)/peers/\(hers)"), (.ada, "\(api)/\(hers)/peers/\(his)")]
            ),
        ] {
            add(
                Promise(
                    marker: marker, record: record, readers: [.ada, .peer], exempt: [.peer],
                    shown: shown))
        }
        for (own, other) in [(hers, his), (his, hers)] {
            paths += ["/peer-support/\(own)", "/peer-support/\(own)/peers/\(other)"]
        }
    }

    /// The private record of her token has no text of hers that could carry a marker.
    func getSurveyToken() async throws {
        let survey = try await self[.ada].member.administrator.post(
            "/api/v1/surveys", json: #"{"title":"Stay","effects":[],"batch":5}"#)
        let id = try #require(survey.json.at("id"))
        let blinded = String(repeating: "1", count: 512)
        try await post(
            "/api/v1/surveys/tokens", #"{"survey":"\#(id)","blinded":"\#(blinded)"}"#, as: .ada)
    }

    // MARK: Research

    private static let trialProtocol = Array("Walk daily.".utf8)

    private var study: String {
        get async throws {
            let all = try await self[.researcher].get("/api/v1/studies").json
            return try #require(all.at("studies.id"))
        }
    }

    /// She takes part, and the researcher still sees no marker.
    func openStudy() async throws {
        try await post("/api/v1/research-forms", #"{"answer":"in","patients":["\#(ada)"]}"#)
        var terms = WireStudyTerms()
        terms.title = "Walking"
        terms.purpose = "To walk"
        terms.types = ["Condition", "MedicationRequest", "Observation", "Patient"]
        terms.untilMs = network.nowMs + 86_400_000
        terms.budget = 1_000
        terms.members = network.members.map(\.id).sorted().map { $0.bytes.field }
        terms.protocolDigest = Digest.sha256(Self.trialProtocol).bytes.field
        let proposal = try await self[.researcher].stamp(
            "studies", StudyContractCommand.propose(terms).bytes)
        let id = try #require(StudyContract.id(proposedIn: proposal))
        try await network.agree()
        for member in network.members {
            try await member.administrator.stamp(
                "studies", StudyContractCommand.decide(id, approves: true).bytes)
        }
        try await network.agree()
        paths += [
            "/studies/\(id)", "/api/v1/studies/\(id)", "/api/v1/patients/\(ada)/research",
            "/patients/\(ada)/research", "/patients/\(ada)/research-form",
        ]
    }

    func countCohort() async throws {
        try await post(
            "/api/v1/cohorts/count", #"{"criteria":["Condition?code=44054006"]}"#, as: .researcher)
    }

    func permitExtracts() async throws {
        try await post(
            "/api/v1/extract-permits", #"{"study":"Walking","allowed":true}"#, as: .privacyOfficer)
        paths += [
            "/studies/\(try await study)/extracts", "/studies/\(try await study)/extract.zip",
        ]
    }

    /// The invitation has no text of its own.
    func inviteToTrial() async throws {
        try await post(
            "/api/v1/trials",
            #"{"study":"Walking","protocol":"\#(Base64.encode(Self.trialProtocol))","#
                + #""criteria":["Condition?code=44054006"]}"#, as: .researcher)
        let page = "/trials/\(try await study)"
        try await post("/api/v1\(page)/invitations", #"{"patients":["\#(ada)"]}"#)
        paths += [page, page + "/candidates"]
        paths += ["", "/protocol", "/candidates"].map { "/api/v1\(page)\($0)" }
    }

    func askForSecondOpinion() async throws {
        let marker = marker("a second opinion")
        let image = try #require(promises.first { $0.record.type == "ImagingStudy" }).record
        try await post(
            "/api/v1/image-readings",
            #"{"image":"\#(image)","program":"Reader","version":"1","finding":"\#(marker)"}"#)
        add(marker, in: try await newest("Observation"))
        paths.append("/second-opinions/\(ada)")
    }
}
