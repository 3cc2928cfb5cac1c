import AccessPolicy
import Cohorts
import ConsoleKit
import FHIR
import FHIRAPI
import FeatureKit
import FoundationEssentials
package import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import RecordStore

/// The body of POST /api/v1/predictions.
struct PredictionRequest: Codable, Sendable {
    let model, patient: String
}

extension ModelsFeature: EndpointProvider {
    static let modelsPath = "/api/v1/models"
    static let predictionsPath = "/api/v1/predictions"
    static let viewers = Permissions.treating.union([.researcher])

    package static let endpoints: [Endpoint] = routes + pages

    private static let routes = [
        Endpoint(
            .post, modelsPath, name: "fitModel", permission: .roles([.researcher]),
            documentation: .posted(
                "Fit a linear or logistic regression across a study's members, with noise.",
                FitRequest.schema, status: 200)
        ) { handlers, call in
            let request: FitRequest = try await handlers.decode(call, fields: FitRequest.fields)
            return try json(try await handlers.node.fits.fit(request, by: call.requireCaller()))
        },
        Endpoint(
            .get, modelsPath, name: "listModels", permission: .roles(viewers),
            documentation: .one(
                "The models that the caller may use.", APIOperation.json, APISchema.any)
        ) { handlers, call in
            try handlers.requireNoQuery(call)
            return try json(try await handlers.node.models.list(for: call.requireCaller()))
        },
        Endpoint(
            .get, modelsPath + "/{id}", name: "readModel", permission: .roles(viewers),
            documentation: .one(
                "A model with its provenance.", APIOperation.json, APISchema.any, problems: [404])
        ) { handlers, call in
            try handlers.requireNoQuery(call)
            return try json(
                try await handlers.node.models.model(call.argument(0), for: call.requireCaller()))
        },
        Endpoint(
            .post, predictionsPath, name: "recordPrediction",
            permission: .roles(Permissions.treating),
            traits: [.onRecords],
            documentation: .posted(
                "Record a model's prediction for a patient as a second opinion.",
                APISchema.object([("model", APISchema.id), ("patient", APISchema.string)]))
        ) { handlers, call in
            let request: PredictionRequest = try await handlers.decode(
                call, fields: ["model", "patient"])
            let id = String(request.patient.trimmingPrefix("Patient/"))
            let patient = try await handlers.ownPatient(id, call)
            return try await handlers.record(
                try await handlers.prediction(of: request.model, for: patient, call), call)
        },
        Endpoint(
            .post, "/api/v1/image-readings", name: "recordImageReading",
            permission: .roles(Permissions.treating), traits: [.onRecords],
            documentation: .posted(
                "Record an outside program's reading of an image as a second opinion.",
                ImageReading.schema)
        ) { handlers, call in
            let reading: ImageReading = try await handlers.decode(call, fields: ImageReading.fields)
            return try await handlers.record(try await reading.opinion(handlers.reader(call)), call)
        },
    ]

    private static func json(_ value: some Encodable) throws -> Response {
        .json(try canonicalJSON(value), isFHIR: false)
    }
}

extension Handlers {
    /// A model with long lists of codes still fits its file.
    static let modelRequestBytesMax = 16 * 1_024

    /// Refuses unknown fields: a misspelt one would be paid for and silently ignored.
    fileprivate func decode<Body: Decodable & Sendable>(_ call: Call, fields: [String]) async throws
        -> Body
    {
        try requireNoQuery(call)
        let hint = "its fields are " + fields.joined(separator: ", ")
        return try await call.body.collect(limitBytes: Self.modelRequestBytesMax) { bytes in
            let root: JSONView
            do throws(JSONError) { root = try JSONDocument(input: bytes).root } catch {
                throw NodeError(.badRequest, error.description)
            }
            var problem = "is not an object of the expected fields"
            if let key = root.members.first(where: { !fields.contains($0.key.string ?? "") })?.key {
                problem = "has an unknown field \"\(key.string?.prefix(40) ?? "")\""
            } else {
                do {
                    return try JSONDecoder().decode(Body.self, from: Data(root.rawBytes))
                } catch DecodingError.keyNotFound(let key, _) {
                    problem = "lacks \(key.stringValue)"
                } catch DecodingError.typeMismatch(_, let context) where !context.codingPath.isEmpty
                {
                    problem = "has the wrong type for \(context.codingPath[0].stringValue)"
                } catch {}
            }
            throw NodeError(.badRequest, "the request \(problem)", hint: hint)
        }
    }

    func ownPatient(_ id: String, _ call: Call) async throws -> StoredVersion {
        guard ReferenceTarget.isID(id) else { throw NodeError(.badRequest, "invalid patient id") }
        let patient = try await reader(call).read(type: "Patient", id: id)
        try patient.requireOwn()
        return patient
    }

    func prediction(of name: String, for patient: StoredVersion, _ call: Call) async throws
        -> SecondOpinion
    {
        let model = try await node.models.model(name, for: call.requireCaller())
        return try await .prediction(of: model, for: patient, reader(call), nowMs: Int64(clock()))
    }

    private func transaction(_ opinion: SecondOpinion, _ call: Call) async throws -> JSONObject {
        let entries = opinion.entries(by: try await author(call), nowMs: Int64(clock()))
        return JSONObject(["resourceType": "Bundle", "type": "transaction", "entry": entries])
    }

    /// Writes an opinion as the caller, and answers with its references.
    fileprivate func record(_ opinion: SecondOpinion, _ call: Call) async throws -> Response {
        let request = WriteRequest(
            caller: try call.requireCaller(), base: call.serverBase, reader: try reader(call))
        let outcome = try await records.bundle(try await transaction(opinion, call).bytes, request)
        var answer = JSONObject(["statement": opinion.statement, "notice": SecondOpinion.notice])
        for case (let name, .written(let written)) in zip(
            ["device", "opinion", "provenance"], outcome.entries)
        {
            answer.add(name, written.row?.reference)
        }
        answer.add("transaction", outcome.transaction)
        return .json(answer.bytes, status: .created, isFHIR: false)
    }
}

extension APIOperation {
    fileprivate static func posted(_ summary: String, _ body: JSONTree, status: Int = 201) -> Self {
        APIOperation(
            summary: summary, body: [(json, body)], answers: [(status, [(json, APISchema.any)])],
            problems: [404, 409, 410, 412, 413, 422, 429, 503, 507])
    }
}

private let number = JSONTree.object([("type", .text("number"))])

extension FitRequest {
    fileprivate static var schema: JSONTree {
        let (text, texts) = (APISchema.string, APISchema.list(APISchema.string))
        return APISchema.object([
            ("study?", text), ("family?", APISchema.pattern("^(linear|logistic)$")),
            ("outcome", text), ("covariates?", texts), ("criteria?", texts), ("exclude?", texts),
            ("treatment?", text), ("comparator?", text), ("epsilon?", number),
            ("rounds?", APISchema.number(1, roundsMax)),
        ])
    }
}

extension ImageReading {
    fileprivate static var schema: JSONTree {
        let text = APISchema.string
        return APISchema.object([
            ("image", text), ("program", text), ("version", text), ("manufacturer?", text),
            ("finding", text), ("confidence?", number),
        ])
    }
}
