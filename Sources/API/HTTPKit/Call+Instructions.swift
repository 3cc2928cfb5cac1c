package import HTTPTypes
import NodeSupport

extension HTTPField.Name {
    /// A Provenance for the request's writes (https://hl7.org/fhir/R4/provenance.html#header).
    package static let provenance = own("X-Provenance")
    /// HAPI FHIR's request to delete all that refers to a resource too.
    fileprivate static let cascade = own("X-Cascade")
}

extension Call {
    /// Refuses a FHIR request with an instruction that its route would not carry out.
    func requireKnownInstructions() throws {
        guard path.hasPrefix("/fhir") else { return }
        // Searches and most operations are sent by POST too, and only read.
        let writes =
            head.method == .post ? endpoint.traits.contains(.waitsForFinal) : !head.method.isRead
        for field in head.headerFields {
            switch field.name {
            case .accept where MediaRange.areOfOtherVersion(field.value):
                throw NodeError(.notAcceptable, Self.onlyR4, hint: Self.askForR4)
            case .contentType where MediaRange.areOfOtherVersion(field.value):
                throw NodeError(.unsupportedMediaType, Self.onlyR4, hint: Self.askForR4)
            case .cascade where writes && field.value.lowercased() != "none":
                throw NodeError(
                    .badRequest, "X-Cascade is not supported, and nothing was changed",
                    hint: "delete each resource, in one transaction; `cairn erase` removes all of "
                        + "a patient's records")
            case .provenance, .ifUnmodifiedSince:
                guard writes, !endpoint.traits.contains(.takesWriteHeaders) else { continue }
                throw NodeError(
                    .badRequest, "\(field.name.rawName) is not supported for this request",
                    hint: field.name == .provenance
                        ? "store the Provenance with a request of its own" : "use If-Match")
            default: continue
            }
        }
    }

    private static let onlyR4 = "only FHIR R4 is supported"
    private static let askForR4 = "use fhirVersion=4.0, or leave it out"
}

extension HTTPRequest.Method {
    fileprivate var isRead: Bool { self == .get || self == .head || self == .options }
}
