import CairnKit
import ClaimRules

extension ClaimView {
    /// Where the claim and its money stand, in plain words; `nil` until the insurer has answered.
    var summary: String? {
        guard let result = adjudication else { return nil }
        var sentences = [result.summary]
        if status == .cancelled {
            sentences = ["Cancelled. The insurer pays nothing for this claim."]
        } else if events.isReopened {
            let former = result.money(result.sum(\.benefit))
            sentences = ["Reopened for an officer. The former decision granted \(former)."]
        } else if status == .settled, due == 0, events.total(of: [.carried]) > 0 {
            sentences.append("It is settled, and nothing more is due.")
        }
        if let proposal {
            sentences.append("An approval now grants \(result.money(proposal.sum(\.benefit))).")
        }
        if isRefundable {
            sentences.append("The provider owes \(insurer) a refund of \(result.money(-due)).")
        }
        return sentences.joined(separator: " ")
    }

    /// Writes the decision as FHIR resources.
    func resources() throws -> ClaimResources {
        let claim = try resource
        var resources = ClaimResources(
            claim: claim, created: Instant.format(Int64(clamping: decision?.atMs ?? submittedMs)),
            patient: patientReference(claim), insurer: claim["insurer"] ?? JSONObject(),
            request: JSONObject.reference("Claim/\(id)"))
        resources.id = id
        resources.isCancelled = status == .cancelled
        resources.isFormer = status == .cancelled || events.isReopened
        resources.refundDue = isRefundable ? -due : 0
        resources.disposition = summary
        resources.coverage = policy.map {
            JSONObject([
                "identifier": JSONObject.identifier(PolicyView.system, $0), "display": planName,
            ])
        }
        if adjudication?.use == .preauthorization, [.approved, .partial].contains(status) {
            resources.preAuthRef = id
        }
        if isUnconfirmed != true, let payment = events.last(where: { $0.kind == .paid }) {
            resources.paidDay = InsuranceService.day(payment.atMs)
            resources.paymentReference = payment.text
        }
        if let officer {
            resources.notes.append(
                isAutomatic
                    ? "Adjudicated by the rules of \(insurer), for its officer \(officer)."
                    : "Decided by officer \(officer) of \(insurer).")
        }
        if status == .appealed || status == .disputed {
            resources.notes.append("The patient has \(status) this claim.")
        }
        return resources
    }

    /// A contained Patient stays in the Claim.
    private func patientReference(_ claim: JSONView) -> any JSONWritable {
        guard let patient = claim["patient"], patient["reference"]?.string?.first != "#" else {
            return JSONObject(["display": patientName.isEmpty ? "The patient" : patientName])
        }
        return patient
    }

    /// The answer to `$submit`. The stored response does not say what was withheld, since others
    /// read it.
    func claimResponse() throws -> JSONObject {
        var response = try plainResponse()
        if isOutdated == true {
            let warning = "\(insurer) has newer details, which have not arrived."
            let former = adjudication == nil ? nil : response["disposition"]?.string
            response["disposition"] = .string(
                warning + (former.map { " Its earlier answer: \($0)" } ?? ""))
        }
        guard let withheldWords else { return response }
        let before = isHeld ? "" : (response["disposition"]?.string ?? "") + " "
        response["disposition"] = .string(before + withheldWords)
        return response
    }

    private func plainResponse() throws -> JSONObject {
        if let adjudication { return try resources().claimResponse(adjudication) }
        let claim = try resource
        return JSONObject([
            "resourceType": "ClaimResponse", "id": id,
            "status": status == .cancelled ? "cancelled" : "active", "type": claim["type"],
            "use": claim["use"], "patient": patientReference(claim),
            "created": Instant.format(Int64(clamping: submittedMs)), "insurer": claim["insurer"],
            "request": JSONObject.reference("Claim/\(id)"), "outcome": "queued",
            "disposition": status == .cancelled
                ? "The claim was cancelled."
                : departed.map { "\($0) has left the network, so no answer will come." }
                    ?? "\(insurer) has not answered. The claim is sent again until it does.",
        ])
    }
}
