import FHIR
import FHIRAPI
import Foundation
import TestSupport
import Testing

@testable import ClaimRules
@testable import Insurance

private func json(_ text: String) throws -> JSONView { try JSONDocument(parsing: text).root }

private func plan(_ members: String = "") throws -> InsurancePlan {
    try InsurancePlan(json: Array(#"{"id":"p","currency":"USD"\#(members)}"#.utf8))
}

private func item(_ code: String, _ net: String?, _ more: String = "") -> String {
    #""productOrService":{"coding":[{"code":"\#(code)"}]}"#
        + (net.map { #","net":{"value":\#($0)}"# } ?? "") + more
}

private func resource(_ items: [String], _ more: String = "") throws -> JSONView {
    let lines = items.enumerated().map { #"{"sequence":\#($0 + 1),\#($1)}"# }.joined(separator: ",")
    let period = #""billablePeriod":{"start":"2025-03-01","end":"2025-03-01"}"#
    return try json(#"{"resourceType":"Claim",\#(period),"item":[\#(lines)]\#(more)}"#)
}

private func claim(_ items: [String], _ more: String = "") throws -> ClaimContent {
    try ClaimContent(try resource(items, more))
}

private func facts(_ change: (inout ClaimFacts) throws -> Void = { _ in }) throws -> ClaimFacts {
    var facts = ClaimFacts()
    facts.citedRecords = [
        try json(
            #"{"resourceType":"Encounter","status":"finished","period":{"start":"2025-03-01"}}"#)
    ]
    try change(&facts)
    return facts
}

private func modifier(_ code: String) -> String {
    #","modifier":[{"coding":[{"code":"\#(code)"}]}]"#
}

private let secondary = #","insurance":[{"sequence":1,"focal":false},{"sequence":2,"focal":true}]"#

/// Status, benefit and the patient's share in cents, and the reasons.
private func brief(_ result: Adjudication) -> String {
    (["\(result.status) \(result.benefit) \(result.patientShare)"] + result.reasons.map(\.rawValue))
        .joined(separator: " ")
}

private func expectSound(_ result: Adjudication, _ comment: Comment) {
    for line in result.lines {
        let shares = [
            line.benefit, line.deductible, line.copay, line.uncovered, line.otherPayer,
            line.writtenOff,
        ]
        #expect(shares.reduce(0, +) == line.billed && shares.allSatisfy { $0 >= 0 }, comment)
        #expect(line.benefit <= line.allowed && (line.isAccepted || line.benefit == 0), comment)
    }
}

private func findings(_ resource: JSONObject) -> [String] {
    ResourceValidator().validate(bytes: resource.bytes).map { "\($0)" }
}

@Suite struct AdjudicationTests {
    @Test func amountsAreReadFromTheirDigits() throws {
        let amounts: [(String, String, Int64?)] = [
            ("0.29", "USD", 29), ("1.1e2", "USD", 11_000), ("1250E-2", "EUR", 1_250),
            ("9999999999999.99", "USD", 999_999_999_999_999), ("500", "JPY", 500),
            ("1.005", "KWD", 1_005), ("1.005", "USD", nil), ("0.5", "JPY", nil), ("-1", "USD", nil),
            ("1e99", "USD", nil), ("1e14", "USD", nil), ("", "USD", nil), ("1.2.3", "USD", nil),
            ("1e", "USD", nil), (String(repeating: "9", count: 36), "USD", nil),
        ]
        for (text, currency, minor) in amounts {
            #expect((try? Money(parsing: text, currency: currency))?.minor == minor, "\(text)")
        }
        #expect("\(Money(minor: 5, currency: "USD"))" == "0.05 USD")
        let product = #","quantity":{"value":3},"unitPrice":{"value":0.35},"factor":0.5"#
        let lines = try claim([item("a", nil, product), item("b", "704.1999999999999")]).lines
        #expect(lines.map(\.billed) == [53, 70_420])
    }

    @Test func mistakesAreNamed() throws {
        let plans = [
            #","anualLimit":5"#: #"unknown key "anualLimit" in the plan"#,
            #","deductible":1.005"#: "deductible: expected an amount",
            #","copayment":{"percent":101}"#: "copayment.percent must be from 0 to 100",
            #","services":[{"code":"a"},{"tariff":1}]"#: "services[1].code must be",
            #","otherServices":"no""#: "one of covered, excluded, review", ",": "trailing comma",
        ]
        for (members, words) in plans {
            let error = #expect(throws: RuleError.self) { try plan(members) }
            #expect(error?.description.contains(words) == true, "\(words)")
        }
        let claims = [
            ([], "expected 1 to 999"), ([item("a", "-1")], "item[0].net must be a number"),
            ([item("a", "9e12"), item("b", "9e12")], "add up to more"),
            (
                [item("a", #"1,"currency":"EUR""#), item("b", #"1,"currency":"usd""#)],
                "EUR and USD"
            ),
            ([item("a", nil, #","unitPrice":{"value":1e12},"factor":1e12"#)], "largest amount"),
        ]
        for (items, words) in claims {
            let error = #expect(throws: RuleError.self) { try claim(items) }
            #expect(error?.description.contains(words) == true, "\(words)")
        }
    }

    @Test func aTariffIsNotMultipliedByMillilitresWithoutAnOfficer() throws {
        let terms = try plan(#","services":[{"code":"a","tariff":5}]"#)
        for (net, expected) in [("5", "approved 500 0"), ("75", "pending 0 0 needs-review")] {
            let syrup = try claim([item("a", net, #","quantity":{"value":15,"unit":"mL"}"#)])
            #expect(brief(terms.adjudicate(syrup, try facts())).hasPrefix(expected))
        }
    }

    @Test func thePlanDecidesEachLine() throws {
        let two = [item("a", "100"), item("b", "50.01")]
        let cases = [
            "": "approved 15001 0",
            #","deductible":120,"copayment":{"percent":50}"#:
                "approved 1500 13501 deductible copayment",
            #","copayment":{"amount":10}"#: "approved 14001 1000 copayment",
            #","annualLimit":110"#: "partial 11000 4001 annual-limit",
            #","annualLimit":0"#: "denied 0 15001 annual-limit",
            #","services":[{"code":"http://x|A","tariff":80}]"#: "partial 13001 0 above-tariff",
            #","services":[{"code":"a"}],"otherServices":"excluded""#:
                "partial 10000 5001 not-covered",
            #","services":[{"code":["a","b"],"priorAuthorisation":true}]"#:
                "denied 0 0 authorisation-required",
            #","otherServices":"review""#: "pending 0 0 needs-review",
            #","review":{"amount":150}"#: "pending 0 0 high-amount",
        ]
        for (members, expected) in cases {
            #expect(brief(try plan(members).adjudicate(try claim(two), try facts())) == expected)
        }
        let used = try facts { $0.used = [2025: BenefitUse(deductible: 9_000, paid: 95_000)] }
        let result = try plan(#","deductible":100,"annualLimit":1000"#).adjudicate(
            try claim(two), used)
        #expect(result.usage == [2025: BenefitUse(deductible: 1_000, paid: 5_000)])
        let euros = try claim([item("a", #"1,"currency":"EUR""#)])
        #expect(brief(try plan().adjudicate(euros, try facts())) == "denied 0 0 currency")
        #expect(InsurancePlan.standard.adjudicate(euros, try facts()).benefit == 100)
    }

    @Test func aTotalThatDiffersHasAnOutcome() throws {
        let cases = [
            ("lower", "100", "partial 10000 0"), ("lower", "200", "approved 15000 0"),
            ("lines", "100", "approved 15000 0"), ("deny", "200", "denied 0 0"),
            ("review", "100", "pending 0 0"),
        ]
        for (rule, total, expected) in cases {
            let content = try claim(
                [item("a", "100"), item("b", "50")], #","total":{"value":\#(total)}"#)
            let result = try plan(#","totalMismatch":"\#(rule)""#).adjudicate(content, try facts())
            #expect(brief(result).hasPrefix(expected + " total-mismatch"))
        }
    }

    @Test func onlySidesTeethAndMarkedRepeatsAreDifferentServices() throws {
        func identity(_ more: String, code: String = "a") throws -> String? {
            try claim([item(code, "10", more)]).lines[0].identity
        }
        let left = try identity(modifier("LT"))
        #expect(try identity(#","bodySite":{"text":"Left knee"}"#, code: " A") == left)
        #expect(try identity(modifier("25") + #","quantity":{"value":2}"#) == identity(""))
        let others =
            ["", modifier("RT"), modifier("76"), #","servicedDate":"2025-03-02""#]
            + ["21", "22"].map { #","bodySite":{"coding":[{"code":"\#($0)"}]}"# }
        #expect(Set(try others.map { try identity($0) } + [left]).count == 7)

        func drug(_ dispense: String, on day: String) throws -> String? {
            try claim(
                [item("a", "10", #","servicedDate":"\#(day)""#)],
                #","type":{"text":"pharmacy"},"supportingInfo":[{"valueReference":"#
                    + #"{"reference":"MedicationDispense/\#(dispense)"}}]"#
            ).lines[0].identity
        }
        #expect(try drug("1", on: "2025-03-01") == drug("1", on: "2025-03-02"))
        #expect(try drug("1", on: "2025-03-01") != drug("2", on: "2025-03-01"))

        let lines = ["", "", modifier("76"), modifier("76")].map { item("a", "10", $0) }
        let result = try plan().adjudicate(try claim(lines), try facts())
        #expect(result.lines.map(\.benefit) == [1_000, 0, 1_000, 1_000])
        let taken = try facts { $0.duplicates = [try identity("") ?? ""] }
        let again = try plan().adjudicate(
            try claim([lines[0]]), taken, review: .init(allowsAll: true))
        #expect(brief(again) == "denied 0 0 duplicate")
    }

    @Test func aSecondInsurerPaysWhatTheFirstLeft() throws {
        let first = try plan(#","copayment":{"percent":20}"#)
        let content = try claim([item("a", "100")], secondary)
        #expect(brief(first.adjudicate(content, try facts())).hasSuffix("primary-unknown"))
        let someone = JSONObject(["display": "x"])
        let response = ClaimResources(
            claim: try resource([item("a", "100")]), created: "2025-03-02", patient: someone,
            insurer: someone, request: someone
        ).claimResponse(first.adjudicate(try claim([item("a", "100")]), try facts()))
        let cited = try facts {
            $0.citedRecords.append(try JSONDocument(parsing: response.bytes).root)
        }
        #expect(brief(first.adjudicate(content, cited)) == "approved 2000 0 other-payer")
    }

    @Test func indicatorsFlagAndNeverDeny() throws {
        let one = try claim([item("a", "10")])
        let drug = try claim(
            [item("a", "10", #","quantity":{"value":30}"#)], #","type":{"text":"pharmacy"}"#)
        func dispensed(_ quantity: Int, on day: String = "2025-03-01") throws -> ClaimFacts {
            let dispense =
                #""medicationCodeableConcept":{"text":"a"},"quantity":{"value":\#(quantity)}"#
                + #","whenHandedOver":"\#(day)""#
            let record = try json(
                #"{"resourceType":"MedicationDispense","status":"completed",\#(dispense)}"#)
            return try facts { $0.citedRecords = [record] }
        }
        let cases: [(ClaimContent, ClaimFacts, AdjudicationReason)] = [
            (one, ClaimFacts(), .noEncounter), (one, try facts { $0.hasPolicy = false }, .noPolicy),
            (
                try claim([item("a", "10", #","servicedDate":"2025-03-05""#)]), try facts(),
                .noEncounter
            ),
            (drug, try facts(), .notDispensed), (drug, try dispensed(29), .notDispensed),
            (drug, try dispensed(30, on: "2025-02-20"), .notDispensed),
            (try claim([item("82465", "5"), item("83718", "5")]), try facts(), .unbundling),
            (
                try claim([item("a", "10", #","quantity":{"value":21}"#)]), try facts(),
                .outlierVolume
            ),
            (one, try facts { $0.patientClaims = ["2025-03-01": 10] }, .outlierVolume),
        ]
        for (content, facts, indicator) in cases {
            #expect(
                brief(try plan().adjudicate(content, facts)) == "pending 0 0 \(indicator.rawValue)")
            #expect(try plan().adjudicate(content, facts, review: OfficerReview()).benefit == 1_000)
        }
        #expect(brief(try plan().adjudicate(drug, try dispensed(30))) == "approved 1000 0")
    }

    @Test func aPendingResponseProposesAndAForgedOneIsRefused() throws {
        let view = try resource([item("a", "10")])
        let someone = JSONObject(["display": "x"])
        let result = try plan().adjudicate(try ClaimContent(view))
        let response = ClaimResources(
            claim: view, created: "2025-03-02", patient: someone, insurer: someone, request: someone
        ).claimResponse(result)
        let text = String(decoding: response.bytes, as: UTF8.self)
        #expect(text.contains(#""proposed-benefit"}]},"amount":{"value":10.00"#))
        #expect(!text.contains(#""benefit""#))
        let sent = String(decoding: try JSONEncoder().encode(result), as: UTF8.self)
        #expect(try JSONDecoder().decode(Adjudication.self, from: Data(sent.utf8)) == result)
        let forged = Data(sent.replacing(#""copay":0"#, with: #""copay":\#(Int64.max)"#).utf8)
        #expect(throws: DecodingError.self) {
            try JSONDecoder().decode(Adjudication.self, from: forged)
        }
    }

    @Test func anOfficerAuthorisesAndApprovesInPart() throws {
        let strict = try plan(#","services":[{"code":"a","priorAuthorisation":true}]"#)
        let request = try claim([item("a", nil)], #","use":"preauthorization""#)
        let reviews = [nil, OfficerReview(), OfficerReview(isDenial: true)]
        #expect(
            reviews.map { strict.adjudicate(request, review: $0).status } == [
                .pending, .approved, .denied,
            ])
        let content = try claim([item("a", "100"), item("b", "50")])
        let granted = strict.adjudicate(request, review: OfficerReview())
        let authorised = try facts { $0.add(AccountEntry(id: "1", request, granted)) }
        let coded = #""productOrService":{"coding":[{"code":"0"},{"code":"a"}]},"net":{"value":9}"#
        let twice = strict.adjudicate(try claim([coded, item("a", "9")]), authorised)
        #expect(twice.lines.map(\.authorisation) == ["A", nil] && twice.benefit == 900)
        #expect(brief(strict.adjudicate(content, authorised)) == "approved 15000 0")
        for review in [
            OfficerReview(amounts: [1: 3_000]), .init(benefitMax: 8_000, allowsAll: true),
        ] {
            let result = strict.adjudicate(content, try facts(), review: review)
            #expect(result.status == .partial && result.benefit == 8_000)
        }
    }

    @Test func sharesAddUpToTheCent() throws {
        var random = SeededGenerator(announcing: "sharesAddUpToTheCent")
        func cents() -> Int64 {
            Int64.random(in: 0...(Bool.random(using: &random) ? 9 : 30_000), using: &random)
        }
        func amount() -> String { Money(minor: cents(), currency: "USD").decimalText }
        func chance() -> Bool { Int.random(in: 0..<3, using: &random) == 0 }
        for _ in 0..<Soak.times(500, long: 50_000) {
            let terms = try plan(
                #","deductible":\#(amount()),"annualLimit":\#(amount()),"#
                    + #""copayment":{"amount":\#(amount()),"percent":\#(cents() % 100).33},"#
                    + #""services":[{"code":"0","tariff":\#(amount())},"#
                    + #"{"code":"1","coverage":"excluded"}]"#
            )
            let items = (0...cents() % 6).map { _ in
                item("\(cents() % 7)", chance() ? nil : amount())
            }
            let content = try claim(items, chance() ? #","total":{"value":\#(amount())}"# : "")
            let known = try facts { facts in
                if chance() { facts.paidByOthers = [1: cents(), 2: cents()] }
                if chance() { facts.duplicates = [content.lines.last?.identity ?? ""] }
            }
            let review = OfficerReview(
                amounts: [1: cents()], benefitMax: chance() ? cents() : nil, allowsAll: chance())
            let result = terms.adjudicate(content, known, review: chance() ? review : nil)
            expectSound(result, "seed \(random.seed)")
            #expect(result.benefit <= terms.annualLimit ?? 0, "seed \(random.seed)")
            #expect(result.usage[2025]?.deductible ?? 0 <= terms.deductible, "seed \(random.seed)")
        }
    }

    @Test func eligibilitySaysWhatIsLeftAndWhatNeedsAuthorisation() throws {
        let terms = try plan(
            #","deductible":100,"services":[{"code":"a","priorAuthorisation":true}]"#)
        let someone = JSONObject(["display": "x"])
        let known = try facts {
            $0.coverageEnd = "2025-12-31"
            $0.used = [2025: BenefitUse(deductible: 2_550)]
        }
        let texts = try ["2025-12-31", "2026-01-01"].map { day in
            let response = terms.eligibilityResponse(
                to: try json(#"{"servicedDate":"\#(day)","item":[{\#(item("a", nil))}]}"#),
                facts: known,
                created: "2025-03-01", references: (someone, someone, someone, someone))
            #expect(findings(response) == [])
            return String(decoding: response.bytes, as: UTF8.self)
        }
        let parts = [
            #""inforce":true"#, #""usedMoney":{"value":25.50"#, #""authorizationRequired":true"#,
        ]
        #expect(parts.allSatisfy { texts[0].contains($0) && !texts[1].contains($0) })
    }

    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func syntheasAndHL7sClaimsAdjudicate() throws {
        let terms = try plan(#","deductible":50,"copayment":{"percent":12.5}"#)
        let examples = SharedData.files("fhir-r4-examples").filter {
            $0.lastPathComponent.hasPrefix("Claim-")
        }
        let someone = JSONObject(["display": "x"])
        var claims = 0
        var duplicates = 0
        for file in SharedData.files("synthea-r4") + examples where file.pathExtension == "json" {
            let root = try JSONDocument(parsing: try SharedData.bytes(file)).root
            let all = [root] + root.items("entry").compactMap { $0["resource"] }
            var identities: Set<String> = []
            for view in all where view["resourceType"]?.string == "Claim" {
                let content = try ClaimContent(view)
                let visit = view.items("item")[0].items("encounter").first?["reference"]?.string
                let cited = root.items("entry").first { $0["fullUrl"]?.string == visit }?[
                    "resource"]
                var known = ClaimFacts()
                known.citedRecords = cited.map { [$0] } ?? []
                known.duplicates = identities
                identities.formUnion(content.lines.compactMap(\.identity))
                let result = terms.adjudicate(content, known)
                expectSound(result, "\(file.lastPathComponent)")
                #expect(result.benefit + result.patientShare <= content.total ?? content.billed)
                #expect(visit == nil || result.reasons.contains(.totalMismatch))
                #expect(visit == nil || !result.reasons.contains(.noEncounter))
                let resources = ClaimResources(
                    claim: view, created: "2025-03-01", patient: someone, insurer: someone,
                    request: someone)
                #expect(findings(resources.claimResponse(result)) == [])
                #expect(findings(resources.explanationOfBenefit(result)) == [])
                #expect(result.status != .denied)
                claims += 1
                duplicates += result.lines.count { $0.reasons.contains(.duplicate) }
            }
        }
        // One of Synthea's claims lists a procedure twice.
        #expect(claims > 600 && duplicates < 5)
    }
}
