package import CairnKit

extension SafetyAlert {
    private static let actCodes = "http://terminology.hl7.org/CodeSystem/v3-ActCode"
    private static let codes: [SafetyAlert.Kind: String] = [
        .allergy: "ALGY", .interaction: "DRG", .duplicate: "DUPTHPY", .dose: "DOSE",
        .contraindication: "COND",
    ]

    /// Its DetectedIssue's code.
    package var issueCode: String? { Self.codes[kind] }

    /// The elements of the DetectedIssue that do not depend on where it is stored.
    package func raised(atMs: UInt64) -> JSONObject { issue("preliminary", atMs: atMs) }

    /// The same, once a clinician has decided to go ahead.
    package func overridden(reason: String, by author: JSONObject, atMs: UInt64)
        -> JSONObject
    {
        issue("final", atMs: atMs).adding([
            "mitigation": [JSONObject(["action": JSONObject(["text": reason]), "author": author])]
        ])
    }

    private func issue(_ status: String, atMs: UInt64) -> JSONObject {
        JSONObject([
            "status": status, "code": issueCode.map { JSONObject.concept(Self.actCodes, $0) },
            "severity": "high", "identifiedDateTime": Instant.format(Int64(clamping: atMs)),
            "detail": text,
        ])
    }
}
