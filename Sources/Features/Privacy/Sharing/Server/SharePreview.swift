package import CairnKit

/// The records that a share of a whole patient leaves out, wholly or in part, until somebody
/// includes them: notes, files, unknown terms, and records of money, studies and consents. It has
/// only those that the reader may read, and none with a label.
package struct SharePreview: Sendable {
    /// One record, with the words by which somebody can judge it.
    package struct Item: Sendable {
        package let row: VersionRow
        /// What it is, and what stays: `Hypertension goes without: note "Lives alone"`.
        package let summary: String
        /// Whether it has a sensitive keyword or a medicine that is not known to be ordinary, or is
        /// about money, a study or a consent.
        package let looksSensitive: Bool
    }

    /// The newest first.
    package let records: [FoundRecord]
    private let reader: RecordReader

    private static let excerptMax = 300

    /// Lists the records of a Patient and of those merged with it.
    package init(of patient: VersionRow, _ reader: RecordReader) throws {
        self.reader = reader
        let index = reader.records.index
        let subjects =
            try [index.subject(of: patient.record)]
            + index.merged(with: patient).map(\.data.subject)
        records = try subjects.compactMap(\.self).flatMap(index.found(ofSubject:)).filter {
            // An import's original repeats records, and holds whatever else the sender sent. A
            // guardianship counts only here.
            try !$0.row.deleted && !["Provenance", "RelatedPerson"].contains($0.row.type)
                && $0.data.share == nil
                && $0.data.sensitivity.isEmpty
                && (reader.access.isUnclassified($0.data)
                    || ShareSender.isPrivateAffair($0.data, in: reader.records))
                && reader.mayRead($0)
        }
        .sorted { $0.row.lastUpdatedMs > $1.row.lastUpdatedMs }
    }

    /// Opens the newest records, which counts as reading them.
    package func items(atMost count: Int = .max) async throws -> [Item] {
        var items: [Item] = []
        for found in records.prefix(count) where try reader.authorize(.opening, found) {
            let stored = try await reader.opened(found.row)
            let resource = try stored.parsed()
            let parts =
                try reader.access.unclassified(in: stored).map(\.part)
                + Unclassified.bodies(of: resource)
            let title =
                ["code", "medicationCodeableConcept", "vaccineCode", "type"]
                .compactMap { resource[$0]?.concept }.first ?? found.row.type
            let isAffair = try ShareSender.isPrivateAffair(found.data, in: reader.records)
            let isWhole = try isAffair || reader.access.isWithheld(found.data)
            let words = Set(parts.map(Self.describe)).sorted().joined(separator: "; ")
            items.append(
                Item(
                    row: found.row,
                    summary: title + (isWhole ? " stays back whole" : " goes without")
                        + (words.isEmpty ? "" : ": " + words),
                    looksSensitive: isAffair || parts.contains(where: looksSensitive)))
        }
        return items
    }

    /// The locators of the versions that a choice stands for. `all` leaves out those that look
    /// sensitive.
    ///
    /// - Parameter names: `Type/id`, or `all`.
    /// - Throws: `NodeError.unprocessable` for a record that is not in the preview.
    func chosen(_ names: [String]) async throws -> Set<Identifier> {
        let known = Dictionary(records.map { ($0.row.reference, $0.row.locator) }) { one, _ in one }
        var chosen = Set<Identifier>()
        if names.contains("all") {
            chosen.formUnion(try await items().filter { !$0.looksSensitive }.map(\.row.locator))
        }
        for name in names where name != "all" {
            guard let locator = known[name] else {
                throw NodeError(
                    .unprocessable, "\(name) is not among the records that this share keeps back",
                    hint: "the preview lists them; a sensitive record needs the patient's consent")
            }
            chosen.insert(locator)
        }
        return chosen
    }

    private func looksSensitive(_ part: Unclassified) -> Bool {
        switch part {
        case .text(let text), .file(let text), .term(let text, _, _), .name(let text, _):
            !reader.records.sensitivity.classes(ofText: text).isEmpty
        // It is unknown or sensitive, or it would not be here.
        case .medicine, .medication: true
        case .person: false
        }
    }

    private static func describe(_ part: Unclassified) -> String {
        let (kind, text) =
            switch part {
            case .text(let text): ("note", text)
            case .file(let title): ("file", title)
            case .term(let text, _, let code): text.isEmpty ? ("code", code) : ("text", text)
            case .name(let text, _), .person(let text): ("text", text)
            case .medicine(let name, _): ("medicine", name)
            case .medication(let id): ("medicine", "Medication/\(id)")
            }
        let excerpt = text.count > excerptMax ? String(text.prefix(excerptMax)) + "…" : text
        return text.isEmpty ? kind : "\(kind) \"\(excerpt)\""
    }
}
