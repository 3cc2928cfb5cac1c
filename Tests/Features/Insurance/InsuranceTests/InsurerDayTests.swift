import AccessPolicy
import Consent
import Contracts
import FHIR
import FeatureKit
import Foundation
import InsuranceContract
import LedgerCore
import Testing

@testable import ClaimRules
@testable import Insurance
@testable import NodeTestSupport

extension ClaimAnswer {
    fileprivate var page: String { "/claims/\(id)" }
}

extension String {
    /// The section of a page that has this id; empty if there is none.
    fileprivate func section(_ id: String) -> String {
        components(separatedBy: "<section").first { $0.hasPrefix(#" class="part" id="\#(id)""#) }?
            .components(separatedBy: "</section>")[0] ?? ""
    }

    fileprivate func has(_ parts: String...) -> Bool { parts.allSatisfy { contains($0) } }

    /// The names and values of a form's ticked boxes.
    fileprivate var ticked: [(String, String)] {
        components(separatedBy: "<input").filter { $0.prefix { $0 != ">" }.contains(" checked") }
            .flatMap { TestReply.inputs(in: "<input" + $0) }
    }
}

/// The console of an insurer's officer.
@Suite(.features) struct InsurerDayTests {
    private typealias Stage = InsuranceStage

    private struct Claims {
        /// Ada's, by day of service: 200.00, 80.00, 40.00 and 8.00 USD are due. The last is another
        /// provider's.
        let scan, cast, splint, elsewhere: ClaimAnswer
        /// Of a patient without a policy: 30.00 EUR are due.
        let foreign: ClaimAnswer
    }

    @Test func anOfficerFindsQuestionsAndPaysClaims() async throws {
        try await Stage.with { stage in
            let claims = try await submit(stage)
            try await listInPages(stage)
            for step in [listAndSearch, askAndAnswer, withholdAnswers, pay, withholdServices] {
                try await requireListsFollowTheLedger(stage)
                try await step(claims, stage)
            }
        }
    }

    @Test func everyClaimToPayIsOnAPage() async throws {
        try await Stage.with { stage in
            let plan = Stage.plan.replacing(
                #""id":"silver""#, with: #""id":"busy","review":{"patientClaimsPerDay":100}"#)
            try await stage.officer.step("/api/v1/insurance-plans", plan)
            try await stage.network.agree()
            try await stage.insure(plan: "busy")
            var ids = [String]()
            for number in 0..<51 {
                let line = Stage.line("C\(number)", number == 0 ? "350" : "10", on: "2025-03-01")
                ids.append(try await stage.submit(Stage.claim(line)).id)
            }
            try await stage.network.agree()
            let first = try await stage.officer.page("/claims").section("to-pay")
            #expect(first.has("Due on 51 claims: 600.00 USD", "1 to 50 of 51", "?to-pay=2"))
            let second = try await stage.officer.page("/claims?to-pay=2").section("to-pay")
            #expect(ids.allSatisfy { first.contains($0) != second.contains($0) })
            let earlier = try await stage.officer.page("/claims/\(ids[50])?earlier=3")
            #expect(earlier.section("earlier").contains("41 to 50 of 50"))

            let search = ["words": "Reed"]
            let found = try await find(search, stage)
            #expect(found.has("1 to 50 of 51", #"action="/find-claims?page=2""#, #"value="Reed""#))
            let rest = try await stage.officer.post("/find-claims?page=2", form: search).text
            #expect(ids.allSatisfy { found.contains($0) != rest.section("found").contains($0) })
            try await searchBeyondOneStep(after: ids, stage)
        }
    }

    private func searchBeyondOneStep(after earlier: [String], _ stage: Stage) async throws {
        var ids = earlier
        for number in ids.count...100 {
            let line = Stage.line("C\(number)", "10", on: "2025-03-02")
            ids.append(try await stage.submit(Stage.claim(line)).id)
        }
        try await stage.network.agree()
        for search in [[:], ["words": "Reed"]] {
            var pages = [String]()
            for page in 1...3 {
                let reply = try await stage.officer.post("/find-claims?page=\(page)", form: search)
                pages.append(reply.text.section("found"))
            }
            #expect(pages[0].has("Showing 1 to 50.") && !pages[0].has("Totals"))
            #expect(pages[2].has("101 to 101 of 101"))
            #expect(ids.allSatisfy { id in pages.count { $0.contains(id) } == 1 })
        }
        #expect(try await find(["totals": "yes"], stage).has("101 claims found", "1350.00 USD"))
    }

    /// Following `next` gives the same as one long page.
    private func listInPages(_ stage: Stage) async throws {
        for person in [stage.officer, stage.clerk, stage.patient] {
            for (name, count) in [("claims", 2), ("policies", 1)] {
                let whole = try await person.get("/api/v1/\(name)").json
                var listed = [String?]()
                var after: String? = ""
                while let query = after, listed.count <= whole.items(name).count {
                    let page = try await person.get("/api/v1/\(name)?count=\(count)" + query).json
                    listed += page.items(name).map { $0.at("id") }
                    after = page.at("next").map { "&after=" + $0 }
                }
                #expect(!listed.isEmpty && listed == whole.items(name).map { $0.at("id") })
                #expect(whole.at("next") == nil)
            }
        }
        #expect(try await stage.officer.get("/api/v1/claims?after=x").status == 400)
    }

    private func requireListsFollowTheLedger(_ stage: Stage) async throws {
        try await stage.network.eventually("each member's lists have the ledger's claims") {
            try stage.network.members.map(\.node.insurance).allSatisfy { service in
                try ClaimStatus.allCases.allSatisfy { status in
                    let all = try service.ledger.entries {
                        !$0.isPolicy && ClaimStatus($0) == status
                    }
                    return try service.cases.ids { $0.status == status } == all.map(\.id)
                        && service.cases.ids(atMost: 2) { $0.status == status }
                            == all.prefix(2).map(\.id)
                }
            }
        }
    }

    @Test func totalsDoNotOverflow() {
        #expect(Money.text(Int128(Int64.max) * 10, currency: "EUR") == "922337203685477580.70 EUR")
    }

    private func submit(_ stage: Stage) async throws -> Claims {
        try await stage.insure()
        func claim(_ code: String, _ price: String, _ day: String) async throws -> ClaimAnswer {
            try await stage.submit(Stage.claim(Stage.line(code, price, on: day)))
        }
        let scan = try await claim("SCAN", "350", "2025-03-01")
        let cast = try await claim("CAST", "100", "2025-03-02")
        let splint = try await claim("SPLINT", "50", "2025-03-03")
        let other = stage.network[2]
        let identifier = #","identifier":[\#(Stage.nationalID.dropFirst())]"#
        try await other.put("Patient", "9", identifier + Stage.demographics)
        try await other.put("Encounter", "visit", Stage.visit(of: "9"))
        let elsewhere = try await other.administrator.submit(
            Stage.claim(Stage.line("SLING", "10", on: "2025-03-04"), patient: "9"))
        try await stage.hospital.put("Patient", "42", #","name":[{"family":"Müller"}]"#)
        let foreign = try await stage.submit(
            Stage.claim(Stage.line("SWAB", "30"), patient: "42", visit: nil)
                .replacing("USD", with: "EUR"))
        try await stage.officer.step(foreign.path + "/decision")
        try await stage.network.agree()
        return Claims(
            scan: scan, cast: cast, splint: splint, elsewhere: elsewhere, foreign: foreign)
    }

    private func find(_ form: [String: String], _ stage: Stage) async throws -> String {
        try await stage.officer.post("/find-claims", form: form).text.section("found")
    }

    private func listAndSearch(_ claims: Claims, _ stage: Stage) async throws {
        let due = try await stage.officer.page("/home").section("to-pay")
        #expect(due.has("200.00 USD due", "Due on 5 claims: 30.00 EUR and 328.00 USD."))
        #expect(!due.contains("350.00"))
        let reader = try #require(
            try stage.network[1].node.access.listener(stage.officer.id, .hpaymt))
        let all = try await stage.network[1].node.insurance.register.payable(reader)
        #expect(all.claims.first?.id.description == claims.scan.id)

        #expect(try await find(["words": "MULLER"], stage).has("1 claim found", "30.00 EUR"))
        #expect(try await find(["words": "Reed, Ada"], stage).has("4 claims found", "510.00 USD"))
        for words in ["ada northstar", "sling", String(claims.elsewhere.id.prefix(10))] {
            #expect(
                try await find(["words": words], stage).has("1 claim found", claims.elsewhere.id))
        }
        for form in [["status": "denied"], ["to": "2001-01-01"], ["words": "nobody"]] {
            #expect(try await find(form, stage).contains("No claim matches"))
        }
        let reversed = ["from": "2025-02-01", "to": "2025-01-01"]
        #expect(try await stage.officer.post("/find-claims", form: reversed).status == 422)
        #expect(
            try await stage.officers[1].post("/find-claims", form: [:]).shows("0 claims found"))

        let page = try await stage.officer.page(claims.splint.page)
        #expect(page.section("earlier").has(claims.scan.id, claims.cast.id, "450.00 USD"))
        #expect(page.section("later").contains(claims.elsewhere.id))
        #expect(!page.contains(claims.foreign.id))
        #expect(try await !stage.clerk.page(claims.splint.page).contains(claims.elsewhere.id))
    }

    private func askAndAnswer(_ claims: Claims, _ stage: Stage) async throws {
        let officer = stage.officer
        let clerk = stage.clerk
        let page = claims.scan.page
        #expect(try await clerk.get(page + "/answer").status == 409)
        for text in ["Which side?", "Which side?", "Who ordered it?"] {
            try await officer.save(page + "/ask", ["text": text])
        }
        #expect(try await stage.officers[1].post(page + "/ask", form: ["text": "Hm"]).status == 404)
        #expect(try await officer.page("/claims").contains("question sent"))
        #expect(try await clerk.page("/home").section("to-answer").contains(claims.scan.id))
        #expect(try await !stage.patient.page(page).contains("Which side"))
        let seen = try await clerk.get(page + "/answer").value("seen")
        #expect(seen == "2")

        // A question that arrives while the clerk types stays open.
        try await officer.save(page + "/ask", ["text": "With contrast?"])
        let answer = ["text": "Left, by Dr Osei", "seen": seen]
        for _ in 0..<2 { try await clerk.save(page + "/answer", answer) }
        let late = try await clerk.post(page + "/answer", form: ["text": "Right", "seen": seen])
        #expect(late.status == 409 && late.shows("already answered"))
        let thread = try await officer.wait(page, for: "Dr Osei").text.section("questions")
        #expect(thread.has("Left, by Dr Osei", "With contrast?", "not answered yet"))
        try await stage.auditEvents(atLeast: 1, naming: "Communication/")
        try await clerk.save(page + "/answer", ["text": "Without", "seen": "3"])
        #expect(try await officer.page("/claims").contains("answer received"))
        #expect(try await clerk.page("/home").section("to-answer").isEmpty)
        let stored = try await stage.patient.find("Communication?patient=41")
        #expect(stored.count == 2 && stored.allSatisfy { ResourceValidator().validate($0).isEmpty })
    }

    /// An answer that is sensitive, or about a patient without a policy, stays at the provider.
    private func withholdAnswers(_ claims: Claims, _ stage: Stage) async throws {
        let cases = [
            (claims.splint, "1", "What was the cause?", "A quarrel", "SDV"),
            (claims.splint, "2", "Why so slow to heal?", "She has HIV", ""),
            (claims.splint, "3", "Is she pregnant?", "Yes indeed", ""),
            (claims.foreign, "1", "What was the cause?", "A quarrel", ""),
        ]
        for (claim, seen, question, answer, label) in cases {
            try await stage.officer.save(claim.page + "/ask", ["text": question])
            try await stage.clerk.save(
                claim.page + "/answer", ["text": answer, "seen": seen, "sensitivity": label])
            let page = try await stage.officer.page(claim.page)
            #expect(page.contains("The answer is withheld") && !page.contains(answer))
            #expect(try !stage.insurerHas("Communication", "\(claim.id)-\(seen)"))
            #expect(try await stage.clerk.page(claim.page).contains("withheld from the insurer"))
        }
    }

    private func pay(_ claims: Claims, _ stage: Stage) async throws {
        let officer = stage.officer
        try await officer.save(claims.elsewhere.page + "/ask", ["text": "Which arm?"])
        let form = try await officer.page("/payment-run")
        #expect(form.has("City Hospital: 320.00 USD due", "a question is unanswered"))
        #expect(form.ticked.count == 4)
        for wrong in [form.ticked, [("reference", "R")], [("reference", "R"), ("claims-0", "x")]] {
            #expect(try await officer.post("/payment-run", fields: wrong).status == 422)
        }
        // After the form was opened, one claim is held back and the amount of another changes.
        try await stage.patient.step(claims.splint.path + "/dispute", #"{"text":"Never"}"#)
        try await stage.patient.step(claims.cast.path + "/appeal", #"{"text":"Too much"}"#)
        try await officer.step(claims.cast.path + "/decision", #"{"lines":{"1":"50.00"}}"#)
        let fields = form.ticked + [("reference", "RUN-7")]
        let report = try await officer.post("/payment-run", fields: fields).text
        #expect(report.contains("paid 2 of 4 ticked claims"))
        #expect(report.section("transfers").has("200.00 USD", "30.00 EUR"))
        #expect(report.section("not-paid").has("40.00 USD is due now", "is disputed"))
        #expect(report.section("still-due").contains(claims.elsewhere.id))
        let again = try await officer.post("/payment-run", fields: fields).text
        #expect(again.has("paid 0 of 4", "already paid, with the reference RUN-7"))
        #expect(try await officer.get(claims.scan.path).json.at("paid") == "200.00")
        #expect(try await find(["words": "run-7"], stage).contains("2 claims found"))
        let refused = try await officer.post(claims.scan.path + "/payment", json: "{}")
        #expect(refused.status == 409 && refused.shows("its history shows the payment"))

        // Two desks sign the same run at once.
        let next = try await officer.page("/payment-run")
        #expect(next.section("signed").has("RUN-7", "200.00 USD", "30.00 EUR"))
        #expect(next.section("held").contains(claims.splint.id))
        let rest = next.ticked + [("reference", "RUN-8")]
        async let first = officer.post("/payment-run", fields: rest)
        async let second = officer.post("/payment-run", fields: rest)
        #expect(try await [first, second].count { $0.shows("paid 1 of 1") } == 1)
        #expect(try await officer.get(claims.cast.path).json.at("paid") == "40.00")

        // The provider's file keeps its questions when it follows the payment.
        try await stage.clerk.wait(claims.scan.page, for: "RUN-7", "Which side?", "Dr Osei")
    }

    private func withholdServices(_ claims: Claims, _ stage: Stage) async throws {
        let officer = stage.officer
        var objection = ConsentDraft()
        objection.forbids = true
        try await stage.patientSigns(objection)
        let page = try await officer.wait(claims.scan.page, for: "Questions are withheld")
        #expect(!page.shows("Osei") && !page.shows("Which side"))
        #expect(
            try await officer.post(claims.scan.page + "/ask", form: ["text": "A"]).status == 403)
        #expect(try await find(["words": "scan"], stage).contains("0 claims found"))
        #expect(try await find(["words": "ada"], stage).contains("4 claims found"))
        let earlier = try await officer.page(claims.elsewhere.page).section("earlier")
        #expect(earlier.has("Withheld service", "500.00 USD") && !earlier.contains("SCAN"))

        try await stage.network.stop(stage.network[2])
        let path = claims.elsewhere.page
        #expect(try await officer.page(path).contains("Questions cannot be read"))
        #expect(try await officer.post(path + "/ask", form: ["text": "And?"]).status == 503)
    }
}
