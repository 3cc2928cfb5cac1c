import FHIR
import Foundation
import LedgerCore
import NodeSupport
import Testing

@testable import HTTPKit

/// Schemas that are derived from types, and the decoding of typed request bodies.
struct TypedRouteTests {
    private enum Colour: String, Codable, CaseIterable { case red, green }
    private enum Unlisted: String, Codable { case one }

    private struct Order: Codable {
        struct Line: Codable { let count: UInt8 }

        let colour: Colour
        let lines: [Line]
        let patient: Identifier?
        @Nullable var total: Double?
    }

    @Test func everyJSONResponseDescribesItsFields() throws {
        let document = try Self.object(APIDocument.json(.standard, version: "1"))
        let components = try #require(document["components"] as? [String: [String: Any]])
        let paths = try #require(document["paths"] as? [String: [String: [String: Any]]])
        var faults = try #require(components["schemas"]).flatMap {
            Self.faults($0.value, at: $0.key)
        }
        var responses = 0
        for operation in paths.values.flatMap(\.values) {
            let name = try #require(operation["operationId"] as? String)
            faults += Self.jsonSchemas(operation["requestBody"])
                .flatMap { Self.faults($0, at: "\(name) request") }
                .filter { !$0.hasSuffix(Self.undescribed) }
            for (status, response) in try #require(operation["responses"] as? [String: Any]) {
                guard status.hasPrefix("2") else { continue }
                let schemas = Self.jsonSchemas(response)
                responses += schemas.count
                faults += schemas.flatMap { Self.faults($0, at: "\(name) \(status)") }
            }
        }
        #expect(responses > 100)
        #expect(faults.isEmpty, "\(faults.sorted().joined(separator: "\n"))")
    }

    @Test func undescribedAndUnderivableSchemasAreFound() throws {
        let schema = APISchema.object([
            ("a", APISchema.list(APISchema.any)), ("b", APISchema.of(Unlisted.self)),
            ("c", APISchema.map(APISchema.string)), ("d", APISchema.of(Order.self)),
        ])
        #expect(
            Self.faults(try Self.object(schema.json.bytes), at: "x").sorted() == [
                "x.a: \(Self.undescribed)", "x.b: Unlisted must be CaseIterable or APIDescribed",
            ])
    }

    @Test func aSchemaTellsAbsentFromNull() {
        let expected = APISchema.object([
            ("colour", APISchema.words(["red", "green"])),
            ("lines", APISchema.list(APISchema.object([("count", APISchema.integer)]))),
            ("patient?", APISchema.id), ("total", APISchema.nullable(APISchema.decimal)),
        ])
        #expect(APISchema.of(Order.self).json == expected.json)
    }

    @Test(arguments: [
        ("", "has no body"), ("{}", "lacks colour"),
        ("[]", "is not an object of the expected fields"),
        (#"{"color":"red"}"#, #"has an unknown field "color""#),
        (#"{"colour":"blue"}"#, "has an invalid value for colour"),
        (#"{"colour":"red","lines":[{}]}"#, "lacks lines[0].count"),
        (#"{"colour":"red","lines":{}}"#, "has the wrong type for lines"),
        (#"{"colour":"red","lines":[],"patient":"x"}"#, "has an invalid value for patient"),
    ])
    func aRefusalNamesTheField(_ body: String, _ problem: String) {
        let error = #expect(throws: NodeError.self) {
            try Call.decode(Order.self, from: Array(body.utf8), ignoring: [])
        }
        #expect(error?.code == .badRequest)
        #expect(error?.message == "the request \(problem)")
    }

    private static let undescribed = "no described fields"

    private static func object(_ json: [UInt8]) throws -> [String: Any] {
        try #require(try JSONSerialization.jsonObject(with: Data(json)) as? [String: Any])
    }

    /// The schemas of a request body or a response whose media type is JSON.
    private static func jsonSchemas(_ message: Any?) -> [Any] {
        let content = (message as? [String: Any])?["content"] as? [String: [String: Any]] ?? [:]
        return content.filter { $0.key.hasSuffix("/json") || $0.key.hasSuffix("+json") }
            .compactMap { $0.value["schema"] }
    }

    /// The places in a schema that allow any value or any object, without naming a standard.
    private static func faults(_ schema: Any, at place: String) -> [String] {
        guard let schema = schema as? [String: Any], schema["externalDocs"] == nil else {
            return []
        }
        if let reason = schema["x-underivable"] { return ["\(place): \(reason)"] }
        let isOpenObject =
            schema["type"] as? String == "object" && schema["additionalProperties"] == nil
            && schema["properties"] == nil
        if isOpenObject || schema.keys.allSatisfy({ $0 == "description" }) {
            return ["\(place): \(undescribed)"]
        }
        let properties = schema["properties"] as? [String: Any] ?? [:]
        var parts = schema["anyOf"] as? [Any] ?? []
        parts += ["items", "additionalProperties"].compactMap { schema[$0] }
        return properties.flatMap { faults($0.value, at: "\(place).\($0.key)") }
            + parts.flatMap { faults($0, at: place) }
    }
}
