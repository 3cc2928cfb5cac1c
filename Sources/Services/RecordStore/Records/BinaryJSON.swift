import FHIR
import FoundationEssentials
import NodeSupport

/// A Binary that was sent as a JSON resource, and is stored as one.
package enum BinaryJSON {
    /// Its decoded data, and its `contentType` as it was sent.
    package static func content(_ json: [UInt8]) throws -> (bytes: [UInt8], mediaType: String) {
        guard let root = try? JSONDocument(parsing: json).root else {
            throw NodeError(.damaged, "the stored Binary is not valid JSON")
        }
        let text = root["data"].map { Data($0.utf8) } ?? Data()
        guard let data = Data(base64Encoded: text, options: .ignoreUnknownCharacters) else {
            throw NodeError(
                .notAcceptable, "the Binary's data is not valid base64",
                hint: "send Accept: application/fhir+json")
        }
        return ([UInt8](data), root["contentType"]?.string ?? "")
    }
}
