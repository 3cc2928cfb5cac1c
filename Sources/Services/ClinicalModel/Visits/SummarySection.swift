import Contracts
import FHIR
import LedgerCore
import NodeSupport
package import RecordStore

/// What a visit's summary or a discharge letter says of one record, in the reader's language.
package struct SummaryLine: Sendable {
    package let stored: StoredVersion
    /// That record, and the others that the line tells of.
    package let sources: [StoredVersion]
    package let title, detail: String

    package init(
        _ stored: StoredVersion, _ title: String, _ details: [String?] = [],
        mentioning others: [StoredVersion] = []
    ) {
        self.stored = stored
        self.title = title
        sources = [stored] + others
        detail = details.compactMap(\.self).joined(separator: " · ")
    }

    package var text: String { detail.isEmpty ? title : "\(title) · \(detail)" }

    /// The sensitivity classes of all that it tells of, also of a Medication that it names.
    package func classes(in records: Records) async throws -> Set<String> {
        var classes = Set<String>()
        for source in sources {
            let found = try records.index.found(record: source.row.record)
            let medicine = try await records.medicine(of: source)
            classes.formUnion(source.sidecar.sensitivity.codes)
            classes.formUnion(found?.data.sensitivity.codes ?? [])
            classes.formUnion(medicine?.classes.codes ?? [])
        }
        return classes
    }
}

/// The lines under one heading.
package struct SummarySection: Sendable {
    package let title: String
    package var lines: [SummaryLine]
    /// Sentences that follow them, such as that some are left out.
    package var notes: [String]

    package init(_ title: String, _ lines: [SummaryLine], notes: [String] = []) {
        self.title = title
        self.lines = lines
        self.notes = notes
    }

    package var isEmpty: Bool { lines.isEmpty && notes.isEmpty }

    /// As plain text.
    package var text: String {
        ([title] + lines.map { "- \($0.text)" } + notes).joined(separator: "\n")
    }
}
