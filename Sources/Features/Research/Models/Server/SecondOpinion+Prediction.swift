import CairnKit

extension SecondOpinion {
    /// A model's prediction from those of a patient's records that the caller may read. Each
    /// record that it uses is read in the caller's name, and so appears in the access log.
    static func prediction(
        of model: FittedModel, for patient: StoredVersion, _ reader: RecordReader, nowMs: Int64
    ) async throws -> SecondOpinion {
        guard model.predicts else {
            throw NodeError(
                .unprocessable,
                model.specification.isComparison
                    ? "a comparison of treatments gives no predictions"
                    : "this model did not converge")
        }
        let (values, records) = try await BlockingPool.run {
            try covariates(of: model.specification, patient.row, reader, day: FHIRTime.date(nowMs))
        }
        var sources: [VersionRow] = []
        for record in records.sorted() where record != patient.row.record {
            guard let row = try reader.records.index.found(record: record)?.row else { continue }
            sources.append(try await reader.read(type: row.type, id: row.fhirID).row)
        }
        guard let estimate = model.prediction(for: values) else {
            throw NodeError(.unprocessable, "the model's coefficients are out of range")
        }
        let outcome = model.specification.outcome
        let isRisk = model.specification.family == .logistic
        let figures = isRisk ? estimate.map { (1_000 * $0).rounded() / 10 } : estimate
        let unit = isRisk ? "%" : outcome.unit.map { " \($0)" } ?? ""
        let inputs = zip(model.specification.covariates, values).map { variable, value in
            "\(variable.name): "
                + (variable.isIndicator ? value > 0 ? "yes" : "no" : value.significant)
        }
        let isLinked = try reader.combined(patient.row.record).patients.count > 1
        let statement =
            "\(isRisk ? "Probability" : "Expected value") \(figures.value.significant)\(unit) "
            + "(95% interval: \(figures.low.significant) to \(figures.high.significant)\(unit)). "
            + "Based on \(inputs.joined(separator: "; "))."
            + (isLinked ? " Records under the patient's linked registrations were not used." : "")
        return SecondOpinion(
            software: .init(
                id: model.id, name: "\(model.title) (study: \(model.studyTitle))", version: model.id
            ),
            type: isRisk ? "RiskAssessment" : "Observation", code: "prediction",
            topic: outcome.name,
            statement: statement, patient: patient.row.reference, sources: sources.map(\.reference),
            result: result(.number(estimate.value.significant), of: model.specification, sources))
    }

    private static func result(
        _ number: JSONValue, of specification: Specification, _ sources: [VersionRow]
    ) -> JSONObject {
        let outcome = specification.outcome
        let references = sources.map { JSONObject.reference($0.reference) }
        guard specification.family == .linear else {
            let risk = JSONObject([
                "outcome": JSONObject(["text": outcome.name]), "probabilityDecimal": number,
            ])
            return JSONObject(["basis": references, "prediction": [risk]])
        }
        // `derivedFrom` cannot name a Condition or a prescription.
        let url = "http://hl7.org/fhir/StructureDefinition/workflow-supportingInfo"
        return JSONObject([
            "extension": references.map { JSONObject(["url": url, "valueReference": $0]) },
            "valueQuantity": JSONObject(["value": number, "unit": outcome.unit]),
        ])
    }

    private static func covariates(
        of specification: Specification, _ patient: VersionRow, _ reader: RecordReader, day: String
    ) throws -> (values: [Double], records: Set<Identifier>) {
        let index = reader.records.index
        let subject = try index.subject(of: patient.record) ?? patient.record
        let subjects = try reader.combined(patient.record).subjects
        let variables = VariableReader(index: index, day: day, clauses: [.subject(anyOf: subjects)])
        { data in
            guard data.share == nil, let found = try index.found(record: data.record),
                data.type != "Patient" || data.record == patient.record
            else { return nil }
            return try reader.judge(found, .read).decision.isPermitted ? subject : nil
        }
        guard
            let evidence = try variables.members(of: specification.cohort, among: [subject])[
                subject]
        else {
            throw NodeError(
                .unprocessable, "the model does not apply to this patient",
                hint: "it was fitted on " + specification.cohort.words)
        }
        var records: Set = [evidence]
        let values = try specification.covariates.map { variable -> Double in
            let found = try variables.values(of: variable, among: [subject])[subject]
            if let found { records.insert(found.record) }
            guard let value = found?.value ?? (variable.isIndicator ? 0 : nil) else {
                throw NodeError(
                    .unprocessable, "the patient has no value for \(variable.name)",
                    hint: "record it, then try again")
            }
            return value
        }
        return (values, records)
    }
}
