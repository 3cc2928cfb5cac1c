import AccessAudit
import CivilTime
package import Contracts
import FoundationEssentials
package import LedgerCore
import LedgerRuntime
import RecordStore
import Vault
import VaultSharing

extension AccessControl {
    /// The reason code for withholding an audit event from the patient; `nil` if it is shown. A
    /// legally required read is delayed by the policy of this member or the reader's.
    ///
    /// - Parameter classes: the classes hidden from a guardian who asks, along with their reads.
    ///   Both reasons then give one code, since the difference would leak.
    package func withheld(
        _ receipt: WireAccessReceipt, hiding classes: Choice<Sensitivity> = .none
    ) throws -> String? {
        let seenMs = try seenMs(receipt)
        let isLater = seenMs > receipt.atMs && seenMs > clock()
        guard !classes.isEmpty else { return isLater ? receipt.rule : nil }
        let isHidden = try receipt.records.contains { record in
            try Identifier(record).map { try mayHave(classes, $0) } ?? true
        }
        return isLater || isHidden ? Role.guardian.rawValue : nil
    }

    /// When the patient sees a read, in ms since 1970. If two members are involved, the longer
    /// delay applies, so that neither reveals what the other must not.
    package func seenMs(_ receipt: WireAccessReceipt) throws -> UInt64 {
        guard receipt.rule == AccessStep.duty.rawValue else { return receipt.atMs }
        let place = receipt.hasTold ? Identifier(receipt.member) : nil
        let statute = try Digest(receipt.basis).flatMap(state.basis)?.opened.statute
        var days: UInt32 = 0
        for one in [member, place ?? member] {
            let policy = try state.accessPolicy(of: one)
            let own = policy.dutyDelays.first { $0.statute == statute }
            // The statute of an unsigned duty is unknown, so take the longest delay.
            let others = statute == nil ? policy.dutyDelays.map(\.days) : []
            days = others.reduce(max(days, own?.days ?? policy.dutyDelayDays), max)
        }
        return receipt.atMs + WireDutyDelay.ms(days)
    }

    /// The longest finite delay before patients see a legally required read, at any member.
    package func longestDelayMs() throws -> UInt64 {
        let days = try PeerDirectory(state: state).members().flatMap { member in
            let policy = try state.accessPolicy(of: member.id)
            return [policy.dutyDelayDays] + policy.dutyDelays.map(\.days)
        }
        return WireDutyDelay.ms(days.filter { $0 != WireDutyDelay.never }.max() ?? 0)
    }
}

extension WireDutyDelay {
    /// Days in ms; `never` becomes a time far in the future.
    fileprivate static func ms(_ days: UInt32) -> UInt64 { Duration.days(days).ms }
}

extension AccessControl {
    /// The share under which an audit event says records went to another member; `nil` for reads.
    package func handedOver(_ receipt: WireAccessReceipt) throws -> WireShareState? {
        guard receipt.kind == AccessNote.Kind.export.rawValue, !receipt.hasTold,
            Identifier(receipt.member) != member
        else { return nil }
        return try Digest(receipt.basis).flatMap { try state.share($0) }
    }
}

extension AccessControl {
    /// The patient whose records are shared.
    package func subject(of share: WireShareState) throws -> Identifier? {
        let keystore = records.vault.keystore
        guard let digest = Digest(share.terms), let kept = try keystore.terms(digest)?.terms else {
            return nil
        }
        let patient =
            try Identifier(kept.patient)
            ?? keystore.shareTerms(share.terms).flatMap { Identifier($0.patient) }
        return try patient.flatMap { try records.index.subject(of: $0) }
    }
}
