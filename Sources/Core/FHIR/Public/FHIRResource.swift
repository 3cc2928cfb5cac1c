/// A FHIR R4 resource as JSON, kept byte for byte as it was given.
///
/// Decode ``json`` into your own model types to read other elements.
///
/// ```swift
/// let patient = try FHIRResource(json: #"{"resourceType": "Patient", "id": "123"}"#)
/// ```
public struct FHIRResource: Hashable, Sendable {
    /// The UTF-8 JSON text.
    public let json: [UInt8]
    /// The resource's type, for example `Patient`.
    public let resourceType: String
    /// The logical id; `nil` if the resource has none yet.
    public let id: String?

    /// The given text is not a JSON object with a `resourceType`.
    ///
    /// ```swift
    /// do {
    ///     resources.append(try FHIRResource(json: line))
    /// } catch let error as FHIRResource.ParsingError {
    ///     problems.append(error.description)
    /// }
    /// ```
    public struct ParsingError: Error, Sendable, CustomStringConvertible {
        /// What is wrong with the text.
        public let description: String
    }

    /// Parses UTF-8 JSON strictly (RFC 8259, no duplicate keys).
    ///
    /// This does not validate against the FHIR definitions; the server does that on a write.
    ///
    /// - Throws: ``ParsingError``.
    public init(json: [UInt8]) throws {
        let root: JSONView
        do {
            root = try JSONDocument(input: json).root
        } catch {
            throw ParsingError(description: error.description)
        }
        guard let resourceType = root["resourceType"]?.string, !resourceType.isEmpty else {
            throw ParsingError(description: "Expected a JSON object with a \"resourceType\".")
        }
        self.json = json
        self.resourceType = resourceType
        self.id = root["id"]?.string
    }

    /// Parses JSON text.
    ///
    /// - Throws: ``ParsingError``.
    public init(json: String) throws { try self.init(json: Array(json.utf8)) }
}
