package import LedgerCore
import Ordering

extension Batch.Seal {
    /// Converts from the ordering service's type.
    init(_ mark: SealMark) {
        switch mark {
        case .none: self = .none
        case .now: self = .now
        case .begin: self = .begin
        }
    }
}

extension SealMark {
    /// Converts from the ledger's type.
    package init(_ seal: Batch.Seal) {
        switch seal {
        case .none: self = .none
        case .now: self = .now
        case .begin: self = .begin
        }
    }
}
