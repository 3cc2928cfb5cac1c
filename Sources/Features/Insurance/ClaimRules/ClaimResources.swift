package import CairnKit

/// Writes an adjudication as FHIR R4 resources.
package struct ClaimResources {
    private let claim: JSONView
    private let created: String
    private let patient: any JSONWritable
    private let insurer: any JSONWritable
    private let request: any JSONWritable

    /// The resource's id.
    package var id: String?
    /// References that replace the claim's own, which resolve only at the provider.
    package var provider: (any JSONWritable)?
    package var coverage: (any JSONWritable)?
    /// The number of an authorisation that was granted.
    package var preAuthRef: String?
    /// The day on which the benefit was paid.
    package var paidDay: String?
    package var paymentReference: String?
    package var isCancelled = false
    /// Whether the amounts are those of a decision that no longer stands.
    package var isFormer = false
    /// What the provider has to pay back, in minor units.
    package var refundDue: Int64 = 0
    /// `nil` for the adjudication's summary.
    package var disposition: String?
    /// Further sentences, such as who decided.
    package var notes: [String] = []

    /// - Parameters:
    ///   - created: a FHIR dateTime.
    ///   - patient: a Reference, as are `insurer` and `request`, which names the claim.
    package init(
        claim: JSONView, created: String, patient: any JSONWritable, insurer: any JSONWritable,
        request: any JSONWritable
    ) {
        self.claim = claim
        self.created = created
        self.patient = patient
        self.insurer = insurer
        self.request = request
    }

    /// The answer to the provider.
    package func claimResponse(_ result: Adjudication) -> JSONObject {
        var resource = common("ClaimResponse", result)
        resource.add("requestor", provider)
        resource.add("request", request)
        resource.add("preAuthRef", preAuthRef)
        resource.add(
            "item",
            result.lines.map { line in
                JSONObject([
                    "itemSequence": line.sequence, "adjudication": entries(line, result),
                ])
            })
        return resource
    }

    /// The statement for the patient. It leaves out the fraud indicators.
    package func explanationOfBenefit(_ result: Adjudication) -> JSONObject {
        let result = result.withoutIndicators
        var resource = common("ExplanationOfBenefit", result)
        let insurance = ClaimContent.focalInsurance(of: claim)
        resource.add("provider", provider ?? Self.named(claim["provider"], or: "Provider"))
        resource.add("claim", request)
        resource.add("billablePeriod", claim["billablePeriod"])
        resource.add("preAuthRef", preAuthRef.map { [$0] })
        let policy = coverage ?? Self.named(insurance?["coverage"], or: "Policy")
        resource.add("insurance", [JSONObject(["focal": true, "coverage": policy])])
        resource.add(
            "item",
            zip(result.lines, claim.items("item")).map { line, item -> JSONObject in
                let day: String? = line.lastDay == nil ? line.day : nil
                let period = line.lastDay.map { JSONObject(["start": line.day, "end": $0]) }
                return JSONObject([
                    "sequence": line.sequence, "productOrService": item["productOrService"],
                    "modifier": item["modifier"], "servicedDate": day, "servicedPeriod": period,
                    "quantity": item["quantity"], "net": result.money(line.billed),
                    "bodySite": item["bodySite"],
                    "adjudication": entries(line, result),
                ])
            })
        return resource
    }

    private static func named(_ reference: JSONView?, or name: String) -> JSONObject {
        JSONObject(["display": reference?["display"]?.string ?? name])
    }

    private func common(_ type: String, _ result: Adjudication) -> JSONObject {
        let reasons = result.reasons.filter { $0 != .noPrice }
        let notes = (result.notes + notes + reasons.map(\.words)).enumerated().map { index, text in
            JSONObject(["number": index + 1, "type": "display", "text": text])
        }
        let totals = shares(result).map { category, part in
            JSONObject([
                "category": Self.category(category), "amount": result.money(result.sum(part)),
            ])
        }
        let isPayable = result.use == .claim && result.benefit > 0 && !isCancelled
        let overpayment = JSONObject.concept(Self.hl7 + "payment-adjustment-reason", "a002")
        let payment = JSONObject([
            "type": JSONObject.concept(Self.hl7 + "ex-paymenttype", "complete"), "date": paidDay,
            "adjustment": refundDue > 0 ? result.money(-refundDue) : nil,
            "adjustmentReason": refundDue > 0 ? overpayment : nil,
            "amount": result.money(isCancelled ? 0 : result.benefit),
            "identifier": JSONObject(["value": paymentReference]),
        ])
        return JSONObject([
            "resourceType": type, "id": id, "status": isCancelled ? "cancelled" : "active",
            "type": claim["type"] ?? JSONObject.concept(Self.hl7 + "claim-type", "professional"),
            "use": result.use.rawValue, "patient": patient, "created": created, "insurer": insurer,
            "outcome": result.status == .pending ? "queued" : "complete",
            "disposition": disposition ?? result.summary,
            "adjudication": [Self.decision(result.status)] + reasons.map(Self.entry),
            "total": totals, "payment": isPayable || refundDue > 0 ? payment : nil,
            "processNote": notes,
        ])
    }

    private func entries(_ line: LineOutcome, _ result: Adjudication) -> [JSONObject] {
        let amounts = shares(result).compactMap { category, part -> JSONObject? in
            let isMain = ["submitted", "eligible", "benefit"].contains(where: category.hasSuffix)
            guard isMain || part(line) > 0 else { return nil }
            return JSONObject([
                "category": Self.category(category), "amount": result.money(part(line)),
            ])
        }
        return amounts + line.reasons.map(Self.entry)
    }

    /// The adjudication categories and their amounts. All but the first two add up to the first.
    private func shares(_ result: Adjudication) -> [(String, (LineOutcome) -> Int64)] {
        let prefix = isFormer ? "former-" : result.status == .pending ? "proposed-" : ""
        let shares: [(String, (LineOutcome) -> Int64)] = [
            ("eligible", { $0.allowed }),
            ("deductible", { $0.deductible }), ("copay", { $0.copay }),
            ("noncovered", { $0.uncovered }), ("priorpayerpaid", { $0.otherPayer }),
            ("writeoff", { $0.writtenOff }), ("benefit", { $0.benefit }),
        ]
        return [("submitted", { $0.billed })] + shares.map { (prefix + $0.0, $0.1) }
    }

    package static let hl7 = "http://terminology.hl7.org/CodeSystem/"

    /// The categories that HL7 defines. They are built once, since each line has several.
    private static let standardCategories = Dictionary(
        uniqueKeysWithValues: ["submitted", "eligible", "deductible", "copay", "benefit"].map {
            ($0, JSONObject.concept(hl7 + "adjudication", $0))
        })

    private static func category(_ code: String) -> JSONObject {
        standardCategories[code] ?? .concept("urn:cairn:adjudication", code)
    }

    private static func decision(_ status: Adjudication.Status) -> JSONObject {
        JSONObject([
            "category": category("decision"),
            "reason": JSONObject.concept("urn:cairn:claim-decision", status.rawValue),
        ])
    }

    private static func entry(_ reason: AdjudicationReason) -> JSONObject {
        JSONObject([
            "category": category(reason.isIndicator ? "indicator" : "reason"),
            "reason": JSONObject([
                "coding": [JSONObject.coding(AdjudicationReason.system, reason.rawValue)],
                "text": reason.words,
            ]),
        ])
    }
}
