import CairnKit
import FoundationEssentials
import ImagingParser

/// The DICOM JSON and the frame positions of instances that were stored together, by digest. It is
/// computed once, so that the metadata of a series takes a few reads and no parsing of DICOM.
struct MetadataFile: Sendable {
    private let entries: [String: JSONView]

    /// A request for one frame reads the whole file, so it stays small.
    static let instancesMax = 50

    private static let damaged = NodeError(
        .conflict, "the ImagingStudy names metadata that does not describe this instance",
        hint: "restore the version of the ImagingStudy from before it was edited")

    /// The transaction entry that stores one.
    static func entry(_ instances: [IncomingInstance], fullURL: String) -> JSONObject {
        var file = JSONObject()
        for instance in instances {
            let frames = instance.frames.map { $0.flatMap { [$0.lowerBound, $0.upperBound] } }
            let described = JSONObject([
                "links": JSONValue.keeping(instance.metadata.links),
                "frames": JSONValue.keeping(frames),
                "attributes": JSONValue.raw(instance.metadata.bytes[...]),
            ])
            file.add(instance.digest, described)
        }
        return entry(file, fullURL: fullURL)
    }

    /// The transaction entry of a copy that describes only some of the files.
    func entry(keeping files: [InstanceFile], fullURL: String) -> JSONObject {
        var copy = JSONObject()
        for file in files {
            copy.add(file.digest, entries[file.digest].map { JSONValue.raw($0.rawBytes) })
        }
        return Self.entry(copy, fullURL: fullURL)
    }

    private static func entry(_ file: JSONObject, fullURL: String) -> JSONObject {
        let data = Data(file.bytes).base64EncodedString()
        return .creating(
            "Binary", JSONObject(["contentType": "application/json", "data": data]),
            fullURL: fullURL)
    }

    init(_ reference: String, _ reader: RecordReader) async throws {
        let id = Attachments.file(at: reference)?.id ?? ""
        let stored = try await reader.read(type: "Binary", id: id)
        guard let text = (try? JSONDocument(parsing: stored.content))?.root["data"]?.utf8,
            let data = Data(base64Encoded: Data(text)),
            let document = try? JSONDocument(
                parsing: [UInt8](data), limits: JSONLimits(nodes: .max))
        else { throw Self.damaged }
        entries = Dictionary(document.root.members.map { ($0.key.string ?? "", $0.value) }) { $1 }
    }

    /// Appends an instance's DICOM JSON.
    ///
    /// - Parameter bulkURL: what precedes the path of each bulk value. It needs no JSON escapes.
    func append(_ file: InstanceFile, bulkURL: String, to output: inout [UInt8]) throws {
        guard let entry = entries[file.digest], var rest = entry["attributes"]?.rawBytes else {
            throw Self.damaged
        }
        var done = 0
        for offset in entry.items("links").compactMap(\.integer) where offset >= done {
            output += rest.prefix(offset - done)
            output += bulkURL.utf8
            rest = rest.dropFirst(offset - done)
            done = offset
        }
        output += rest
    }

    /// The pieces of each frame in the stored file; empty where only parsing the file finds them.
    func frames(of file: InstanceFile, sizeBytes: Int) -> [[Range<Int>]] {
        (entries[file.digest]?.items("frames") ?? []).map { frame in
            let ends = frame.elements.map { min(max($0.integer ?? 0, 0), sizeBytes) }
            return (0..<ends.count / 2).map { ends[2 * $0]..<max(ends[2 * $0], ends[2 * $0 + 1]) }
        }
    }
}
