import HTTPTypes
import NodeSupport
import Synchronization

/// Which media types go in and out under /fhir. Handlers read and write JSON in UTF-8;
/// `RequestDecoding` and `ResponseEncoding` convert from and to XML around them.
package enum ContentNegotiation {
    /// The formats of a resource.
    enum Format {
        case json, xml
    }

    static let fhirXML = "application/fhir+xml"
    static let xmlTypes: Set<String> = [fhirXML, "application/xml", "text/xml"]
    static let fhirJSON = "application/fhir+json"
    private static let jsonTypes: Set<String> = [fhirJSON, "application/json", "text/json"]

    /// Checks that the client takes the handler's JSON, as it is or converted to XML; `format` is
    /// the query's `_format`, which wins over `Accept`.
    package static func requireJSON(_ call: Call, format: String?) throws {
        guard Self.format(format, accept: call.header(.accept)) != nil else {
            throw NodeError(
                .notAcceptable, "only FHIR R4 in JSON or XML is supported",
                hint: "send Accept: application/fhir+json or application/fhir+xml, "
                    + "or _format=json or xml")
        }
        if let format { call.requestedFormat.stored.withLock { $0 = format } }
    }

    /// The format that the client prefers; `nil` if it takes neither.
    ///
    /// A wildcard stands for JSON, and the narrowest one decides (RFC 9110 section 12.5.1). Between
    /// equal weights a named type wins over a wildcard, and JSON over XML.
    static func format(_ parameter: String?, accept: String?) -> Format? {
        if let parameter { return format(named: parameter) }
        guard let accept, accept != fhirJSON, accept != "*/*" else { return .json }
        let ranges = MediaRange.all(accept)
        guard !ranges.isEmpty else { return .json }
        func weight(_ type: String) -> Double? { ranges.first { $0.type == type }?.weight }
        func best(_ types: Set<String>) -> Double {
            ranges.filter { types.contains($0.type) }.map(\.weight).max() ?? 0
        }
        let named = best(jsonTypes)
        let wildcard = weight(fhirJSON) ?? weight("application/*") ?? weight("*/*") ?? 0
        let json = named > 0 ? named : wildcard
        // Browsers put application/xml above */* without wanting FHIR's XML.
        let isBrowser = json > 0 && weight("text/html") != nil
        let xml = isBrowser ? weight(fhirXML) ?? 0 : best(xmlTypes)
        if xml > json || (xml > 0 && xml == json && named == 0) { return .xml }
        return json > 0 ? .json : nil
    }

    /// Whether `Accept-Encoding` allows gzip (RFC 9110 section 12.5.3).
    static func acceptsGzip(_ field: String?) -> Bool {
        guard let field else { return false }
        let codings = MediaRange.all(field)
        func weight(_ coding: String) -> Double? { codings.first { $0.type == coding }?.weight }
        let gzip = weight("gzip") ?? weight("x-gzip") ?? weight("*") ?? 0
        return gzip > 0 && gzip >= weight("identity") ?? 0
    }

    /// Whether the client asks for a FHIR format by name: what makes a file come as a Binary
    /// resource, which the handler writes as JSON.
    package static func namesFHIRJSON(_ call: Call, format: String?) -> Bool {
        if let format { return Self.format(named: format) != nil }
        return MediaRange.list(call.header(.accept) ?? "").contains {
            $0.type == fhirJSON || $0.type == fhirXML
        }
    }

    /// Checks that a body is JSON by its `Content-Type`, as one that was sent as XML is by now.
    package static func requireJSONBody(_ call: Call) throws {
        let type = call.header(.contentType).flatMap { MediaRange.list($0).first }
        if xmlTypes.contains(type?.type ?? ""), !call.body.isAnnounced {
            throw NodeError(.badRequest, "the body is empty", hint: "send a resource")
        }
        guard let type, jsonTypes.contains(type.type), type.isUTF8 else {
            throw NodeError(
                .unsupportedMediaType, "the body must be JSON in UTF-8, or XML",
                hint: "send Content-Type: application/fhir+json or application/fhir+xml")
        }
    }

    /// Whether a body is a FHIR resource by its `Content-Type`.
    package static func isFHIRJSONBody(_ call: Call) -> Bool {
        call.header(.contentType).flatMap { MediaRange.list($0).first }?.type == fhirJSON
    }

    private static func format(named parameter: String) -> Format? {
        guard !MediaRange.areOfOtherVersion(parameter) else { return nil }
        // Form decoding turns the plus of `application/fhir+json` into a space.
        let type = String(parameter.prefix { $0 != ";" }).lowercased()
            .replacing("fhir ", with: "fhir+")
        if type == "json" || jsonTypes.contains(type) { return .json }
        return type == "xml" || xmlTypes.contains(type) ? .xml : nil
    }
}

/// One entry of `Accept` (RFC 9110 section 12.5.1) or `Accept-Encoding`: a type in lower case.
package struct MediaRange {
    package let type: String
    /// Its `q`, from 0 (refused) to 1.
    let weight: Double
    /// In lower case.
    let charset: String?
    /// Its `fhirVersion`, such as `4.0`.
    var fhirVersion: String?

    /// Whether all entries of a field name a release of FHIR other than R4.
    static func areOfOtherVersion(_ field: String) -> Bool {
        guard field.utf8.contains(UInt8(ascii: ";")) else { return false }
        let ranges = list(field)
        return !ranges.isEmpty
            && ranges.allSatisfy { range in
                range.fhirVersion.map { $0 != "4.0" && !$0.hasPrefix("4.0.") } ?? false
            }
    }

    /// Its charset is UTF-8, or not said.
    var isUTF8: Bool { charset == nil || charset == "utf-8" || charset == "utf8" }

    /// FHIR's media types before STU3, which clients still send.
    private static let formerNames = [
        "application/json+fhir": "application/fhir+json",
        "application/xml+fhir": "application/fhir+xml",
    ]

    /// The most entries that are looked at: browsers send some ten.
    private static let entriesMax = 32

    /// The entries but those with `q=0`.
    package static func list(_ field: String) -> [MediaRange] {
        all(field).filter { $0.weight > 0 }
    }

    /// The accepted values by descending `q`. `Accept-Language` has the same syntax.
    package static func byPreference(_ field: String) -> [String] {
        list(field).sorted { $0.weight > $1.weight }.map(\.type)
    }

    /// All entries, in order.
    static func all(_ field: String) -> [MediaRange] {
        // Nearly every write has this type, and asks for it more than once.
        if field == ContentNegotiation.fhirJSON {
            return [MediaRange(type: field, weight: 1, charset: nil)]
        }
        return field.utf8.split(separator: UInt8(ascii: ",")).prefix(entriesMax).compactMap {
            entry in
            let parts = entry.split(separator: UInt8(ascii: ";")).map { part in
                String(decoding: part.filter { $0 != 0x20 && $0 != 0x09 }, as: UTF8.self)
                    .lowercased()
            }
            guard let type = parts.first, !type.isEmpty else { return nil }
            func value(_ prefix: String) -> String? {
                parts.dropFirst().first { $0.hasPrefix(prefix) }
                    .map { $0.dropFirst(prefix.count).filter { $0 != "\"" } }
            }
            let weight = value("q=").flatMap { Double($0) } ?? 1
            return MediaRange(
                type: formerNames[type] ?? type, weight: (0...1).contains(weight) ? weight : 1,
                charset: value("charset="), fhirVersion: value("fhirversion="))
        }
    }
}
