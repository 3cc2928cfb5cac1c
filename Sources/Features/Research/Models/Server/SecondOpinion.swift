import CairnKit

/// What software says about a patient. It is stored with a Device as its author, a tag and a title
/// that say so, and a Provenance that names the person who asked for it.
struct SecondOpinion {
    static let system = "urn:cairn:second-opinion"
    static let tag = "software"
    static let notice = "Produced by software. This is not a clinician's finding."
    private static let deviceSystem = "urn:cairn:software"
    private static let deviceURL = "urn:uuid:00000000-0000-4000-8000-000000000001"
    private static let ownURL = "urn:uuid:00000000-0000-4000-8000-000000000002"

    /// Whose opinion it is.
    struct Software {
        /// The same for the same program or model.
        let id: String
        let name, version: String
        var manufacturer: String?
    }

    let software: Software
    /// RiskAssessment or Observation.
    let type: String
    let code, topic: String
    /// What it says, as a sentence.
    let statement: String
    let patient: String
    /// The records that it follows from.
    let sources: [String]
    /// Its result and its sources, in the elements of its type. It inherits their sensitivity.
    let result: JSONObject

    /// The entries of its transaction: the Device unless it exists, the opinion, the Provenance.
    func entries(by person: JSONObject, nowMs: Int64) -> [JSONObject] {
        let now = Instant.format(nowMs)
        let isRisk = type == "RiskAssessment"
        let author = JSONObject.reference(Self.deviceURL, display: software.name)
        let references = sources.map { JSONObject.reference($0) }
        var opinion = JSONObject([
            "meta": JSONObject(["tag": [JSONObject.coding(Self.system, Self.tag)]]),
            "status": "preliminary",
            "code": JSONObject([
                "coding": [JSONObject.coding(Self.system, code)],
                "text": "Second opinion by software: \(topic)",
            ]), "subject": JSONObject.reference(patient),
            isRisk ? "occurrenceDateTime" : "effectiveDateTime": now,
            isRisk ? "performer" : "device": author,
            "note": [statement, Self.notice].map { JSONObject(["text": $0]) },
        ])
        opinion.add(contentsOf: result)
        let agents = [("author", author), ("enterer", person)].map { role, who in
            let roles = "http://terminology.hl7.org/CodeSystem/provenance-participant-type"
            return JSONObject(["type": JSONObject.concept(roles, role), "who": who])
        }
        // The last target links the Provenance to the patient.
        let provenance = JSONObject([
            "target": [Self.ownURL, patient].map { JSONObject.reference($0) }, "recorded": now,
            "activity": JSONObject.concept(Self.system, code), "agent": agents,
            "entity": references.map { JSONObject(["role": "source", "what": $0]) },
        ])
        return [
            device, .creating(type, opinion, fullURL: Self.ownURL),
            .creating("Provenance", provenance),
        ]
    }

    private var device: JSONObject {
        let members = JSONObject([
            "identifier": [JSONObject.identifier(Self.deviceSystem, software.id)],
            "manufacturer": software.manufacturer,
            "deviceName": [JSONObject(["name": software.name, "type": "model-name"])],
            "type": JSONObject(["text": "Software"]),
            "version": [JSONObject(["value": software.version])],
        ])
        return .creating(
            "Device", members, fullURL: Self.deviceURL,
            ifNoneExist: "identifier=\(Self.deviceSystem)|\(software.id)")
    }
}
