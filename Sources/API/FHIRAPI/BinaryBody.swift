import FHIR
import HTTPKit
import HTTPTypes
import NodeSupport

/// What a body sent to /fhir/Binary is (http://hl7.org/fhir/R4/binary.html#rest): a Binary resource
/// in JSON is that resource, and everything else, other resources too, is the content of a file.
enum BinaryBody {
    /// Bytes at the start of a long body in which its resource type is looked for.
    static let startBytes = 1_024

    /// Whether the head of the request leaves open that the body is a Binary resource. A part of a
    /// resumable upload is not, nor is plain JSON that its author stamped as a file.
    static func mayBeResource(_ call: Call) -> Bool {
        let isLast = UploadFields.flag(call.header(.uploadComplete))
        if ContentNegotiation.isFHIRJSONBody(call) { return isLast != false }
        return isLast == nil && call.header(.cairnStamp) == nil
            && (try? ContentNegotiation.requireJSONBody(call)) != nil
    }

    /// Whether a whole body is handled as a resource. What claims to be FHIR JSON and is no
    /// resource at all is, too, and so is refused.
    static func isResource(_ body: [UInt8], _ call: Call) -> Bool {
        guard let type = (try? JSONDocument(input: body))?.root["resourceType"]?.string else {
            return ContentNegotiation.isFHIRJSONBody(call)
        }
        return type == "Binary"
    }

    /// Refuses a body that is too long to be parsed and begins as a Binary resource: as a file, its
    /// JSON would be stored in place of its data.
    static func requireFile(startingWith start: [UInt8]) throws {
        let text = ByteOrderMark.dropped(Array(start.prefix(startBytes))).filter { $0 > 0x20 }
        guard text.starts(with: #"{"resourceType":"Binary""#.utf8) else { return }
        throw NodeError(
            .tooLarge,
            "a Binary resource must not exceed \(GatewayLimits.jsonBodyBytesMax >> 20) MiB",
            hint: "upload its data as raw bytes, under their own Content-Type")
    }
}
