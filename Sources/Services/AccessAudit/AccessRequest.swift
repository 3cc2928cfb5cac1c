package import Contracts
package import Identity
package import LedgerCore
package import RecordStore

/// Who asks for records, what for, and from where.
package struct AccessRequest: Sendable {
    package let caller: Caller
    package var purpose: PurposeOfUse
    /// What the client calls its place of work, else its address.
    package var workstation: String
    /// Patients that the caller is, or acts for, as `Sidecar.patient` names them.
    package var own: Set<Identifier> = []
    /// Of these, classes of sensitive data that a guardian does not see, where there are any.
    package var unseen: [Identifier: Choice<Sensitivity>] = [:]
    /// The patient of a SMART launch: a grant of the context `patient` reaches nobody else.
    package var only: Identifier?
    /// What is done with a record, as the scopes of an application's token tell it apart: one that
    /// names any of it suffices.
    package var interactions = TokenScope.Interactions.reading

    package init(_ caller: Caller, purpose: PurposeOfUse, workstation: String) {
        self.caller = caller
        self.purpose = purpose
        self.workstation = workstation
    }

    /// Whether grants of the context `patient` reach a record. What is about nobody is read and
    /// added to, and not changed, for other patients' records name it. Of a file these tell.
    package func isOfLaunch(
        _ type: String, about subject: Identifier?, for interactions: TokenScope.Interactions
    ) -> Bool {
        guard subject == nil else { return subject == only }
        return type == "Binary" || !interactions.isDisjoint(with: [.read, .search, .create])
    }

    /// Whether a record is about the caller, or about somebody for whom they may see it.
    package func isOwn(_ data: AccessedData) -> Bool {
        guard let subject = data.subject, own.contains(subject) else { return false }
        return !data.sensitivity.isForbidden(by: unseen[subject, default: .none])
    }
}
