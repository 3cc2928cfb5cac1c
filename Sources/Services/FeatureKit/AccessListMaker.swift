package import AccessAudit
import AccessPolicy
package import Contracts
package import LedgerCore
import NodeSupport
import Proofs
import RecordStore

extension CairnNode {
    /// A patient as receipts name them.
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

    /// A patient whom receipts name, as `Patient/id`; `nil` where they are not here any more.
    package func reference(ofSubject subject: Identifier) throws -> String? {
        try records.index.records(ofSubject: subject, type: "Patient").first?.reference
    }

    /// The patient whom a record is about, both as FHIR names them; `nil` where one is not here.
    package func patient(ofRecord reference: String) throws -> String? {
        let parts = reference.split(separator: "/").map(String.init)
        guard parts.count == 2,
            let found = try records.index.found(type: parts[0], fhirID: parts[1]),
            let subject = found.data.subject
        else { return nil }
        return try self.reference(ofSubject: subject)
    }

    private static let listPauseMs = 50
    /// Where lists of many years are put together: no request waits for them.
    static let lists = SerialThread("cairn.lists")

    /// A page of those among a patient's receipts that are wanted, the newest first: all of them
    /// may have to be read for it.
    ///
    /// - Parameter before: as the page before said it.
    package func searchReceipts(
        of subject: Identifier, newest count: Int, before: UInt64?,
        where isWanted: (WireAccessReceipt) throws -> Bool
    ) async throws -> AccessLog.Page {
        try await withTaskExecutorPreference(CairnNode.lists) {
            try access.log.receipts(of: subject, newest: count, before: before, where: isWanted)
        }
    }

    /// A file with everything that was read of a patient at this node up to now, that shows by
    /// itself that nothing is left out: docs/guides/audit-log.md.
    ///
    /// - Parameters:
    ///   - subject: the patient, as `Sidecar.patient` names them.
    ///   - isTheirs: whether it is for the patient, who sees some later, or who acts for them.
    ///   - classes: of data that a guardian does not see.
    ///   - showsReaders: whether it says who read.
    /// - Throws: `NodeError.unavailable` where no root over it got onto the ledger in time.
    package func accessList(
        of subject: Identifier, isTheirs: Bool = false, hiding classes: Choice<Sensitivity> = .none,
        showsReaders: Bool = true
    ) async throws -> [UInt8] {
        let receipts = try await access.log.commit()
        let key = StateKey.accessRoot(of: identity.node).bytes
        let end = ContinuousClock.now + .milliseconds(ProofMaker.waitMs)
        while true {
            // Of a root that is a moment old, until the state with this one is sealed.
            let proof = try await proofs.proof(ofState: key)
            let file = try await withTaskExecutorPreference(CairnNode.lists) {
                try access.log.list(
                    of: subject, proof: proof, covering: receipts, showsReaders: showsReaders,
                    withheld: { isTheirs ? try access.withheld($0, hiding: classes) : nil }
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
