import FHIR
import LedgerCore

/// The versions of a resource on the node, newest first.
struct StoredHistory: Sendable {
    /// A deletion has no resource.
    private var versions: [(number: UInt32, resource: JSONView?)] = []

    /// Reads all pages of the history; it is empty for an unknown resource.
    init(of target: String, _ client: CairnHTTPClient) async throws {
        var next: String? = "\(target)/_history?_count=100"
        while let page = next {
            let request = ClientRequest(.get, page, headers: [("Accept", Loader.fhirJSON)])
            let response: ClientResponse
            do { response = try await client.send(request) } catch ClientError.notFound { return }
            guard let bundle = response.json else {
                throw ClientError.unexpected(what: "the history is not JSON")
            }
            for entry in bundle.items("entry") {
                guard let number = Self.version(inTag: entry["response"]?["etag"]?.string) else {
                    continue
                }
                versions.append((number, entry["resource"]))
            }
            next = RequestTarget.nextPage(of: bundle, prefix: client.server.path)
        }
    }

    /// The number in an entity tag such as `W/"3"`.
    static func version(inTag tag: String?) -> UInt32? {
        tag.flatMap { UInt32($0.filter(\.isNumber)) }
    }

    var newestNumber: UInt32? { versions.first?.number }

    /// `nil` if the resource is deleted or unknown.
    var current: JSONView? { versions.first?.resource }

    /// The source of the current version, if a load wrote it and nobody has changed it since.
    var untouchedSource: SourceVersion? {
        guard let current, let source = SourceVersion(taggedOn: current) else { return nil }
        let number = SourceVersion.loadedVersion(of: current)
        guard let loaded = versions.first(where: { $0.number == number })?.resource else {
            return nil
        }
        // The node itself may write the same content again, to file it with its patient.
        let comparison = HeldComparison(sent: loaded, held: current)
        return comparison.isEqual && comparison.conditional.isEmpty ? source : nil
    }

    /// Whether a version was loaded from this source, or is this node's own that was exported.
    func contains(_ source: SourceVersion) -> Bool {
        versions.compactMap(\.resource).contains {
            SourceVersion(taggedOn: $0) == source || SourceVersion(statedBy: $0) == source
        }
    }

    /// The node's version that was loaded from the source's version with this id.
    func number(ofSource id: String) -> UInt32? {
        versions.compactMap(\.resource).first { SourceVersion(taggedOn: $0)?.id == id }
            .map(SourceVersion.loadedVersion)
    }
}
