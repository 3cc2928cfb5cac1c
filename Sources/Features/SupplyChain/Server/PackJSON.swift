import FHIR
import FoundationEssentials
import NodeSupport

/// The JSON of the routes under /api/v1/packs.
enum PackJSON {
    static func encode(_ value: some Encodable) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return [UInt8](try encoder.encode(value))
    }

    /// - Throws: `NodeError.badRequest`, which names the place.
    static func decode<Value: Decodable>(_ bytes: [UInt8]) throws -> Value {
        let root: JSONView
        do { root = try JSONDocument(input: bytes).root } catch {
            throw NodeError(.badRequest, error.description)
        }
        do { return try JSONDecoder().decode(Value.self, from: Data(root.rawBytes)) } catch {
            let path: [any CodingKey] =
                switch error as? DecodingError {
                case .keyNotFound(let key, let context): context.codingPath + [key]
                case .typeMismatch(_, let context), .valueNotFound(_, let context),
                    .dataCorrupted(let context):
                    context.codingPath
                default: []
                }
            let place = path.map { $0.intValue.map(String.init) ?? $0.stringValue }
            throw NodeError(
                .badRequest,
                "\(place.isEmpty ? "the body" : place.joined(separator: ".")) is missing or has "
                    + "the wrong type", hint: "see docs/guides/supply-chain.md")
        }
    }
}
