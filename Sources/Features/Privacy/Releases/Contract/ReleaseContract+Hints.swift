package import Contracts
import LedgerCore

extension ReleaseContract {
    package static func requiredRole(for command: [UInt8]) -> String? {
        switch WireReleaseCommand(command: command)?.command {
        case .answer: "the release policy does not name you as an approver"
        case .policy: "this requires the administrator role"
        case .ask, .give, nil: nil
        }
    }

    package static func hint(for reason: RefusalReason) -> String? {
        switch reason {
        case .noReleasePolicy:
            "that member's administrator must set the approvers with `cairn release policy`"
        case .unknownRelease, .releaseClosed, .releaseExpired:
            "`cairn release list` shows the release's status"
        default: nil
        }
    }
}
