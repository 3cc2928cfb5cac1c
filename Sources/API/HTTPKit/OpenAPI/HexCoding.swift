package import LedgerCore

/// A value that the API's JSON writes as lowercase hexadecimal digits.
package protocol HexCodable: Codable, APIDescribed, CustomStringConvertible {
    init?(hex: String)
}

extension HexCodable {
    package init(from decoder: any Decoder) throws {
        guard let value = Self(hex: try String(from: decoder)) else {
            throw DecodingError.dataCorrupted(
                .init(codingPath: decoder.codingPath, debugDescription: "expected hex digits"))
        }
        self = value
    }

    package func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}

extension Digest: HexCodable {
    package static var schema: JSONSchema? { APISchema.digest }
    package static var sample: Digest? { .zero }
}

extension Identifier: HexCodable {
    package static var schema: JSONSchema? { APISchema.id }
    package static var sample: Identifier? { Identifier(hex: String(repeating: "0", count: 32)) }
}
