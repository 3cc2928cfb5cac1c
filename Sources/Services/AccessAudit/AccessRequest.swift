package import Contracts
package import Identity
package import LedgerCore
package import RecordStore

/// Who asks for records, what for, and from where.
package struct AccessRequest: Sendable {
    package let caller: Caller
    package var purpose: PurposeOfUse
    /// The client's address, after its workstation name if it gave one.
    package var workstation: String
    /// Patients that the caller is, or acts for, as `Sidecar.patient` names them.
    package var own: Set<Identifier> = []
    /// For wards among `own`, the sensitivity classes hidden from the guardian, if any.
    package var unseen: [Identifier: Choice<Sensitivity>] = [:]
    /// The patient of a SMART launch: a grant of the context `patient` reaches nobody else.
    package var only: Identifier?
    /// The interactions to check against a token's scopes; any one suffices.
    package var interactions = TokenScope.Interactions.reading
    /// Whether the node reads for an interface or a device, and shows nothing to the caller.
    package var isInterface = false

    package init(_ caller: Caller, purpose: PurposeOfUse, workstation: String) {
        self.caller = caller
        self.purpose = purpose
        self.workstation = workstation
    }

    /// Whether `patient` scopes reach a record. One without a patient may be read and created but
    /// not changed, since others' records use it. A file follows the records that reference it.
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

extension AccessRequest {
    /// The `workstation` of a client. Its name is its own claim, so the address is kept too. Names
    /// are ASCII, so none can contain the separator.
    package static func workstation(named name: String?, at address: String) -> String {
        guard let name else { return address }
        return address.isEmpty ? name : "\(name) · \(address)"
    }

    /// Takes a `workstation` apart. Text that has no separate address stands for both.
    package static func parts(ofWorkstation text: String) -> (name: String, address: String) {
        guard let match = text.firstMatch(of: /\x20· (\S+)/) else { return (text, text) }
        return (text.replacing(match.0, with: ""), String(match.1))
    }
}
