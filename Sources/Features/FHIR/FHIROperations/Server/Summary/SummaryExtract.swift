package import CairnKit

/// A patient summary for a reader who cannot ask for the rest of the record.
package struct SummaryExtract: Codable, Sendable {
    /// A stored resource in the document.
    package struct Entry: Codable, Sendable {
        package let reference: String
        package let record: Identifier
        package let version: UInt32
        let isDisputed: Bool
        /// Whether it is a current medicine that a clinician has reported as stopped.
        package internal(set) var isReportedStopped: Bool

        /// How another member's records refer to it.
        var sharedReference: String { "\(reference.prefix { $0 != "/" })/\(record)" }
    }

    private struct Section: Codable {
        let title: String
        let references: [String]
    }

    /// The document Bundle.
    package let json: String
    /// The Patient comes first.
    package internal(set) var entries: [Entry]
    private let sections: [Section]

    /// Composes it from the readable records that `includes` accepts. It never says "none known".
    ///
    /// - Parameter gap: a sentence on what may be missing, for every section.
    package init(
        of patient: StoredVersion, _ reader: RecordReader, base: String, gap: String,
        includes: @escaping (FoundRecord) throws -> Bool
    ) async throws {
        var document = try await OperationHandler.summary(
            of: patient, reader, base: (nil, base), gaps: [gap], only: includes
        ) { _ in [:] }
        json = String(decoding: document.json(), as: UTF8.self)
        entries = document.records.map(\.row).map {
            Entry(
                reference: $0.reference, record: $0.record, version: $0.version,
                isDisputed: document.disputed.contains($0.record),
                isReportedStopped: document.reportedStopped.contains($0.record))
        }
        sections = document.tables.map {
            Section(title: $0.title, references: $0.rows.map { Self.reference($0.resource) })
        }
    }

    /// Equal for two summaries that list the same versions in the same way.
    package var fingerprint: Digest {
        let parts =
            entries.map { "\($0.record) \($0.version) \($0.isDisputed) \($0.isReportedStopped)" }
            .sorted()
            + sections.flatMap { [$0.title] + $0.references.sorted() }
        return .sha256(Array(parts.joined(separator: "\n").utf8))
    }

    /// The document's resources by `Type/id`.
    package func resources() throws -> [String: JSONView] {
        let all = try JSONDocument(input: Array(json.utf8)).root.items("entry")
            .compactMap { $0["resource"] }
        return Dictionary(all.map { (Self.reference($0), $0) }) { first, _ in first }
    }

    /// Each section's rows: name, details, status and date. They are worded from the resources,
    /// which can be proved, and not from the sender's narrative.
    package func tables(_ cultures: Cultures) throws -> [(
        title: String, rows: [(reference: String, cells: [String])]
    )] {
        let resources = try resources()
        let organisms = cultures.organisms(among: resources)
        let disputed = Set(entries.filter(\.isDisputed).map(\.reference))
        let stopped = Set(entries.filter(\.isReportedStopped).map(\.reference))
        func cells(_ reference: String) -> [String] {
            guard let resource = resources[reference] else { return [reference, "missing"] }
            let item = SummaryNarrative.Item(
                resource: resource, source: nil, isDisputed: disputed.contains(reference),
                isReportedStopped: stopped.contains(reference), organism: organisms[reference])
            return SummaryNarrative.cells(of: item) { resources[$0] }
        }
        return sections.map { ($0.title, $0.references.map { ($0, cells($0)) }) }
    }

    /// Whether an entry says what its author wrote, apart from ids, `meta` and literal references,
    /// which the server assigns.
    package static func entry(_ entry: JSONView, matches original: [UInt8]) throws -> Bool {
        let completed = SummaryEntry.completing(
            try JSONDocument(input: original).root, patient: .reference("Patient"))
        return try leaves(JSONDocument(parsing: completed.bytes).root).sorted()
            == leaves(entry).sorted()
    }

    private static func leaves(_ value: JSONView, at path: String = "") -> [String] {
        if ["/id", "/meta"].contains(path) { return [] }
        if let text = value.scalarText {
            return [path.hasSuffix("/reference") ? path : "\(path)=\(text)"]
        }
        return value.kind == .object
            ? value.members.flatMap { leaves($0.value, at: "\(path)/\($0.key.string ?? "")") }
            : value.elements.enumerated().flatMap { leaves($1, at: "\(path)/\($0)") }
    }

    private static func reference(_ resource: JSONView) -> String {
        "\(resource.resourceType ?? "")/\(resource["id"]?.string ?? "")"
    }
}
