import LedgerCore
import SwiftProtobuf

/// A per-block cache of lookups that most transactions share.
///
/// `entries` never holds the block's own writes. Derived values are dropped whenever a shared entry
/// is written or rolled back.
final class BlockMemo {
    /// Entries of the applied state (parameters, nodes, people, keys), decoded.
    var entries: [ByteKey: any SwiftProtobuf.Message] = [:]
    /// Shared keys known to be absent.
    var absent = Set<ByteKey>()
    /// Raw values of the applied state; `nil` for absent entries.
    var applied: [ByteKey: [UInt8]?] = [:]
    /// Whether the block wrote an entry that many transactions read.
    private(set) var hasWrittenShared = false

    private var authorities: [AuthorityKey: Authority] = [:]
    private var windowMaxMs: UInt64?
    private var recordWriters: [RecordWriter: Bool] = [:]
    private var active: (contract: String, version: UInt32, name: Contracts.Name)?
    var decoder: (any EntryDecoder)?
    /// Whether the state has only what membership transactions wrote.
    var isMembershipOnly = false
    /// In such a replay: the current block, if it is known.
    var replayedHeight: UInt64?
    /// In such a replay: whether the pending activation has a relative height.
    var isPendingRelative = false
    var fuel: [[Identifier]: Int] = [:]

    /// The cache key for a transaction signed only by its author, or on their behalf.
    private struct AuthorityKey: Hashable {
        let author: Identifier
        let node: Identifier
        let key: Digest
        let purpose: StampPurpose
        let contract: Contracts.Name
        let version: UInt32

        /// `nil` if the transaction has any other stamp.
        init?(
            _ transaction: UnverifiedTransaction, _ node: Identifier, _ contract: Contracts.Name
        ) {
            guard transaction.stamps.count == 1, let stamp = transaction.stamps.first,
                stamp.previous == nil, stamp.receiver == nil,
                transaction.attachment.sealedSigner == nil,
                stamp.purpose == .author
                    || stamp.purpose == .onBehalf && transaction.attachment.onBehalf != nil
            else { return nil }
            author = transaction.intent.author
            self.node = node
            key = stamp.key
            purpose = stamp.purpose
            self.contract = contract
            version = transaction.intent.contractVersion
        }
    }

    func sharedChanged() {
        hasWrittenShared = true
        forget()
    }

    /// Called after writes are rolled back.
    func undone() { if hasWrittenShared { forget() } }

    private func forget() {
        authorities.removeAll()
        windowMaxMs = nil
        recordWriters.removeAll()
        active = nil
    }

    /// The transaction's authority, cached where possible.
    func authority(
        _ transaction: UnverifiedTransaction, submittedBy node: Identifier,
        contract: Contracts.Name, state: StateOverlay
    ) throws -> Authority {
        guard let key = AuthorityKey(transaction, node, contract) else {
            return try Authority(
                transaction, submittedBy: node, contract: contract, state: state)
        }
        if let known = authorities[key] { return known }
        let found = try Authority(
            transaction, submittedBy: node, contract: contract, state: state)
        authorities[key] = found
        return found
    }

    /// Whether this transaction's only stamp is known to be by a key that the ledger has.
    func knowsKey(
        of transaction: UnverifiedTransaction, submittedBy node: Identifier
    ) -> Bool {
        let name = Contracts.Name(rawValue: transaction.intent.contract)
        guard let key = AuthorityKey(transaction, node, name) else { return false }
        return authorities[key] != nil
    }

    /// Whether the signers may write records of the author's member.
    func mayWriteRecords(_ authority: Authority) -> Bool {
        guard authority.signers.count == 1, let signer = authority.signers.first else {
            return Records.policy.isMet(by: authority.signers, at: authority.member)
        }
        let writer = RecordWriter(person: signer.person, member: authority.member)
        if let known = recordWriters[writer] { return known }
        let may = Records.policy.isMet(by: authority.signers, at: authority.member)
        recordWriters[writer] = may
        return may
    }

    /// One signer, and the member whose records would be written.
    private struct RecordWriter: Hashable {
        let person: Identifier
        let member: Identifier
    }

    /// The longest validity window that the network allows, in milliseconds.
    func windowMaxMs(_ state: StateOverlay) throws -> UInt64 {
        if let windowMaxMs { return windowMaxMs }
        let found = try state.value(.parameters, as: WireParameters.self)?.windowMaxMs ?? 0
        windowMaxMs = found
        return found
    }

    /// The intent's contract, if that version is active.
    func active(_ intent: Intent, _ state: StateOverlay) throws -> Contracts.Name {
        if let active, active.version == intent.contractVersion, active.contract == intent.contract
        {
            return active.name
        }
        let name = try ContractVersions.active(intent, state)
        active = (intent.contract, intent.contractVersion, name)
        return name
    }
}
