import CairnKit

/// Decides from a patient's own records which surveys they may answer.
struct SurveyHandler: RouteHandler {
    let context: RouteContext

    var service: SurveyService { services[SurveyService.self] }

    func create(_ question: SurveyQuestion) async throws -> Survey {
        try await service.create(question, by: caller)
    }

    func proof(of id: String) async throws -> SurveyProof {
        let record = try Survey.record(numbered: service.survey(id).number)
        return SurveyProof(
            proof: Hex.encode(try await node.proofs.proof(ofAny: record, version: 1, opening: true))
        )
    }

    func issue(_ request: SurveyTokenRequest) async throws -> SurveyTokenResponse {
        let survey = try service.survey(request.survey)
        let own = try ownPatients()
        let linked = try own.flatMap { try reader.combined($0).patients.map(\.row.record) }
        return SurveyTokenResponse(
            blindSignature: try await service.issue(
                request.blinded, for: survey, to: caller.person,
                patients: own + linked,
                evidence: evidence(for: [survey])[survey.question.medicine]))
    }

    /// A completed dispense for each medicine's `system|code`, and for `nil` the caller's Patient.
    func evidence(for surveys: [Survey]) async throws -> [String?: FoundRecord] {
        guard let own = try ownPatients().first else { return [:] }
        let patient = try reader.combined(own)
        var evidence: [String?: FoundRecord] = [:]
        evidence[nil] = patient.patients.first { $0.row.record == own }
        guard surveys.contains(where: { $0.question.medicine != nil }) else { return evidence }
        let found = try reader.list("MedicationDispense", of: patient)
        var dispenses: [Identifier: JSONView] = [:]
        try await reader.scan(found) { stored in
            dispenses[stored.row.record] = try stored.parsed()
            return true
        }
        for record in found {
            guard let json = dispenses[record.row.record], json["status"]?.string == "completed"
            else { continue }
            for coding in try await codings(of: json, isCopy: record.data.share != nil) {
                evidence["\(coding.system ?? "")|\(coding.code ?? "")"] = record
            }
        }
        return evidence
    }

    private func ownPatients() throws -> [Identifier] {
        try records.patients(ofPerson: caller.person).map(\.record)
    }

    /// - Parameter isCopy: it is another member's, whose Medication ids mean nothing here.
    private func codings(of dispense: JSONView, isCopy: Bool) async throws -> [CodingView] {
        guard let reference = dispense.reference("medicationReference") else {
            return dispense.codings("medicationCodeableConcept")
        }
        if let contained = dispense.contained(reference) { return contained.codings("code") }
        guard !isCopy, let id = reference.id(ofType: "Medication"),
            let row = try records.index.current(type: "Medication", fhirID: id), !row.deleted
        else { return [] }
        return try await records.open([row], for: .bookkeeping).first?.parsed().codings("code")
            ?? []
    }
}
