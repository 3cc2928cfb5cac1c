import AccessPolicy
import HTTPKit
import HTTPTypes
import ImagingParser
import NodeSupport
import RecordStore

/// One DICOMweb request (PS3.18). Its path arguments are study, series and instance, in this order.
struct DICOMwebExchange: RouteHandler {
    let context: RouteContext
    let reader: RecordReader
    private let root: String

    static let json = "application/dicom+json"

    init(context: RouteContext) throws {
        let call = context.call
        (self.context, reader) = (context, try context.reader)
        root =
            call.address.said
            ?? ServiceRoot.url(
                origin: call.origin, fields: call.head.headerFields,
                port: context.handlers.configuration.port)
        guard call.arguments.prefix(3).allSatisfy({ DICOMFile.isUID($0.utf8) }) else {
            throw NodeError(
                .badRequest, "the path contains an invalid UID",
                hint: "a UID has at most 64 digits and dots")
        }
    }

    var accepted: [ParameterizedMediaType] { ParameterizedMediaType.accepted(call.header(.accept)) }

    /// The URL of a study, series or instance.
    func url(_ uids: String...) -> String {
        zip(["studies", "series", "instances"], uids)
            .reduce(root + "/dicomweb") { "\($0)/\($1.0)/\($1.1)" }
    }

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
        let (study, uids) = (try await reader.study(uid: call.argument(0)), call.arguments)
        let instances = study.series.filter { uids.count < 2 || $0.uid == uids[1] }
            .flatMap(\.instances).filter { uids.count < 3 || $0.uid == uids[2] }
        guard !instances.isEmpty else {
            throw NodeError(
                .notFound, "the study has no such \(uids.count < 3 ? "series" : "instance")")
        }
        return (study, instances)
    }

    /// Decides about an instance's file, and audits the read.
    func stored(_ file: InstanceFile) async throws -> StoredFile {
        let stored = try await reader.file(id: Attachments.file(at: file.content)?.id ?? "")
        guard stored.sidecar.form.isFile, stored.sizeBytes <= DICOMLimits.instanceBytesMax else {
            throw NodeError(.notFound, "the ImagingStudy names a Binary that is no DICOM file")
        }
        return stored
    }

    /// A whole file, once there is memory for it and for what is made of it.
    func bytes(_ file: StoredFile) async throws -> [UInt8] {
        try await call.accessContext.lease?.reserve(2 * file.sizeBytes)
        return try await reader.head(of: file, bytes: file.sizeBytes)
    }

    /// Hands each instance's DICOM JSON to `take`, and reads each metadata file once.
    func forEachMetadata(
        _ instances: [Study.Instance], of study: Study,
        _ take: (Study.Instance, [UInt8]) async throws -> Void
    ) async throws {
        var remaining = Dictionary(instances.map { ($0.file.metadata, 1) }, uniquingKeysWith: +)
        var open: [String: MetadataFile] = [:]
        let base = url(study.uid)
        for instance in instances {
            let name = instance.file.metadata
            let file =
                if let file = open[name] { file } else { try await MetadataFile(name, reader) }
            remaining[name, default: 0] -= 1
            open[name] = remaining[name] == 0 ? nil : file
            var json: [UInt8] = []
            let bulk = "\(base)/series/\(instance.series)/instances/\(instance.uid)/bulk/"
            try file.append(instance.file, bulkURL: bulk, to: &json)
            try await take(instance, json)
        }
    }
}
