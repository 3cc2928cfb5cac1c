package import CairnKit

extension SafetyAlert {
    private static let actCodes = "http://terminology.hl7.org/CodeSystem/v3-ActCode"
    private static let codes: [SafetyAlert.Kind: String] = [
        .allergy: "ALGY", .interaction: "DRG", .duplicate: "DUPTHPY", .dose: "DOSE",
        .contraindication: "COND",
    ]

    /// The elements of the DetectedIssue that do not depend on where it is stored.
    package func overridden(reason: String, by author: JSONObject, atMs: UInt64)
        -> JSONObject
    {
        JSONObject([
            "status": "final",
            "code": Self.codes[kind].map { JSONObject.concept(Self.actCodes, $0) },
            "severity": "high", "identifiedDateTime": Instant.format(Int64(clamping: atMs)),
            "detail": text,
            "mitigation": [JSONObject(["action": JSONObject(["text": reason]), "author": author])],
        ])
    }

}
