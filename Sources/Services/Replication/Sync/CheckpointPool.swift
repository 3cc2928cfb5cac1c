import LedgerCore

/// The checkpoints and verified signatures that a node has collected.
struct CheckpointPool {
    /// A valid signature and its time in seconds since 1970.
    typealias Line = (signature: NoteSignature, seconds: UInt64)

    /// By size of the log, the newest few.
    private(set) var checkpoints: [UInt64: Checkpoint] = [:]
    private(set) var newest: Checkpoint?
    private(set) var final: Checkpoint?
    /// The newest checkpoint that is final, or with which former validators have handed over.
    private(set) var confirmed: Checkpoint?
    /// The largest checkpoint that each key signed, by the key's name.
    private(set) var cosigned: [String: UInt64] = [:]
    /// When each key last signed, in seconds since 1970, and the largest checkpoint with those
    /// latest signatures.
    private(set) var heard: [String: UInt64] = [:]
    private(set) var youngest: Checkpoint?
    /// The size of the checkpoint offered for cosigning, and since when.
    var shown: (size: UInt64, since: ContinuousClock.Instant)?
    /// This node's newest signatures, which need no verification.
    var own: (checkpoint: Checkpoint, lines: [Line], at: ContinuousClock.Instant)?

    /// Checkpoints kept that are not yet final: at ten a second, some seconds of them.
    private static let kept = 64
    /// How long one checkpoint is offered unless it becomes final; distant nodes need a second.
    private static let shownFor = Duration.seconds(5)

    /// The offered checkpoint, until it is final or its time is up.
    var stillShown: Checkpoint? {
        guard let shown, shown.size > final?.size ?? 0, shown.since + Self.shownFor > .now
        else { return nil }
        return checkpoints[shown.size]
    }

    /// Adds signatures, and gives the checkpoint with all that are known.
    mutating func add(_ lines: [Line], on checkpoint: Checkpoint) -> Checkpoint {
        var merged =
            checkpoints[checkpoint.size]
            ?? Checkpoint(origin: checkpoint.origin, size: checkpoint.size, root: checkpoint.root)
        for (signature, _) in lines {
            cosigned[signature.name] = max(cosigned[signature.name] ?? 0, checkpoint.size)
            // The log's key changes with the orderer.
            merged.signatures.removeAll {
                $0.name == signature.name && $0.keyHash != signature.keyHash
            }
            if !merged.signatures.contains(where: { $0.name == signature.name }) {
                merged.signatures.append(signature)
            }
        }
        checkpoints[merged.size] = merged
        if merged.size >= newest?.size ?? 0 { newest = merged }
        refresh(checkpoint, lines)
        return merged
    }

    /// Notes how far a checkpoint has come, and drops those that no longer matter.
    ///
    /// - Parameter handover: the size of a checkpoint that is kept however far the log grows.
    mutating func note(_ merged: Checkpoint, isConfirmed: Bool, isFinal: Bool, handover: UInt64?) {
        if isConfirmed, merged.size >= confirmed?.size ?? 0 { confirmed = merged }
        if isFinal, merged.size >= final?.size ?? 0 { final = merged }
        let oldest = final?.size ?? 0
        checkpoints = checkpoints.filter { $0.key >= oldest }
        while checkpoints.count > Self.kept,
            let first = checkpoints.keys.filter({ $0 != handover }).min()
        {
            checkpoints[first] = nil
        }
    }

    /// Keeps each signer's latest signature and time.
    private mutating func refresh(_ checkpoint: Checkpoint, _ lines: [Line]) {
        if checkpoint.size > youngest?.size ?? 0 {
            youngest = Checkpoint(
                origin: checkpoint.origin, size: checkpoint.size, root: checkpoint.root)
        }
        for (signature, seconds) in lines {
            let isYoungest = seconds >= heard[signature.name] ?? 0
            if isYoungest { heard[signature.name] = seconds }
            guard checkpoint.size == youngest?.size else { continue }
            let isThere = youngest?.signatures.contains { $0.name == signature.name }
            guard isYoungest || isThere == false else { continue }
            youngest?.signatures.removeAll { $0.name == signature.name }
            youngest?.signatures.append(signature)
        }
    }

    /// The newest moment at which so many validators had signed that they are a majority of them,
    /// together with this node's member if it is one, in seconds since 1970.
    func majorityHeard(_ validators: [String], own: String) -> UInt64? {
        let others = validators.filter { $0 != own }
        let times = others.compactMap { heard[$0] }.sorted(by: >)
        let needed = validators.count / 2 + (others.count == validators.count ? 1 : 0)
        // A lone member is a majority by itself.
        guard needed > 0 else { return heard[own] }
        return times.count >= needed ? times.prefix(needed).last : nil
    }
}
