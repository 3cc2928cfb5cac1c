import AccessPolicy
import FHIR
import FHIRAPI
import FoundationEssentials
import HTTPKit
import NodeSupport

/// A request to the JSON API.
struct InsuranceRequest: Sendable {
    let service: InsuranceService
    let reader: RecordReader
    /// Of the claim or policy in the path.
    let id: String
    let query: FHIRParameters
    let body: [UInt8]
    private var fields: JSONView?

    /// Refuses other fields than these: a misspelt amount would approve everything.
    init(
        _ handlers: Handlers, _ call: Call, query: FHIRParameters, body: [UInt8],
        fields known: [String]?
    ) throws {
        (service, reader) = (handlers.node.insurance, try handlers.reader(call))
        (id, self.query, self.body) = (call.argument(0), query, body)
        guard let known, !body.isEmpty else { return }
        let root = try readable { try JSONDocument(input: body).root }
        guard root.kind == .object, root.members.allSatisfy({ known.contains($0.key.string ?? "") })
        else {
            throw NodeError(
                .badRequest,
                "the body must be a JSON object with "
                    + (known.isEmpty ? "no fields" : "only " + known.joined(separator: ", ")))
        }
        fields = root
    }

    /// A string, or a number's digits.
    func text(_ name: String) throws -> String? {
        guard let value = fields?[name], value.kind != .null else { return nil }
        guard let text = value.string ?? value.numberText else {
            throw NodeError(.badRequest, "\(name) must be a string")
        }
        return text
    }

    func required(_ name: String) throws -> String {
        guard let text = try text(name) else { throw NodeError(.badRequest, "\(name) is required") }
        return text
    }

    private func flag(_ name: String) throws -> Bool? {
        guard let value = fields?[name] else { return nil }
        guard let flag = value.bool else {
            throw NodeError(.badRequest, "\(name) must be true or false")
        }
        return flag
    }

    func count() throws -> Int {
        guard let count = Int(query.value("count") ?? "100"),
            (1...InsuranceService.listMax).contains(count)
        else { throw NodeError(.badRequest, "count must be from 1 to \(InsuranceService.listMax)") }
        return count
    }

    func statuses() throws -> Set<ClaimStatus> {
        try (query.value("status") ?? "").split(separator: ",").reduce(into: []) { all, word in
            guard
                let some = word == "queue"
                    ? ClaimStatus.queue : ClaimStatus(rawValue: String(word)).map({ [$0] })
            else {
                let words = ClaimStatus.allCases.map(\.rawValue).joined(separator: ", ")
                throw NodeError(.badRequest, "status must be queue, \(words)")
            }
            all.formUnion(some)
        }
    }

    /// The officer's decision, with amounts in the claim's currency.
    func review() async throws -> OfficerReview {
        let currency = try await service.claim(reader, id).adjudication?.currency ?? ""
        func minor(_ text: String) throws -> Int64 {
            try readable { try Money(parsing: text, currency: currency).minor }
        }
        var review = OfficerReview(
            benefitMax: try text("amount").map(minor), allowsAll: try flag("asBilled") ?? false,
            isDenial: try flag("approve") == false, note: try text("note") ?? "")
        guard let lines = fields?["lines"] else { return review }
        let problem = NodeError(.badRequest, #"lines must look like {"1": "80.00"}"#)
        guard lines.kind == .object else { throw problem }
        for (key, value) in lines.members {
            guard let line = key.string.flatMap({ Int($0) }),
                let amount = value.string ?? value.numberText
            else { throw problem }
            review.amounts[line] = try minor(amount)
        }
        return review
    }
}

extension ClaimView {
    /// Amounts are decimal strings.
    ///
    /// - Parameter isWhole: with lines, history and resources.
    func json(isWhole: Bool) throws -> JSONObject {
        func time(_ ms: UInt64) -> String { Instant.format(Int64(clamping: ms)) }
        func money(_ minor: Int64?) -> String? {
            minor.flatMap { adjudication?.money($0).decimalText }
        }
        var json = JSONObject([
            "id": id, "status": status.rawValue, "use": adjudication?.use.rawValue,
            "provider": provider, "insurer": insurer, "patient": patientName, "policy": policy,
            "plan": planName, "submitted": time(submittedMs), "currency": adjudication?.currency,
            "billed": money(adjudication?.billed), "benefit": money(adjudication?.benefit),
            "patientShare": money(adjudication?.patientShare), "paid": money(paid),
            "due": adjudication?.use == .claim ? money(due) : nil, "summary": adjudication?.summary,
            "reasons": adjudication?.reasons.map(\.rawValue), "officer": officer,
            "automatic": adjudication == nil ? nil : isAutomatic,
            "actions": ClaimAction.allCases.filter(actions.contains).map(\.rawValue),
        ])
        guard isWhole else { return json }
        let lines = adjudication?.lines.map { line in
            JSONObject([
                "sequence": line.sequence, "code": line.code, "display": line.display,
                "date": line.day, "billed": money(line.billed), "allowed": money(line.allowed),
                "benefit": money(line.benefit), "patientShare": money(line.patientShare),
                "otherPayer": money(line.otherPayer), "writtenOff": money(line.writtenOff),
                "reasons": line.reasons.map(\.rawValue),
            ])
        }
        let history = events.map {
            JSONObject([
                "event": $0.kind.rawValue, "time": time($0.atMs), "text": $0.text,
                "amount": money($0.amount),
            ])
        }
        let records = cited.map {
            JSONObject([
                "reference": $0.reference, "verified": $0.isVerified, "resource": try? $0.json.json,
            ])
        }
        json.add(
            contentsOf: JSONObject([
                "lines": lines, "history": history, "cited": records, "claim": try resource,
                "withheld": withheld?.map {
                    JSONObject([
                        "reference": $0.reference, "reason": $0.reason.rawValue, "text": $0.words,
                    ])
                },
            ]))
        return json
    }
}

extension PolicyView {
    var json: JSONObject {
        JSONObject([
            "id": id, "status": status.rawValue, "signedByInsurer": isSignedByInsurer,
            "signedByPatient": isSignedByPatient, "member": member, "insurer": insurer,
            "patient": patientName, "reference": patient.map { "Patient/" + $0 }, "plan": plan.id,
            "planName": plan.name, "terms": plan.terms, "start": start, "end": end,
            "signCommand": signCommand,
            "actions": Action.allCases.filter(actions.contains).map(\.rawValue),
        ])
    }
}
