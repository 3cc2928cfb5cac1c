import Foundation
import Testing

@Suite("Each thing is done in one way")
struct SharedPartTests {
    /// Text that shows that a file repeats what a shared part does.
    private struct Pattern {
        let texts: [String]
        let use: String
        /// The start of the paths to which it applies.
        var within = "Sources/"
        /// A part of the path of the shared part itself.
        var except: String?
    }

    private static let patterns = [
        Pattern(
            texts: ["86_400", " 86400", "(86400", "3_600", "60_000", "146_097"],
            use: "`Duration` and `CivilDate`", except: "/CivilTime/"),
        Pattern(
            texts: [#""type": "transaction""#, #""method": "P"#],
            use: "`JSONObject.transaction`", except: "/FHIR/Building/"),
        Pattern(
            texts: ["enum JSON:", "enum JSON {", "JSONTree", "RawJSON", "AnyJSON", "JSONList"],
            use: "`JSONObject` and `JSONValue`"),
        Pattern(
            texts: [#""effectiveDateTime", "performed"#, #""onsetDateTime", "authoredOn""#],
            use: "`clinicalDate`", within: "Sources/Features/"),
        Pattern(texts: [#""replaced-by""#], use: "`PatientLink`", except: "/PatientLink.swift"),
        Pattern(texts: ["struct ExactDecimal"], use: "`ExactDecimal`", except: "/FHIRPath/"),
        Pattern(texts: ["urn:cairn:hl7v2"], use: "an `IsolateSource`", within: "Sources/API/"),
        Pattern(
            texts: [
                " HTTPClient(", "(HTTPClient(", " HTTPClient.", "(HTTPClient.", ": HTTPClient ",
                ": HTTPClient\n", "URLSession",
            ], use: "`OutboundClient`, which knows the proxy", except: "/Outbound/"),
        Pattern(
            texts: ["addHTTPClientHandlers", "HTTPRequestEncoder()"], use: "`OutboundClient`",
            except: "/PreparedRequests.swift"),
        Pattern(
            texts: ["NIOSSLPrivateKey(file", "& 0o077", "& 0o027"], use: "`SecretFile.read`",
            except: "/SecretFile.swift"),
        Pattern(texts: ["XMLNode", "XMLElement"], use: "`XMLTree`"),
        Pattern(
            texts: [#""polyline""#, #""circle""#], use: "`HTML.chart`", except: "/Chart.swift"),
        Pattern(
            texts: ["extension Handlers", "extension RouteContext", "extension RouteHandler"],
            use: "a `RouteHandler` of its own", within: "Sources/Features/"),
        Pattern(
            texts: ["extension APIOperation", "-> Endpoint {"], use: "`Endpoint.json` or `.page`",
            within: "Sources/Features/"),
        Pattern(
            texts: ["/epcis", "/dicomweb"], use: "a `StandardAPI` of the feature",
            within: "Sources/API/"),
    ]

    @Test func nothingRepeatsASharedPart() {
        var found: [Finding] = []
        for file in Repository.sources {
            for pattern in Self.patterns
            where file.path.hasPrefix(pattern.within)
                && pattern.except.map(file.path.contains) != true
            {
                for text in pattern.texts where strstr(file.text, text) != nil {
                    let line = (file.lines.firstIndex { $0.contains(text) } ?? 0) + 1
                    found.append(
                        Finding(path: file.path, line: line, what: "`\(text)`: use \(pattern.use)"))
                }
            }
        }
        expectNone(found)
    }

    /// Whether a failure means absence is for a reader to judge, so only the number is checked.
    @Test func errorsAreRarelyDiscarded() {
        let count = Repository.sources.map { SwiftCode(blanked: $0.code).offsets(of: "try?").count }
            .reduce(0, +)
        let lines = Repository.sources.map(\.lines.count).reduce(0, +)
        #expect(
            count * 100_000 <= lines * Exceptions.optionalTriesPer100000Lines,
            "\(count) times `try?`: throw the error, or use `FailureLog`")
    }
}
