package import AccessAudit
import AccessPolicy
import Contracts
package import LedgerCore
import NodeSupport
import Proofs
import RecordStore

extension CairnNode {
    /// The subject id by which audit events refer to a patient.
    ///
    /// - Throws: `NodeError.notFound`.
    package func subject(ofPatient id: String) throws -> Identifier {
        let found = try records.index.found(type: "Patient", fhirID: id)
        guard let subject = found?.data.subject else {
            throw NodeError(.notFound, "this node has no patient with this id")
        }
        return subject
    }

    /// A record as FHIR names it, `Type/id`; `nil` where it is private, or not here any more.
    package func reference(of record: Identifier) throws -> String? {
        try records.index.current(record: record).flatMap { $0.isPrivate ? nil : $0.reference }
    }

    /// The `Patient/id` of an audit event's subject; `nil` if the patient is no longer here.
    package func reference(ofSubject subject: Identifier) throws -> String? {
        try records.index.records(ofSubject: subject, type: "Patient").first?.reference
    }

    /// The `Patient/id` that a record (`Type/id`) is about; `nil` if either is not here.
    package func patient(ofRecord reference: String) throws -> String? {
        let parts = reference.split(separator: "/").map(String.init)
        guard parts.count == 2,
            let found = try records.index.found(type: parts[0], fhirID: parts[1]),
            let subject = found.data.subject
        else { return nil }
        return try self.reference(ofSubject: subject)
    }

    private static let listPauseMs = 50
    /// The thread for scanning years of audit events, so that other requests do not wait.
    static let lists = SerialThread("cairn.lists")

    /// A page of a patient's matching audit events, newest first. It may have to scan all of them.
    ///
    /// - Parameter before: the cursor from the previous page.
    package func searchReceipts(
        of subject: Identifier, newest count: Int, before: UInt64?,
        where isWanted: (WireAccessReceipt) throws -> Bool
    ) async throws -> AccessLog.Page {
        try await withTaskExecutorPreference(CairnNode.lists) {
            try access.log.receipts(of: subject, newest: count, before: before, where: isWanted)
        }
    }

    /// A file of all reads of a patient's records at this node, with a proof of completeness. See
    /// docs/guides/audit-log.md.
    ///
    /// - Parameters:
    ///   - subject: the patient, as `Sidecar.patient` names them.
    ///   - isTheirs: whether it is for the patient, who sees some events late.
    ///   - showsReaders: whether it says who read.
    /// - Throws: `NodeError.unavailable` if no root covering the events reaches the ledger in time.
    package func accessList(
        of subject: Identifier, isTheirs: Bool = false, showsReaders: Bool = true
    ) async throws -> [UInt8] {
        let receipts = try await access.log.commit()
        let key = StateKey.accessRoot(of: identity.node).bytes
        let end = ContinuousClock.now + .milliseconds(ProofMaker.waitMs)
        while true {
            // The proof may show an older audit root until the next state root is computed.
            let proof = try await proofs.proof(ofState: key)
            let file = try await withTaskExecutorPreference(CairnNode.lists) {
                try access.log.list(
                    of: subject, proof: proof, covering: receipts, showsReaders: showsReaders,
                    withheld: { isTheirs ? try access.withheld($0) : nil }
                ).map { AccessListFile.bytes($0) }
            }
            if let file { return file }
            guard ContinuousClock.now < end else {
                throw NodeError(
                    .unavailable,
                    "the members have not yet cosigned a root that covers these audit events",
                    hint: "try again in a moment")
            }
            try await Task.sleep(for: .milliseconds(CairnNode.listPauseMs))
        }
    }
}
