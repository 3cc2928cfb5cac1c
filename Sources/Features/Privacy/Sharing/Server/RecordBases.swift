import CairnKit
import Erasure
import FoundationEssentials

/// What this member's node opens to others since its records say so: orders, what follows from
/// them, and relationships.
///
/// The terms follow from the records and a secret of this member. So the ledger tells what was
/// opened already, also after a crash and where somebody ended it.
final class RecordBases: Sendable {
    /// What this node opened.
    private struct Opened {
        /// By the digests of the terms.
        var terms: [Digest: Digest] = [:]
        /// What has an end, by the records that it is about: orders that others carry out.
        var orders: [Identifier: [Digest]] = [:]
    }
    private let records: Records
    private let eraser: Eraser
    private let clock: @Sendable () -> UInt64
    /// `nil` until it is asked for.
    private let opened = Mutex<Opened?>(nil)

    init(_ records: Records, _ eraser: Eraser, clock: @escaping @Sendable () -> UInt64) {
        self.records = records
        self.eraser = eraser
        self.clock = clock
    }

    private var ledger: LedgerState { records.state }
    private var node: Identifier { eraser.identity.node }

    /// What others have of an order that they carry out.
    func ofOrder(_ record: Identifier) throws -> [Digest] { try before().orders[record] ?? [] }

    /// Opens something, unless it was opened before.
    ///
    /// - Parameters:
    ///   - untilMs: 0: until it is ended.
    ///   - cause: from which it follows that it is to be opened.
    ///   - mayFollow: whether it is opened once more after one that was there.
    /// - Returns: its id; `nil` if nothing was opened now.
    @discardableResult
    func open(
        _ terms: WireShareTerms, as kind: AccessRule.Kind, to grantee: Identifier,
        for purposes: Choice<PurposeOfUse> = RecordBases.purposes, untilMs: UInt64 = 0,
        since cause: String, after mayFollow: (WireBasisState) throws -> Bool = { _ in false }
    ) async throws -> Digest? {
        var meant = terms
        meant.speaker = node.bytes.field
        meant.provision.operations = [AccessOperation.read.rawValue]
        // Nobody opens anything to a member that was struck.
        guard try ledger.member(grantee)?.isStruck == false,
            let terms = try fresh(meant, cause, mayFollow)
        else { return nil }
        try records.requireOnline()
        var command = WireBasisCommand()
        command.open.kind = kind.rawValue
        command.open.capacity = Capacity.node.rawValue
        command.open.grantee = grantee.bytes.field
        command.open.operations = terms.provision.operations
        command.open.purposes = purposes.codes
        command.open.untilMs = untilMs
        do {
            let kept = try records.vault.keystore.keep(terms, madeMs: clock())
            command.open.handles = [kept.handle.bytes.field]
            command.open.terms = kept.digest.bytes.field
            let id = try await eraser.submit(.basis, Wire.encode(command))
            opened.withLock { opened in
                opened?.terms[kept.digest] = id
                guard untilMs != 0 else { return }
                for record in terms.records.compactMap({ Identifier($0) }) {
                    opened?.orders[record, default: []].append(id)
                }
            }
            return id
        } catch {
            throw VaultProblem.error(error)
        }
    }

    /// What orders and relationships are for.
    static let purposes = Choice<PurposeOfUse>([.treat, .etreat])

    /// The terms with their secret, where nothing was opened under them: it follows from the cause,
    /// by keys that this member alone has. What may be opened once more gets another one each time.
    private func fresh(
        _ terms: WireShareTerms, _ cause: String, _ mayFollow: (WireBasisState) throws -> Bool
    ) throws -> WireShareTerms? {
        let opened = try before().terms
        var times = 0
        while true {
            let secrets = records.reservationKeys.idempotency(
                author: node, key: cause, entry: times)
            let all = (secrets.taken + secrets.earlier).map { secret in
                var terms = terms
                terms.secret = secret.bytes.field
                return terms
            }
            let known = all.compactMap { opened[Domain.shareTerms.digest(Wire.encode($0))] }
            guard let earlier = known.first else { return all.first }
            guard let basis = try ledger.basis(earlier), try mayFollow(basis) else { return nil }
            times += 1
        }
    }

    /// Read once, while nothing else is opened.
    private func before() throws -> Opened {
        try opened.withLock { opened in
            if let opened { return opened }
            let found = try find()
            opened = found
            return found
        }
    }

    private func find() throws -> Opened {
        var opened = Opened()
        try ledger.bases(of: eraser.identity.member) { id, basis in
            guard Identifier(basis.opener) == node, let terms = Digest(basis.opened.terms) else {
                return
            }
            opened.terms[terms] = id
            guard basis.opened.untilMs != 0, !basis.isOver(atMs: clock()) else { return }
            let about = try records.vault.keystore.shareTerms(terms.bytes)?.records ?? []
            for record in about.compactMap({ Identifier($0) }) {
                opened.orders[record, default: []].append(id)
            }
        }
        return opened
    }
}
