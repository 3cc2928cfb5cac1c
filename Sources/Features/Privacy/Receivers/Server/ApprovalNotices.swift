import CairnKit

extension Notice.Kind {
    /// A subscription gets nothing until it is approved. Its `about` is the receiver's id.
    static let receiverAwaits = Notice.Kind(
        "receiver-awaits", isAwaited: true,
        headline: "A subscription needs a privacy officer's approval"
    ) { "a subscription needs a privacy officer's approval: cairn receiver approve \($0)" }
}

/// Tells privacy officers of each receiver that awaits their decision.
final class ApprovalNotices: RecordNoticeSource {
    private let register: ReceiverRegister
    /// When this node first found each one waiting, since a subscription stores no time.
    private let sinceMs = Mutex<[Digest: UInt64]>([:])

    init(_ register: ReceiverRegister) { self.register = register }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        guard try reader.getsOfficersNotices() else { return [] }
        // One faulty source must not close the inbox.
        let waiting = await FailureLog.attempt("listing the receivers") {
            try await register.all().filter { try register.status(of: $0) == .waiting }
        }
        let foundMs = min(nowMs, reader.access.clock())
        return sinceMs.withLock { known in
            let times = (waiting ?? []).map { ($0.id, known[$0.id] ?? foundMs) }
            known = Dictionary(times) { first, _ in first }
            return times.map { Notice(kind: .receiverAwaits, atMs: $1, about: "\($0)") }
        }
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .receiverAwaits ? ReceiverPages.path : nil
    }
}
