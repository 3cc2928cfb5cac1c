package import LedgerCore

/// A Patient resource at some member.
package struct LinkedPatient: Sendable, Hashable {
    /// Its custodian.
    package let member: Identifier
    /// Its id on the ledger, which is also the FHIR id of a copy.
    package let record: Identifier

    package init(member: Identifier, record: Identifier) {
        self.member = member
        self.record = record
    }
}

/// A service that knows which Patient resources are the same person. A link grants no access.
package protocol PatientLinkSource: Sendable {
    /// Whether any Patient here may have a link. Every search asks.
    var mayHaveLinks: Bool { get }

    /// The other Patients of the same person that are here: local duplicates and copies. It is
    /// called while the index evaluates a query, so it must not run one.
    ///
    /// - Parameter record: the ledger id of a local Patient or of a copy.
    func linked(to record: Identifier) throws -> [LinkedPatient]

    /// Asks the members of which the reader sees no copy whether they hold this patient.
    ///
    /// - Returns: the Patients that they reveal to this reader, and the members that did not
    ///   answer.
    func locate(_ record: Identifier, for reader: RecordReader) async throws
        -> (holders: [LinkedPatient], unreached: [Identifier])
}
