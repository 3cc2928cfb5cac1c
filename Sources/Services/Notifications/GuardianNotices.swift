package import AccessAudit
package import AccessPolicy
import Contracts
package import FeatureKit
package import LedgerCore
import LedgerRuntime
import RecordStore
import Vault

extension AccessControl {
    /// Whether a notice about a patient's records tells whoever acts for them of data that they do
    /// not see, or of a share that a law demands: they hear of it by its receipt, once they may.
    package func tellsTooMuch(
        _ kind: Notice.Kind, _ about: String, of subject: Identifier, to request: AccessRequest
    ) throws -> Bool {
        if kind == .shared {
            let basis = try Digest(hex: about).flatMap(state.basis)
            if basis?.opened.kind == AccessRule.Kind.duty.rawValue { return true }
            // A case report, which a node shares under a standing duty.
            if basis?.opened.capacity == Capacity.node.rawValue,
                basis?.opened.purposes == [PurposeOfUse.pubhlth.rawValue]
            {
                return true
            }
        }
        guard let classes = request.unseen[subject] else { return false }
        switch kind {
        case .written:
            return try Identifier(hex: about).map { try mayHave(classes, $0) } ?? true
        case .read, .refused, .erased:
            guard let number = UInt64(about), number > 0 else { return true }
            let receipt = try log.receipts(after: number - 1, limit: 1).first
            return try receipt.map { try withheld($0, hiding: classes) != nil } ?? true
        case .consent, .shared:
            // What staff share reaches no sensitive data.
            guard let basis = try Digest(hex: about).flatMap(state.basis) else { return false }
            let terms = try records.vault.keystore.shareTerms(basis.opened.terms)
            return try terms.map { try touches(classes, basis.opened, $0) } ?? true
        default: return false
        }
    }
}
