import CairnKit
import Studies

/// The body of POST /api/v1/image-readings: what an outside program says about an image.
struct ImageReading: Codable, Sendable {
    private static let imageTypes = ["ImagingStudy", "Media", "DocumentReference"]
    private static let nameBytesMax = 200
    /// A page of text.
    private static let findingBytesMax = 4_000

    /// Such as `ImagingStudy/123`.
    let image: String
    let program, version: String
    var manufacturer: String?
    let finding: String
    /// From 0 to 1.
    var confidence: Double?

    func opinion(_ reader: RecordReader) async throws -> SecondOpinion {
        try validate()
        let unfit = NodeError(
            .unprocessable,
            "the image must be a patient's ImagingStudy, Media or DocumentReference",
            hint: "name it as in ImagingStudy/123")
        guard case .relative(let type, let id, _) = ReferenceTarget(image) else { throw unfit }
        let stored = try await reader.read(type: type, id: id)
        guard Self.imageTypes.contains(type),
            let subject = try stored.parsed().patient,
            case .relative("Patient", let patient, _) = ReferenceTarget(subject)
        else { throw unfit }
        try stored.requireOwn()
        let identity = Digest.sha256(try canonicalJSON([program, version, manufacturer ?? ""]))
        let certainty = confidence.map { " (confidence \((100 * $0).significant)%)" } ?? ""
        let components = confidence.map {
            let code = JSONObject.concept(SecondOpinion.system, "confidence", "Confidence")
            let quantity = JSONObject(["value": JSONValue.number($0.significant)])
            return [JSONObject(["code": code, "valueQuantity": quantity])]
        }
        return SecondOpinion(
            software: .init(
                id: "\(identity)", name: "\(program) \(version)", version: version,
                manufacturer: manufacturer),
            type: "Observation", code: "image-reading", topic: "image reading",
            statement: finding + certainty, patient: "Patient/\(patient)",
            sources: [stored.row.reference],
            result: JSONObject([
                "valueString": finding, "derivedFrom": [JSONObject.reference(stored.row.reference)],
                "component": components,
            ]))
    }

    private func validate() throws {
        let texts = [
            ("program", program, Self.nameBytesMax), ("version", version, Self.nameBytesMax),
            ("manufacturer", manufacturer ?? program, Self.nameBytesMax),
            ("finding", finding, Self.findingBytesMax),
        ]
        for (name, text, limit) in texts
        where text.utf8.count > limit || text.allSatisfy(\.isWhitespace) {
            throw NodeError(.badRequest, "\(name) must be a text of 1 to \(limit) bytes")
        }
        guard (0...1).contains(confidence ?? 0) else {
            throw NodeError(.badRequest, "confidence must be from 0 to 1")
        }
    }
}

extension StoredVersion {
    /// A copy is destroyed when its share ends, and would leave the opinion without its subject.
    func requireOwn() throws {
        guard sidecar.origin != nil else { return }
        throw NodeError(
            .conflict, "this \(row.type) belongs to another member",
            hint: "second opinions are recorded for this member's own records")
    }
}
