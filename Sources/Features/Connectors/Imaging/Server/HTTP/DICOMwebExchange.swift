import CairnKit
import ImagingParser

/// One DICOMweb request (PS3.18). Its path arguments are study, series and instance, in this order.
struct DICOMwebExchange: RouteHandler {
    let context: RouteContext
    let reader: RecordReader
    let studies: StudySearch
    /// Those of the `accept` parameter (PS3.18 section 8.3.3.1), or else of the header.
    let accepted: [ParameterizedMediaType]

    static let json = "application/dicom+json"

    init(context: RouteContext) throws {
        let call = context.call
        self.context = context
        reader = try context.reader
        let root =
            call.address.said
            ?? ServiceRoot.url(
                origin: call.origin, fields: call.head.headerFields,
                port: context.handlers.configuration.port)
        studies = StudySearch(reader: reader, root: root)
        // Clients leave the plus of a media type unescaped, so it arrives as a blank.
        let asked = try call.parameters().filter { $0.name == "accept" && !$0.value.isEmpty }
            .map { $0.value.replacing("dicom json", with: "dicom+json") }
        accepted = ParameterizedMediaType.accepted(
            asked.isEmpty ? call.header(.accept) : asked.joined(separator: ","))
        guard call.arguments.prefix(3).allSatisfy({ DICOMFile.isUID($0.utf8) }) else {
            throw NodeError(
                .badRequest, "the path contains an invalid UID",
                hint: "a UID has at most 64 digits and dots")
        }
    }

    /// The URL of a study, series or instance.
    func url(_ uids: String...) -> String { studies.url(uids) }

    /// The media type under which the client takes DICOM JSON.
    func jsonType() throws -> String {
        for range in accepted {
            if let type = [Self.json, "application/json"].first(where: range.includes) {
                return type
            }
        }
        throw Self.notAcceptable(Self.json)
    }

    static func notAcceptable(_ offer: String) -> NodeError {
        NodeError(
            .notAcceptable, "none of the media types in Accept is available for this resource",
            hint: "send Accept: \(offer)")
    }

    /// The study in the path, and those of its instances that the path names; at least one.
    func instances() async throws -> (study: Study, instances: [Study.Instance]) {
        let study = try await reader.studies.study(uid: call.argument(0))
        let uids = call.arguments
        let instances = study.series.filter { uids.count < 2 || $0.uid == uids[1] }
            .flatMap(\.instances).filter { uids.count < 3 || $0.uid == uids[2] }
        guard !instances.isEmpty else {
            throw NodeError(
                .notFound, "the study has no such \(uids.count < 3 ? "series" : "instance")")
        }
        return (study, instances)
    }

    /// A whole file, once there is memory for it and for what is made of it.
    func bytes(_ file: StoredFile) async throws -> [UInt8] {
        guard !file.isStreamed else { throw LargeFile.onlyAsStored }
        try await call.accessContext.lease?.reserve(2 * file.sizeBytes)
        return try await reader.head(of: file, bytes: file.sizeBytes)
    }
}
