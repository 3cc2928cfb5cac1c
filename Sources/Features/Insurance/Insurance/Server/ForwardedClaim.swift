package import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// The amount that a pharmacy outside the network bills for a dispense.
package struct ForwardedBill: Codable, Sendable {
    let amount, currency: String
    /// By default that of the patient's policy at this member.
    let insurer: String?

    package init(amount: String, currency: String, insurer: String?) {
        self.amount = amount
        self.currency = currency
        self.insurer = insurer
    }
}

/// What that pharmacy learns of its claim: no policy, fraud indicator or officer's note.
package struct ForwardedDecision: Codable, Sendable {
    package let status, insurer, billed: String
    /// `nil` until it is decided.
    package let benefit, patientShare: String?
    package let reasons: [String]
}

/// The claim that this member makes for a dispense by a pharmacy outside the network.
package struct ForwardedClaim: Sendable {
    private let service: InsuranceService
    private let dispense: StoredVersion

    /// How the ids of such dispenses begin.
    package static let dispensePrefix = "abroad-"
    /// The system of the Claim's identifier, whose value is the MedicationDispense's id.
    private static let system = "urn:cairn:forwarded-dispense"
    /// Keeps another network from flooding a patient's record with corrections.
    private static let claimsMax = 8

    package init(for dispense: StoredVersion, _ services: FeatureServices) {
        service = services[InsuranceService.self]
        self.dispense = dispense
    }

    /// The pharmacy, if a Claim is a forwarded one.
    static func payee(of claim: Data) throws -> String? {
        let json = try claim.json
        guard json.identifiers.contains(where: { $0.system == system }) else { return nil }
        return json.reference("provider")?.display
    }

    /// All claims made for this dispense, with the current one last.
    private func all() throws -> [(id: Identifier, entry: WireInsuranceEntry)] {
        let name = TokenMatch.exact(system: Self.system, code: dispense.row.fhirID)
        let query = IndexQuery(
            type: "Claim", clauses: [.token(parameter: "identifier", anyOf: [name])], limit: .max)
        let found = try service.records.index.rows(query, in: .whole)
            .filter { $0.data.share == nil }.sorted { $0.row.lastUpdatedMs < $1.row.lastUpdatedMs }
            .compactMap { try service.ledger.find($0.row.fhirID, isPolicy: false) }
        return found.filter { $0.1.status == .cancelled }
            + found.filter { $0.1.status != .cancelled }
    }

    /// `nil` if nothing was claimed.
    package func decision() async throws -> ForwardedDecision? {
        guard let (id, entry) = try all().last else { return nil }
        let report: ClaimReport? = try await service.store.read(id.fileName(isInsurers: false))
        let outcome = report?.outcome?.commitment == entry.commitment ? report?.outcome : nil
        let view = try await service.viewer.view(
            id, entry, claim: Data(service.submitter.submitted(entry).content), outcome: outcome)
        let content = try ClaimContent(view.resource)
        let result =
            [.pending, .cancelled].contains(view.status)
            ? nil : view.adjudication?.withoutIndicators
        return ForwardedDecision(
            status: view.status.rawValue, insurer: view.insurer,
            billed: "\(content.money(content.billed))",
            benefit: result.map { "\($0.money($0.benefit))" },
            patientShare: result.map { "\($0.money($0.patientShare))" },
            reasons: result?.reasons.map(\.words) ?? [])
    }

    /// Submits the claim, replacing an unpaid one. Does nothing if the current claim has the same
    /// insurer and amount and was not denied.
    package func submit(_ bill: ForwardedBill, payee: String, _ reader: RecordReader) async throws {
        guard let currency = Money.code(bill.currency) else {
            throw NodeError(.unprocessable, "the currency must be an ISO 4217 code such as EUR")
        }
        let price = try readable { try Money(typed: bill.amount, currency: currency) }
        let json = try dispense.parsed()
        let day = String((json["whenHandedOver"]?.string ?? "").prefix { $0 != "T" })
        let insurer = try await insurer(named: bill.insurer, on: day, paying: currency)
        let earlier = try all()
        let current = earlier.last.flatMap { $0.entry.status == .cancelled ? nil : $0 }
        if let current, current.entry.status != .denied,
            Identifier(current.entry.insurer) == insurer.id,
            try await decision()?.billed == "\(price)"
        {
            return
        }
        guard earlier.count < Self.claimsMax, current?.entry.keepsServices != true else {
            throw NodeError(
                .conflict, "this dispense's claim was paid, disputed or corrected too often",
                hint: "contact the insurer")
        }
        var claim = claim(json, price, day, insurer, payee)
        // One transaction replaces a claim, but only at the same insurer.
        if let current, Identifier(current.entry.insurer) == insurer.id,
            let prior = try reader.cited("Claim/\(current.id)")
        {
            claim.add("related", [JSONObject(["claim": JSONObject.reference(prior.row.reference)])])
        } else {
            try await cancel(by: reader.request.caller.person)
        }
        _ = try await service.submitter.submit(
            reader, body: claim.bytes, idempotencyKey: "\(earlier.count)")
    }

    /// Withdraws the claim, unless a dispute prevents that.
    package func cancel(by person: Identifier) async throws {
        guard let (id, entry) = try all().last, try entry.isCancellable(service.state.overlay)
        else { return }
        try await service.ledger.act(.cancel(true), on: id, for: person)
    }

    /// Signs that the pharmacy has its money.
    package func confirmPayment(_ reader: RecordReader) async throws {
        guard let id = try all().last?.id else {
            throw NodeError(
                .conflict, "nothing was claimed for this dispense", hint: "bill it first")
        }
        try await service.viewer.confirmPayment(reader, "\(id)")
    }

    private func insurer(named name: String?, on day: String, paying currency: String) async throws
        -> InsurerView
    {
        let named = try name.map { try service.parties.insurer(named: [$0]) }
        var policies = [Policy]()
        let subjects = [dispense.sidecar.patient].compactMap(\.self)
        for (id, entry) in try service.viewer.entries(about: subjects, isPolicy: true)
        where entry.isSigned && (named == nil || named?.id == Identifier(entry.insurer)) {
            let policy = try await service.policyRegister.policy(id, entry, isInsurers: false)
            if let policy, policy.covers(day) { policies.append(policy) }
        }
        guard let policy = policies.first, Set(policies.map(\.entry.insurer)).count == 1 else {
            if let named { return named }
            throw NodeError(
                .unprocessable, "the prescriber's member cannot tell which insurer to bill",
                hint: "name the insurer on the patient's card")
        }
        if let own = policy.plan.currency, own != currency {
            throw NodeError(
                .unprocessable, "the patient's plan pays in \(own), not in \(currency)",
                hint: "convert the price at the rate agreed with the insurer")
        }
        return try service.parties.insurer(named: [Hex.encode(policy.entry.insurer)])
    }

    private func claim(
        _ json: JSONView, _ price: Money, _ day: String, _ insurer: InsurerView, _ payee: String
    ) -> JSONObject {
        func code(_ system: String, _ code: String) -> JSONObject {
            .concept("http://terminology.hl7.org/CodeSystem/\(system)", code)
        }
        let cited = JSONObject([
            "sequence": 1, "category": code("claiminformationcategory", "info"),
            "valueReference": JSONObject.reference(dispense.row.reference),
        ])
        let line = JSONObject([
            "sequence": 1, "productOrService": json["medicationCodeableConcept"],
            "servicedDate": day, "quantity": json["quantity"], "net": price,
        ])
        let pharmacy = JSONObject(["display": payee])
        let coverage = JSONObject(["display": insurer.name])
        return JSONObject([
            "resourceType": "Claim", "meta": JSONObject(["security": json["meta"]?["security"]]),
            "identifier": [JSONObject.identifier(Self.system, dispense.row.fhirID)],
            "status": "active", "type": code("claim-type", "pharmacy"), "use": "claim",
            "patient": json["subject"], "created": day, "insurer": insurer.reference,
            "provider": pharmacy, "priority": code("processpriority", "normal"),
            "payee": JSONObject(["type": code("payeetype", "provider"), "party": pharmacy]),
            "supportingInfo": [cited], "item": [line], "total": price,
            "insurance": [JSONObject(["sequence": 1, "focal": true, "coverage": coverage])],
        ])
    }
}
