package import FHIR

/// What the author of a stored record is told about it, such as a prescription's safety alert.
package struct WriteWarning: Sendable {
    /// Has no patient data, so that a header can carry it.
    package let summary: String
    /// The alert, if the author may read the records that it quotes.
    let detail: String?

    package init(_ summary: String, detail: String? = nil) {
        self.summary = summary
        self.detail = detail
    }

    package var text: String { summary + (detail.map { " " + $0 } ?? "") }
    package var issue: Issue { Issue(.businessRule, severity: .warning, text) }
}

extension WriteRequest {
    /// Checks what was just committed, and adds the warnings. Single writes and bundles both end
    /// here, so no interface can store a prescription unchecked.
    func checked(_ outcomes: [WriteOutcome]) async -> [WriteOutcome] {
        let rows = outcomes.filter { $0.effect != .unchanged }.compactMap(\.row)
        reader?.didStore(rows)
        guard let reader, !isReviewed else { return outcomes }
        let warnings = await reader.check(written: rows)
        guard !warnings.isEmpty else { return outcomes }
        return outcomes.map { outcome in
            var outcome = outcome
            outcome.warnings = outcome.row.flatMap { warnings[$0.record] } ?? []
            return outcome
        }
    }

    /// The same for a bundle's entries.
    func checked(_ bundle: BundleOutcome) async -> BundleOutcome {
        var written = await checked(bundle.written)[...]
        let entries = bundle.entries.map { entry in
            if case .written = entry { EntryOutcome.written(written.removeFirst()) } else { entry }
        }
        return BundleOutcome(
            kind: bundle.kind, entries: entries, transaction: bundle.transaction,
            isReplay: bundle.isReplay)
    }
}
