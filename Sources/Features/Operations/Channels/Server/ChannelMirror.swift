package import CairnKit
import ChannelsContract

/// Relays main's members, nodes, staff and settings to each channel, by proof.
package final class ChannelMirror: Sendable {
    private let proofs: ChannelProofs
    private let retries: RetryQueue<String>
    /// Counts main's blocks that a channel may have to follow.
    private let changes = HeadSignal(height: 0)
    /// Who has been staff since the first channel opened; `nil` on a node without channels.
    private let staff = Mutex<Set<Identifier>?>(nil)
    private let hasListedStaff = Mutex(false)

    /// Of one command's entries; the rest of an intent is left to the checkpoint.
    private static let batchBytesMax = WireLimit.intentBytes / 2
    /// More than a key and its Merkle path take in a state of a trillion entries.
    private static let pathBytes = 2_048
    /// Another member may relay an older state than this node would, so a channel that has changed
    /// is compared again after this time.
    private static let recheckMs = Int(Duration.minutes(1).ms)

    private var main: LedgerState { proofs.main.engine.state }

    init(_ proofs: ChannelProofs, _ retries: RetryQueue<String>) {
        self.proofs = proofs
        self.retries = retries
    }

    /// Brings a channel up to date with main, as this node has it.
    package func update(_ channel: ChannelLedger) async throws {
        guard try channel.engine.state.node(channel.engine.node) != nil else {
            throw NodeError(
                .unavailable, "channel \(channel.name) does not know this node yet",
                hint: "another member's node must be online to introduce it")
        }
        guard try !isAhead(channel) else { return }
        try await reportValidators(to: channel, again: false)
        let outdated = try outdated(followed(by: channel), on: channel)
        guard !outdated.isEmpty else { return }
        var batch = [StateKey]()
        var bytes = 0
        for (key, size) in outdated where size <= Self.batchBytesMax {
            if bytes + size > Self.batchBytesMax {
                try await relay(batch, to: channel)
                batch = []
                bytes = 0
            }
            batch.append(key)
            bytes += size
        }
        if !batch.isEmpty {
            try await relay(batch, to: channel)
            // A member's removal may have left the earlier reports with a quorum.
            try await reportValidators(to: channel, again: true)
        }
        if let large = outdated.first(where: { $0.size > Self.batchBytesMax }) {
            throw NodeError(
                .unprocessable, "main's entry \(Hex.encode(large.key.bytes)) is too large to relay")
        }
    }

    /// Whether the channel has seen a newer block of main than this node.
    private func isAhead(_ channel: ChannelLedger) throws -> Bool {
        try channel.engine.state.overlay.lightClient().height > proofs.main.engine.head.tip.height
    }

    private func relay(_ keys: [StateKey], to channel: ChannelLedger) async throws {
        // Retry if another member's proof made this one stale, since that proof may lack these
        // entries.
        for _ in 0..<3 {
            let proof = try await proofs.ofMain(keys)
            if try outdated(keys, on: channel).isEmpty { return }
            guard (try? channel.engine.state.overlay.provenOnMain(proof)) != nil else { break }
            if try await submit(.mirror(proof.field), to: channel) { return }
        }
        throw NodeError(
            .unavailable, "channel \(channel.name) does not accept main's checkpoint yet",
            hint: "after main's members or keys change, a quorum of the channel must be online")
    }

    private func reportValidators(to channel: ChannelLedger, again: Bool) async throws {
        let state = channel.engine.state
        var report = WireValidatorReport()
        report.validators = try main.overlay.validators()
        let own = StateKey.validators(seenBy: channel.engine.keys.identity.member)
        let earlier = try state.overlay.value(own, as: WireValidatorReport.self)
        guard try state.overlay.lightClient().validators != report.validators,
            again || earlier?.validators != report.validators
        else { return }
        report.height = try await proofs.main.currentFinalHead().height
        guard try await submit(.trust(report), to: channel) else {
            throw NodeError(.unavailable, "channel \(channel.name) has seen a newer block of main")
        }
    }

    /// Returns false if the command was stale.
    private func submit(_ command: WireChannelsCommand.OneOf_Command, to channel: ChannelLedger)
        async throws -> Bool
    {
        let done = try await channel.engine.act(
            .channels, ChannelCommand.bytes(channel.name, command), nowMs: proofs.clock())
        guard let refusal = done.refusal, refusal != .alreadyExists else { return true }
        if refusal == .proofStale { return false }
        throw NodeError(.conflict, "channel \(channel.name) refused an update: \(refusal)")
    }

    /// The entries whose copying would change the channel, with their sizes in a proof.
    private func outdated(_ keys: [StateKey], on channel: ChannelLedger) throws
        -> [(key: StateKey, size: Int)]
    {
        let source = main.overlay
        var trial = channel.engine.state.overlay
        let copier = EntryCopier(channel: channel.name, height: .max, timeMs: .max)
        return try keys.compactMap { key in
            let value = try source.value(key)
            let before = try trial.value(key)
            try copier.copy(key, value, to: &trial)
            return try trial.value(key) == before
                ? nil : (key, (value?.count ?? 0) + Self.pathBytes)
        }
    }

    /// The keys that a channel may need, in the order in which they depend on each other.
    private func followed(by channel: ChannelLedger) throws -> [StateKey] {
        let state = channel.engine.state
        let members = try main.overlay.channel(channel.name)?.memberIDs ?? []
        var keys = EntryCopier(channel: channel.name, height: 0, timeMs: 0).settings
        keys += members.map(StateKey.member)
        keys += try PeerDirectory(state: main).nodes().map { .node($0.id) }
        var keyIDs = Set<Digest>()
        try state.entries(prefix: [UInt8(ascii: "k")]) { key, _ in
            if let id = Digest(key.dropFirst()) { keyIDs.insert(id) }
        }
        for id in try people(with: state).sorted() {
            guard let person = try main.person(id),
                Identifier(person.member).map(members.contains) == true
            else { continue }
            keys.append(.person(id))
            keyIDs.formUnion(person.keys.compactMap { Digest($0) })
        }
        return keys + keyIDs.sorted().map(StateKey.key)
    }

    /// Main's staff and the channel's people. Main is scanned once; it may have many patients.
    private func people(with channel: LedgerState) throws -> Set<Identifier> {
        staff.withLock { $0 = $0 ?? [] }
        let prefix = [UInt8(ascii: "p")]
        var found = [Identifier?]()
        try channel.entries(prefix: prefix) { key, _ in found.append(Identifier(key.dropFirst())) }
        if !hasListedStaff.withLock({ $0 }) {
            try main.entries(prefix: prefix) { key, value in
                if try Self.isStaff(value) { found.append(Identifier(key.dropFirst())) }
            }
        }
        staff.withLock { $0?.formUnion(found.compactMap(\.self)) }
        hasListedStaff.withLock { $0 = true }
        return staff.withLock { $0 ?? [] }
    }

    private static func isStaff(_ value: [UInt8]?) throws -> Bool {
        try value.map { try Wire.entry(WirePersonState.self, from: $0).worksOnChannels } ?? false
    }
}

extension ChannelMirror: ChannelWorker {
    package func run(on channel: ChannelLedger) async {
        staff.withLock { $0 = $0 ?? [] }
        while !Task.isCancelled {
            let seen = changes.height
            let height = channel.engine.heads.height
            await retries.retry(channel.name) {
                try await Task.sleep(for: channel.turn())
                try await proofs.main.engine.heads.until { try !isAhead(channel) }
                do { try await update(channel) } catch {
                    // A closed channel's ordering node may be gone for good.
                    guard try main.overlay.channel(channel.name)?.isClosed == true else {
                        throw error
                    }
                }
            }
            while await !changes.wait(above: seen, atMostMs: Self.recheckMs), !Task.isCancelled,
                channel.engine.heads.height == height
            {}
        }
        retries.clear(channel.name)
    }
}

extension ChannelMirror: BlockObserver {
    package func note(_ blocks: [ExecutedBlock]) throws {
        guard staff.withLock({ $0 != nil }) else { return }
        var hasChanged = false
        for block in blocks {
            for write in block.writes where try isFollowed(write) { hasChanged = true }
        }
        if hasChanged { changes.step() }
    }

    /// Also adds new staff. A key changes together with the entry of its person or node.
    private func isFollowed(_ write: StateWrite) throws -> Bool {
        switch Unicode.Scalar(write.key[0]) {
        case "g", "m", "n", "u", "v": return true
        case "p":
            guard let id = Identifier(write.key.dropFirst()) else { return false }
            if try Self.isStaff(write.value) { staff.withLock { _ = $0?.insert(id) } }
            return staff.withLock { $0?.contains(id) == true }
        case "z":
            return write.key.starts(with: StateKey.channelPrefix)
                || write.key == StateKey.quorum.bytes || write.key == StateKey.etcd.bytes
                || write.key == StateKey.finality.bytes
        default: return false
        }
    }
}

extension ChannelMirror: ChannelValidator {
    /// First relays any changes to the signers from main, so that a revocation applies immediately.
    package func validate(_ intent: Intent, _ stamps: [EStamp], on channel: ChannelLedger)
        async throws
    {
        let source = main.overlay
        let copy = channel.engine.state.overlay
        var keys: [StateKey] = [.person(intent.author)]
        for stamp in stamps {
            let signer = stamp.purpose == .author ? nil : try main.keyState(stamp.key)
            if let id = signer.flatMap({ Identifier($0.person) }) { keys.append(.person(id)) }
            keys.append(.key(stamp.key))
        }
        var seen = Set<StateKey>()
        keys = try keys.filter { try source.value($0) != copy.value($0) && seen.insert($0).0 }
        guard try !keys.isEmpty && !outdated(keys, on: channel).isEmpty && !isAhead(channel) else {
            return
        }
        try await relay(keys, to: channel)
    }
}
