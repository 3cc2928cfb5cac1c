package import CairnKit

extension InsurancePlan {
    /// The answer to a CoverageEligibilityRequest: whether the policy is in force on every day
    /// asked about, what is left of the first day's yearly deductible and limit, and the terms of
    /// each item.
    ///
    /// - Parameters:
    ///   - facts: the policy's period and use.
    ///   - isActive: whether the policy is signed and not cancelled.
    ///   - created: a FHIR dateTime.
    ///   - references: to the `patient`, the `insurer`, the `request` and the `coverage`.
    package func eligibilityResponse(
        to request: JSONView, facts: ClaimFacts, isActive: Bool = true, created: String,
        references: (
            patient: any JSONWritable, insurer: any JSONWritable, request: any JSONWritable,
            coverage: any JSONWritable
        )
    ) -> JSONObject {
        let asked = request["servicedDate"] ?? request["servicedPeriod"]?["start"]
        let day = ServiceDay.first(of: asked?.string) ?? String(created.prefix(10))
        let end = request["servicedPeriod"]?["end"]?.string
        let lastDay = max(day, ServiceDay.last(of: end ?? asked?.string) ?? day)
        let isInForce =
            isActive && day >= ServiceDay.first(of: facts.coverageStart) ?? day
            && lastDay <= ServiceDay.last(of: facts.coverageEnd) ?? lastDay
        let used = facts.used[Int(day.prefix(4)) ?? 0] ?? BenefitUse()
        let items =
            [balance(used)] + request.items("item").prefix(ClaimContent.linesMax).compactMap(item)
        let insurance = JSONObject([
            "coverage": references.coverage, "inforce": isInForce,
            "benefitPeriod": JSONObject(["start": facts.coverageStart, "end": facts.coverageEnd]),
            "item": isInForce ? items : nil,
        ])
        let purposes = request.items("purpose").compactMap(\.string)
        let verdict = isInForce ? "is in force" : "is not in force"
        let isPeriod = lastDay != day
        let period = JSONObject(["start": day, "end": lastDay])
        let days =
            isPeriod
            ? "every day from \(FHIRTime.words(day)) to \(FHIRTime.words(lastDay))"
            : FHIRTime.words(day)
        return JSONObject([
            "resourceType": "CoverageEligibilityResponse", "status": "active",
            "purpose": purposes.isEmpty ? ["validation", "benefits"] : purposes,
            "patient": references.patient, "servicedDate": isPeriod ? nil : day,
            "servicedPeriod": isPeriod ? period : nil, "created": created,
            "request": references.request, "outcome": "complete",
            "disposition": "The policy \(verdict) on \(days).",
            "insurer": references.insurer, "insurance": [insurance],
        ])
    }

    private func balance(_ used: BenefitUse) -> JSONObject {
        func benefit(_ type: String, _ allowed: Int64?, _ used: Int64) -> JSONObject? {
            guard let allowed else { return nil }
            return JSONObject([
                "type": JSONObject.concept(ClaimResources.hl7 + "benefit-type", type),
                "allowedMoney": money(allowed), "usedMoney": money(used),
            ])
        }
        let benefits = [
            benefit("deductible", deductible > 0 ? deductible : nil, used.deductible),
            benefit("benefit", annualLimit, used.paid),
        ]
        return JSONObject([
            "category": JSONObject.concept(ClaimResources.hl7 + "ex-benefitcategory", "30"),
            "name": name,
            "term": JSONObject.concept(ClaimResources.hl7 + "benefit-term", "annual"),
            "benefit": benefits.compactMap { $0 },
        ])
    }

    private func item(_ asked: JSONView) -> JSONObject? {
        let product = asked["productOrService"]
        let category = asked["category"]
        guard let concept = product ?? category else { return nil }
        let codes = ServiceCode.all(in: product)
        let service = service(codes: codes, categories: ServiceCode.all(in: category))
        return JSONObject([
            "category": product == nil ? category : nil, "productOrService": product,
            "excluded": service.coverage == .excluded,
            "name": ServiceCode.words(of: concept) ?? service.name ?? codes.first?.code,
            "description": words(service), "authorizationRequired": service.needsAuthorisation,
        ])
    }
}
