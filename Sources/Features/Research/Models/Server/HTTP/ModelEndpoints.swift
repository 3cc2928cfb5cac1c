package import CairnKit
import Cohorts

/// The body of POST /api/v1/predictions.
struct PredictionRequest: Codable, Sendable {
    let model, patient: String
}

/// A stored second opinion, with references to what was written.
struct RecordedOpinion: Codable, Sendable {
    let statement, notice: String
    let device, opinion, provenance, transaction: String?
}

enum ModelRoutes {
    static let fit = Route<FitRequest, FittedModel>(.post, "/api/v1/models")
    static let list = Route<NoBody, ModelStore.Listing>(.get, "/api/v1/models")
    static let read = Route<NoBody, FittedModel>(.get, "/api/v1/models/{id}")
    static let predict = Route<PredictionRequest, RecordedOpinion>(.post, "/api/v1/predictions")
    static let readImage = Route<ImageReading, RecordedOpinion>(.post, "/api/v1/image-readings")
}

extension ModelsFeature: EndpointProvider {
    static let viewers = Permissions.treating.union([.researcher])
    private static let problems = [404, 409, 410, 412, 422, 429, 503, 507]

    package static let endpoints: [Endpoint] = routes + pages

    private static let routes: [Endpoint] = [
        .json(
            ModelRoutes.fit, name: "fitModel", permission: .roles([.researcher]),
            summary: "Fit a linear or logistic regression across a study's members, with noise.",
            problems: problems, bodyBytesMax: FitRequest.bytesMax
        ) { try await $0.node.fits.fit($1, by: $0.caller) },
        .json(
            ModelRoutes.list, name: "listModels", permission: .roles(viewers),
            summary: "The models that the caller may use."
        ) { try await $0.node.models.list(for: $0.caller) },
        .json(
            ModelRoutes.read, name: "readModel", permission: .roles(viewers),
            summary: "A model with its provenance.", problems: [404]
        ) { try await $0.node.models.model($0.call.argument(0), for: $0.caller) },
        .json(
            ModelRoutes.predict, name: "recordPrediction", permission: .roles(Permissions.treating),
            traits: [.onRecords],
            summary: "Record a model's prediction for a patient as a second opinion.",
            status: .created, problems: problems, bodyBytesMax: FitRequest.bytesMax
        ) { try await ModelHandler($0).predict($1) },
        .json(
            ModelRoutes.readImage, name: "recordImageReading",
            permission: .roles(Permissions.treating), traits: [.onRecords],
            summary: "Record an outside program's reading of an image as a second opinion.",
            status: .created, problems: problems, bodyBytesMax: FitRequest.bytesMax
        ) { try await ModelHandler($0).record($1.opinion($0.reader)) },
    ]
}

/// Answers the API and the pages of models.
struct ModelHandler: RouteHandler {
    let context: RouteContext

    func ownPatient(_ id: String) async throws -> StoredVersion {
        guard ReferenceTarget.isID(id) else { throw NodeError(.badRequest, "invalid patient id") }
        let patient = try await reader.read(type: "Patient", id: id)
        try patient.requireOwn()
        return patient
    }

    func prediction(of name: String, for patient: StoredVersion) async throws -> SecondOpinion {
        let model = try await node.models.model(name, for: caller)
        return try await .prediction(of: model, for: patient, reader, nowMs: Int64(clock()))
    }

    fileprivate func predict(_ request: PredictionRequest) async throws -> RecordedOpinion {
        let patient = try await ownPatient(String(request.patient.trimmingPrefix("Patient/")))
        return try await record(prediction(of: request.model, for: patient))
    }

    /// Writes an opinion as the caller.
    fileprivate func record(_ opinion: SecondOpinion) async throws -> RecordedOpinion {
        let request = WriteRequest(caller: try caller, base: call.serverBase, reader: try reader)
        let entries = opinion.entries(by: try await author(), nowMs: Int64(clock()))
        let outcome = try await BundleProcessor(records, request).process(
            JSONObject.transaction(entries).bytes)
        func reference(_ place: Int) -> String? {
            guard case .written(let written) = outcome.entries[place] else { return nil }
            return written.row?.reference
        }
        return RecordedOpinion(
            statement: opinion.statement, notice: SecondOpinion.notice, device: reference(0),
            opinion: reference(1), provenance: reference(2), transaction: outcome.transaction)
    }
}

extension Variable.Source: APIDescribed {
    static var sample: Variable.Source? { .indicator(anyOf: []) }

    /// An object with one member, which is named after the case.
    static var schema: JSONSchema? {
        APISchema.object([
            ("indicator?", APISchema.object([("anyOf", APISchema.of([Cohort].self))])),
            ("age?", APISchema.object([("min", APISchema.decimal), ("max", APISchema.decimal)])),
            ("observation?", APISchema.object([("measure", APISchema.of(Measure.self))])),
        ])
    }
}
