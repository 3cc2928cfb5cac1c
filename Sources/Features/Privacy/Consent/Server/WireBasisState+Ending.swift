import Contracts
package import LedgerCore

extension WireBasisState {
    /// Whether somebody else ended what a patient or guardian had signed.
    package var isEndedByOthers: Bool {
        [Capacity.patient, .guardian].map(\.rawValue).contains(opened.capacity)
            && !endedBy.isEmpty && endedBy != opener
    }
}
