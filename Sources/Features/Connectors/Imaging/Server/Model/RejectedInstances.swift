import CairnKit

/// What an ImagingStudy remembers of its rejection notes, so that an instance stays hidden whenever
/// it arrives.
struct RejectedInstances {
    static let url = "urn:cairn:dicom-rejected"
    static let warning = "A rejection note names this instance, so it is stored but not served."
    /// Keeps each extension far below the longest FHIR string.
    private static let digestsPerExtension = 10_000

    /// Of the rejected UIDs, and of the files that came under them.
    var digests: Set<String>

    init(_ study: JSONView?) {
        let lists = study?.extensions(Self.url).compactMap { $0["valueString"]?.string } ?? []
        digests = Set(lists.flatMap { $0.split(separator: " ") }.map(String.init))
    }

    func contains(uid: String) -> Bool { !digests.isEmpty && digests.contains(Self.digest(uid)) }

    var asExtensions: [JSONObject] {
        let all = digests.sorted()
        return stride(from: 0, to: all.count, by: Self.digestsPerExtension).map {
            let list = all[$0...].prefix(Self.digestsPerExtension).joined(separator: " ")
            return JSONObject(["url": Self.url, "valueString": list])
        }
    }

    /// 128 bits in hex, like the digest of a file.
    static func digest(_ text: String) -> String {
        String("\(Digest.sha256(Array(text.utf8)))".prefix(32))
    }
}
