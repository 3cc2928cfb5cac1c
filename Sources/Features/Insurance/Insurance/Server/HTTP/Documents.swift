import CairnKit
import ClaimRules
import FoundationEssentials

/// A claim in the API. Empty texts and lists are left out.
struct ClaimDocument: Codable, Sendable {
    struct Line: Codable, Sendable {
        let sequence: Int
        let code, display, date, billed, allowed, benefit, patientShare, otherPayer,
            writtenOff: String?
        let reasons: [AdjudicationReason]?
        /// Absent for one day, and for one unit.
        let lastDate, quantity: String?
        /// The days that were claimed before, if its other days were not.
        let duplicateDates: [String]?
    }

    struct Event: Codable, Sendable {
        let event, time: String
        let text, amount: String?
    }

    struct Cited: Codable, Sendable {
        let reference: String
        let verified: Bool
        var resource: Resource?
    }

    struct Withheld: Codable, Sendable { let reference, reason, text: String }

    /// Stands for a FHIR resource, which `bytes(of:)` inserts with its digits unchanged.
    struct Resource: Codable, Sendable, APIDescribed {
        static var schema: JSONSchema? { APISchema.named("Resource") }
    }

    let id, provider, insurer, submitted: String
    let status: ClaimStatus
    let use, patient, policy, plan, currency, billed, benefit, patientShare, paid, due: String?
    let summary, officer: String?
    let reasons: [AdjudicationReason]?
    let automatic, outdated, unconfirmed: Bool?
    /// The provider or insurer that has left the network.
    let departed: String?
    let actions: [ClaimAction]?
    /// These five are absent in a list.
    var lines: [Line]?
    var history: [Event]?
    var withheld: [Withheld]?
    var cited: [Cited]?
    var claim: Resource?
}

extension ClaimDocument {
    /// The short form used in lists.
    init(_ view: ClaimView) {
        let result = view.adjudication
        id = view.id
        status = view.status
        provider = view.provider
        insurer = view.insurer
        patient = view.patientName.nonEmpty
        policy = view.policy
        plan = view.planName
        submitted = Instant.format(Int64(clamping: view.submittedMs))
        use = result?.use.rawValue
        currency = result?.currency
        summary = view.summary
        billed = view.decimal(result?.billed)
        benefit = view.share(result?.benefit)
        patientShare = view.share(result?.patientShare)
        paid = view.decimal(view.paid)
        due = result?.use == .claim ? view.decimal(view.due) : nil
        reasons = result?.reasons.nonEmpty
        officer = view.officer
        automatic = result == nil ? nil : view.isAutomatic
        outdated = view.isOutdated
        unconfirmed = view.isUnconfirmed
        departed = view.departed
        actions = ClaimAction.allCases.filter(view.actions.contains).nonEmpty
    }

    /// The whole document of a claim, with its resources.
    static func bytes(of view: ClaimView) throws -> [UInt8] {
        var document = ClaimDocument(view)
        document.lines = view.shownLines(of: view.adjudication).nonEmpty?.map {
            Line(
                sequence: $0.sequence, code: $0.code, display: $0.display, date: $0.day,
                billed: view.decimal($0.billed), allowed: view.decimal($0.allowed),
                benefit: view.share($0.benefit), patientShare: view.share($0.patientShare),
                otherPayer: view.decimal($0.otherPayer), writtenOff: view.decimal($0.writtenOff),
                reasons: $0.reasons.nonEmpty, lastDate: $0.lastDay, quantity: $0.quantity,
                duplicateDates: $0.duplicateDays)
        }
        document.history = view.events.nonEmpty?.map {
            Event(
                event: $0.kind.rawValue, time: Instant.format(Int64(clamping: $0.atMs)),
                text: $0.text?.nonEmpty, amount: view.decimal($0.amount))
        }
        document.withheld = view.withheld?.nonEmpty?.map {
            Withheld(reference: $0.reference, reason: $0.reason.rawValue, text: $0.words)
        }
        // An unverified record is whatever its provider sent, and may be no JSON.
        let cited = view.cited.map {
            JSONObject([
                "reference": $0.reference, "verified": $0.isVerified, "resource": try? $0.json.json,
            ])
        }
        let plain = try Data(Response.jsonBytes(document)).json
        return plain.setting(["cited": cited, "claim": try view.resource]).bytes
    }
}

/// A policy in the API. Empty texts and lists are left out.
struct PolicyDocument: Codable, Sendable {
    let id, member, insurer, plan, planName, start, signCommand: String
    let status: PolicyView.Status
    let signedByInsurer, signedByPatient: Bool
    let patient, reference, end: String?
    let terms: [String]
    let actions: [PolicyView.Action]?

    init(_ view: PolicyView) {
        id = view.id
        status = view.status
        member = view.member
        insurer = view.insurer
        signedByInsurer = view.isSignedByInsurer
        signedByPatient = view.isSignedByPatient
        patient = view.patientName.nonEmpty
        reference = view.patient.map { "Patient/" + $0 }
        plan = view.plan.id
        planName = view.plan.name
        terms = view.plan.terms
        start = view.start
        end = view.end?.nonEmpty
        signCommand = view.signCommand
        actions = PolicyView.Action.allCases.filter(view.actions.contains).nonEmpty
    }
}

extension InsurancePlan {
    /// The schema of a plan file: docs/reference/insurance-plans.md.
    static var schema: JSONSchema {
        let value = APISchema.of(Lenient.self)
        let codes = APISchema.of(LenientList.self)
        let count = APISchema.count
        let coverage = APISchema.words(Coverage.allCases.map(\.rawValue))
        let copayment = APISchema.object([("amount?", value), ("percent?", value)])
        let service = APISchema.object([
            ("name?", value), ("code?", codes), ("category?", codes), ("coverage?", coverage),
            ("tariff?", value), ("copayment?", copayment), ("deductible?", APISchema.flag),
            ("priorAuthorisation?", APISchema.flag), ("quantityMax?", count),
        ])
        let review = APISchema.object([
            ("amount?", value), ("quantity?", count), ("patientClaimsPerDay?", count),
            ("providerClaimsPerDay?", count),
        ])
        return APISchema.object([
            ("id", value), ("name?", value), ("currency?", APISchema.string),
            ("deductible?", value),
            ("copayment?", copayment), ("annualLimit?", value),
            ("services?", APISchema.list(service)),
            ("otherServices?", coverage),
            ("totalMismatch?", APISchema.words(TotalRule.allCases.map(\.rawValue))),
            ("bundles?", APISchema.list(APISchema.object([("code", value), ("parts", codes)]))),
            ("review?", review),
        ])
    }
}

extension ClaimView {
    /// Nobody owes a share of a cancelled claim.
    fileprivate func share(_ minor: Int64?) -> String? { decimal(status == .cancelled ? 0 : minor) }

    fileprivate func decimal(_ minor: Int64?) -> String? {
        minor.flatMap { adjudication?.money($0).decimalText }
    }
}

extension Collection {
    fileprivate var nonEmpty: Self? { isEmpty ? nil : self }
}
