package import Contracts
package import LedgerCore
package import NodeSupport
package import Ordering

/// What became of a submitted transaction.
package struct CommittedTransaction: Sendable {
    package let receipt: WriteReceipt
    package let refusal: RefusalReason?
    package let height: UInt64
    package let timeMs: UInt64
}

/// The bounds of the engine's queues.
enum EngineLimit {
    /// Most transactions queued for submission; further callers get `busy`.
    static let waitingSubmissions = 20_000
    /// Blocks applied but not yet in the index: bounds how far the index lags.
    static let unpublishedBlocks = 16
    /// Most state roots in progress; the next begins when the last is published.
    static let begunSeals = 2
    /// Bytes of transactions in one submission: as the largest transaction, so that one request
    /// to etcd holds it.
    static let submissionBytes = WireLimit.transactionBytes
    /// Bytes of other nodes' submissions cached, decoded and verified, until a block includes them:
    /// a few blocks' worth.
    static let takenBytes = 2 * WireLimit.submissionBytes
    /// Transactions in one submission.
    static let submissionTransactions = 2048
    /// How long a caller waits for the decision of another node that orders: below the time after
    /// which clients and proxies give up by themselves.
    static let decisionWaitMs = 10_000
    static let expiryPauseMs = 250
    /// Blocks between prunings of the state tree.
    static let pruningBlocks: UInt64 = 64
    /// Blocks between state flushes, which roughly bounds replay after a crash. Small blocks fill
    /// the store's write buffer slowly; large ones trigger a flush sooner.
    static let flushingBlocks: UInt64 = 1_024
    /// Pause before a block that must be kept is tried again on a full disk.
    static let fullDiskPauseMs = 1_000

    /// The first transactions that fit into one submission. A joint commit stays together.
    static func group(
        _ transactions: ArraySlice<UnverifiedTransaction>
    ) -> ArraySlice<UnverifiedTransaction> {
        var bytes = 0
        var count = 0
        for transaction in transactions {
            bytes += transaction.bytes.count
            if count > 0, bytes > submissionBytes || count == submissionTransactions { break }
            count += 1
        }
        let end = transactions.startIndex + count
        if count > 1, end < transactions.endIndex,
            JointCommit.isPair(transactions[end - 1], transactions[end])
        {
            count -= 1
        }
        return transactions.prefix(count)
    }
}

/// Receipts of one block: its tree is built and its hash signed once.
struct ReceiptMaker {
    let block: ExecutedBlock
    let node: Identifier
    let refused: MerkleTree
    let signature: [UInt8]

    init(block: ExecutedBlock, node: Identifier, stampKey: SigningKey) throws {
        self.block = block
        self.node = node
        refused = MerkleTree(leaves: block.refusalLeaves)
        signature = try stampKey.sign(WriteReceipt.message(block: block.tip.hash))
    }

    func receipt(_ outcome: ExecutedBlock.Outcome) -> WriteReceipt {
        let tree = outcome.refusal == nil ? block.accepted : refused
        return WriteReceipt(
            transaction: outcome.transaction.signedID, digest: outcome.transaction.digest,
            refused: outcome.refusal?.rawValue, index: outcome.index,
            path: tree.path(to: outcome.index), headerBytes: block.block.headerBytes, node: node,
            signature: signature)
    }
}

/// Translates signature problems into API errors.
enum StampRefusal {
    static func error(_ error: any Error) -> any Error {
        switch error {
        case StampProblem.unknownKey:
            NodeError(
                .forbidden, "the signing key is not enrolled on the ledger",
                hint: "enrol the wallet's key first: cairn person add-key")
        case StampProblem.doesNotHold(_, let fault, _): NodeError(fault)
        default: error
        }
    }
}

extension NodeError {
    /// The error for an invalid signature, with a hint.
    fileprivate init(_ fault: EStamp.Fault) {
        switch fault {
        case .webauthn(let found):
            self.init(
                .forbidden, "a passkey signature is not valid: \(found.rawValue)",
                hint: "sign on an origin that the key was enrolled for, with PIN or biometrics; "
                    + "the challenge is the digest of the e-stamp's message"
            )
        case .malleable:
            self.init(
                .forbidden, "a signature is not in canonical form",
                hint: "for ECDSA, replace an s above half the group order n with n - s; for "
                    + "Ed25519, replace an S that is not below the group order L with S - L"
            )
        case .scheme:
            self.init(
                .forbidden, "a signature's scheme does not match its key",
                hint: "sign with the scheme that the key was enrolled for")
        case .place, .signature:
            self.init(
                .forbidden, "a signature is not valid for the data that was sent",
                hint: "sign the exact bytes that you send, with the key that the signature names")
        }
    }
}

/// Translates ordering failures into API errors.
package enum OrderingProblem {
    /// The decision has not come in time.
    static let undecided = NodeError(
        .unavailable,
        "timed out waiting for the ordering service; the write may still be committed",
        hint: "retry with the same Idempotency-Key: you get the outcome, and nothing is "
            + "stored twice")

    /// The block is committed, but the index has no disk space for it.
    static let notShown = NodeError(
        .storageFull, "the write is on the ledger, but the disk is full: it cannot be read yet",
        hint: "free space on the node's disk, then retry with the same Idempotency-Key: nothing is "
            + "stored twice"
    )

    /// Whether a submission failed only because no decision could be had.
    package static func isOutage(_ failure: any Error) -> Bool {
        [undecided, error(.unreachable), error(.closed)].map(\.message)
            .contains((failure as? NodeError)?.message ?? "")
    }

    package static func error(_ error: OrderingError) -> NodeError {
        switch error {
        case .unreachable:
            NodeError(
                .unavailable,
                "the ordering service is not reachable, or this node has yet to catch up with it; "
                    + "nothing was stored",
                hint: "reads still work; try the write again in a moment; /readyz names the cause")
        case .closed:
            NodeError(.unavailable, "the node is stopping", hint: "try again in a moment")
        case .refused(let reason):
            NodeError(
                .unavailable, "the ordering node refused the write: \(reason); nothing was stored",
                hint: "report this to the operators of both nodes")
        case .full, .tooLong:
            NodeError(
                .busy, "the ordering service is at capacity",
                hint: "try again in a second")
        }
    }
}

extension LackedVersion {
    /// The error for halting before a block that needs a missing contract version.
    package func halt(before height: UInt64) -> NodeError {
        NodeError(
            .halted, "halted before height \(height): \(message)",
            hint: (release.isEmpty ? "install a newer Cairn" : "install Cairn \(release) or newer")
                + " and restart the node; until then it is read-only")
    }
}

extension ExecutionFailure {
    /// The error for halting before a block that this machine cannot execute.
    package func halt(before height: UInt64) -> NodeError {
        NodeError(
            .halted, "halted before height \(height): \(message)",
            hint: hint + ", then restart the node")
    }
}

/// This node's block differs from the ordering node's.
struct Divergence: Error {
    let error: NodeError

    init(_ own: Header, other bytes: [UInt8]) {
        var parts = [String]()
        if let other = try? Header(bytes: bytes) {
            func compare(_ name: String, _ same: Bool) { if !same { parts.append(name) } }
            compare("height", own.height == other.height)
            compare("time", own.timeMs == other.timeMs)
            compare("previous block", own.previous == other.previous)
            compare("batch", own.batch == other.batch)
            compare(
                "accepted transactions",
                own.acceptedRoot == other.acceptedRoot && own.acceptedCount == other.acceptedCount)
            compare(
                "refused transactions",
                own.refusedRoot == other.refusedRoot && own.refusedCount == other.refusedCount)
            compare("log", own.logRoot == other.logRoot && own.logSize == other.logSize)
            compare("state writes", own.stateWrites == other.stateWrites)
            compare(
                "state root",
                own.stateRoot == other.stateRoot && own.stateLag == other.stateLag)
        }
        let what = parts.isEmpty ? "header" : parts.joined(separator: ", ")
        error = NodeError(
            .halted,
            "halted at height \(own.height): this node computed a different block from the "
                + "ordering node; different: \(what)",
            hint: "run cairn verify on both nodes' data; it shows which of them was altered")
    }
}
