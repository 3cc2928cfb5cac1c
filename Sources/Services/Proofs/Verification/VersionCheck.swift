import FHIR
import FHIRSearch
import LedgerCore
import LedgerRuntime
import RecordStore
import Vault

/// Compares versions rebuilt from fragments with what the chain committed to.
struct VersionCheck {
    let expected: [Identifier: CommittedVersion]
    /// By record: what the index must hold of it.
    private(set) var seen: [Identifier: [CheckedVersion]] = [:]

    let contributors: [any IndexContributor.Type]
    let parameters: SearchParameters

    mutating func check(
        _ locator: Identifier, _ result: Result<InspectedVersion, any Error>,
        _ report: inout VerificationReport
    ) {
        guard let committed = expected[locator] else { return }
        let place = "record \(committed.record) version \(committed.version), locator \(locator)"
        do {
            let version = try result.get()
            guard holds(committed.commitment, version) else {
                report.damage("records", place, "the content does not match its commitment")
                return
            }
            let sidecar = try Sidecar(bytes: version.sidecar)
            guard sidecar.record == committed.record, sidecar.version == committed.version else {
                report.damage(
                    "records", place, "the stored metadata (sidecar) belongs to another version")
                return
            }
            let content = version.content ?? []
            let indexed = try IndexedVersion(
                sidecar: sidecar, content: content, locator: locator, contributors: contributors,
                parameters: parameters)
            let overlooked = try sidecar.overlookedPatient(in: content)
            seen[committed.record, default: []].append(
                CheckedVersion(
                    committed: committed, indexed: indexed, isOverlooked: overlooked != nil))
        } catch {
            report.damage(
                "records", place, "the version cannot be rebuilt from fragments: \(error)")
        }
    }

    /// Whether a version is what was committed to. The vault knows bytes, not elements.
    private func holds(_ commitment: Commitment, _ version: InspectedVersion) -> Bool {
        guard commitment.scheme == .elements, let content = version.content else {
            return version.commitment == commitment
        }
        return commitment.opens(content, secret: version.secret) {
            ElementLines.visit(content, $0)
        }
    }
}

/// A version that was rebuilt and matches its commitment.
struct CheckedVersion {
    private(set) var committed: CommittedVersion
    let row: VersionRow
    let patient: Identifier?
    /// Whether an earlier release missed its patient, so that only the index records them.
    let isOverlooked: Bool
    let access: AccessedData
    /// Digest of its search entries, kept instead of them to save memory.
    let entries: Digest

    init(committed: CommittedVersion, indexed: IndexedVersion, isOverlooked: Bool) {
        self.committed = committed
        self.isOverlooked = isOverlooked
        row = indexed.row
        patient = indexed.patient
        access = indexed.access
        entries = IndexCheck.digest(indexed.entries)
    }

    /// The version as an index at a height has it, if at all.
    ///
    /// - Parameter ahead: the locators that the index took from the outbox, before their block.
    func indexed(through height: UInt64, ahead: Set<Identifier>) -> CheckedVersion? {
        guard committed.height > height else { return self }
        var pending = self
        pending.committed.height = PendingWrites.height
        return ahead.contains(row.locator) ? pending : nil
    }
}
