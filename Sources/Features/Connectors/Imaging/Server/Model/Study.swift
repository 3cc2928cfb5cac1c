import CairnKit
import ImagingParser

/// An ImagingStudy, with the instances whose files this node has.
struct Study: Sendable {
    static let type = "ImagingStudy"
    static let uidSystem = "urn:dicom:uid"

    let row: VersionRow
    let json: JSONView
    let attributes: Attributes
    /// In the order of their numbers.
    let series: [Series]

    struct Series: Sendable {
        let uid: String
        let json: JSONView
        /// In the order of their numbers.
        let instances: [Instance]

        var attributes: Attributes { Attributes(keptIn: json) }
    }

    struct Instance: Sendable {
        let series, uid: String
        /// The newest.
        let file: InstanceFile
        /// An instance that is sent again with other bytes keeps each file. Oldest first.
        let files: [InstanceFile]
        let json: JSONView

        var sopClass: String {
            String((json["sopClass"]?["code"]?.string ?? "").trimmingPrefix("urn:oid:"))
        }
    }

    init(_ stored: StoredVersion) throws { self.init(stored.row, try stored.parsed()) }

    init(_ row: VersionRow, _ json: JSONView) {
        func ordered(_ elements: [JSONView]) -> [(uid: String, json: JSONView)] {
            elements.map { (number: $0["number"]?.integer ?? .max, json: $0) }
                .sorted { $0.number < $1.number }
                .compactMap { one in one.json["uid"]?.string.map { ($0, one.json) } }
        }
        self.row = row
        self.json = json
        attributes = Attributes(keptIn: json)
        series = ordered(json.items("series")).compactMap { series in
            let instances = ordered(series.json.items("instance")).compactMap { uid, json in
                let files = json.extensions(InstanceFile.url).compactMap(InstanceFile.init)
                return files.last.map {
                    Instance(series: series.uid, uid: uid, file: $0, files: files, json: json)
                }
            }
            return instances.isEmpty
                ? nil : Series(uid: series.uid, json: series.json, instances: instances)
        }
    }

    /// The StudyInstanceUID; empty until an instance is stored.
    var uid: String { attributes[.study].flatMap { DICOMFile.isUID($0.utf8) ? $0 : nil } ?? "" }
    var instances: [Instance] { series.flatMap(\.instances) }
    /// The digests of the files that the study has received, including rejected ones.
    var digests: Set<String> {
        Set(instances.flatMap(\.files).map(\.digest)).union(rejected.digests)
    }
    var rejected: RejectedInstances { RejectedInstances(json) }
    var patient: String? { json.reference("subject")?.literal }
    var isWithdrawn: Bool { json.isEnteredInError }
    /// Whether it holds only rejections, so that its next instance starts it anew.
    var isEmptied: Bool { series.isEmpty && !rejected.digests.isEmpty }
    /// Whether DICOMweb has anything of it.
    var isServed: Bool { !isWithdrawn && !series.isEmpty && !uid.isEmpty }

    /// Whether an instance describes its patient as the study's first one did. Either may lack the
    /// issuer, which only some senders supply.
    func hasPatient(of instance: IncomingInstance) -> Bool {
        isServed
            && Attributes.ofPatient.allSatisfy { tag in
                let values = [attributes[tag], instance.attributes[tag]]
                return values[0] == values[1] || tag == .issuerOfPatientID && values.contains(nil)
            }
    }
}

/// The extension by which an instance in an ImagingStudy names its file and its metadata.
struct InstanceFile: Sendable {
    static let url = "urn:cairn:dicom-file"
    static let mediaType = "application/dicom"
    private static let typePrefix = "\(mediaType); transfer-syntax="

    /// References to Binaries.
    let content: String
    var metadata: String
    let syntax: TransferSyntax
    /// The first 128 bits of the file's SHA-256, in hex: its key in the metadata.
    let digest: String
    /// See `DICOMFile.revision`.
    let revision: String?

    var contentType: String { Self.typePrefix + syntax.uid }

    var asExtension: JSONObject {
        let attachment = JSONObject(["contentType": contentType, "url": content])
        var parts = [
            JSONObject(["url": "content", "valueAttachment": attachment]),
            JSONObject(["url": "metadata", "valueAttachment": JSONObject(["url": metadata])]),
            JSONObject(["url": "digest", "valueString": digest]),
        ]
        if let revision { parts.append(JSONObject(["url": "revision", "valueString": revision])) }
        return JSONObject(["url": Self.url, "extension": parts])
    }
}

extension InstanceFile {
    init(_ instance: IncomingInstance, content: String, metadata: String) {
        self.init(
            content: content, metadata: metadata, syntax: instance.syntax, digest: instance.digest,
            revision: instance.revision)
    }

    init?(_ json: JSONView) {
        let attachment = json.extensions("content").first?["valueAttachment"]
        guard let content = attachment?["url"]?.string,
            let syntax = attachment?["contentType"]?.utf8.dropFirst(Self.typePrefix.utf8.count),
            DICOMFile.isUID(syntax),
            let metadata = json.extensions("metadata").first?["valueAttachment"]?["url"]?.string,
            let digest = json.extensions("digest").first?["valueString"]?.string
        else { return nil }
        self.init(
            content: content, metadata: metadata,
            syntax: TransferSyntax(String(decoding: syntax, as: UTF8.self)), digest: digest,
            revision: json.extensions("revision").first?["valueString"]?.string)
    }
}
