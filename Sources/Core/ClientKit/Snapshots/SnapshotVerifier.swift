package import Contracts
package import LedgerCore

/// Verifies a snapshot offline, in one pass, against a trust anchor.
///
/// The genesis must be the trusted one, or be in a log that the trusted keys signed. Headers must
/// form a chain, and the checkpoint must cover every leaf. The contracts replay the members, who
/// must match the state, and a quorum of them must have cosigned. The entries must hash to a
/// header's state root.
package struct SnapshotVerifier: Sendable {
    private let trust: ProofTrust
    private let contracts: ContractRegistry
    private let known: Checkpoint?

    /// - Parameter known: an independently obtained checkpoint that the log must extend.
    package init(trust: ProofTrust, contracts: ContractRegistry, known: Checkpoint? = nil) {
        self.trust = trust
        self.contracts = contracts
        self.known = known
    }

    /// State accumulated during the pass.
    private final class Work {
        var manifest: SnapshotManifest?
        var replay: MembershipReplay?
        var membership = 0
        /// Members that the state knows.
        var members = Set<Identifier>()
        /// Changes of the quorum and of the validators that the state knows.
        var ruleChanges = 0
        var knownRoot: Digest?
    }

    /// The result of a successful verification.
    package struct Report: Sendable {
        package let summary: SnapshotWalk.Summary
        package let membership: Int
        package let cosigned: String
    }

    /// Reads the whole snapshot.
    ///
    /// - Parameter read: the next bytes; fewer than asked for only at the end.
    /// - Throws: ``SnapshotRefusal`` at the first failed check, or an error of `read`.
    package func verify(read: @escaping (_ count: Int) throws -> [UInt8]) throws -> Report {
        let work = Work()
        var walk = try SnapshotWalk(
            read: read,
            visitor: SnapshotWalk.Visitor(
                manifest: { try begin($0, work) }, block: { try take($0, work) },
                entries: { entries in
                    for entry in entries { note(key: entry.key, value: entry.value, work) }
                }))
        let summary = try walk.run()
        guard let replay = work.replay else {
            throw SnapshotRefusal(.outOfOrder, "the snapshot has no blocks")
        }
        let keys = replay.memberKeys
        // Includes members that were removed since.
        let admitted = replay.everyMemberKey
        guard work.members.allSatisfy({ admitted[$0] != nil }) else {
            throw SnapshotRefusal(
                .membershipInvalid, "the state contains a member whose admission is missing")
        }
        guard work.ruleChanges <= replay.ruleChanges else {
            throw SnapshotRefusal(
                .membershipInvalid,
                "the state contains a change of quorum or validators whose vote is missing")
        }
        if let known, work.knownRoot != known.root {
            throw known.size > summary.leaves
                ? SnapshotRefusal(
                    .olderThanKnown,
                    "the snapshot has \(summary.leaves) leaves, the known checkpoint "
                        + "\(known.size)")
                : SnapshotRefusal(
                    .otherHistory, "the snapshot's log does not extend the known checkpoint")
        }
        var report = ProofReport()
        do throws(ProofRefusal) {
            try Quorum.check(
                summary.manifest.checkpoint, members: keys, rule: replay.rule, report: &report)
        } catch {
            throw SnapshotVerifier.refusal(error)
        }
        return Report(
            summary: summary, membership: work.membership,
            cosigned: report.steps.last?.value ?? "")
    }

    /// Takes note of the entries that the membership transactions must account for.
    private func note(key: [UInt8], value: [UInt8], _ work: Work) {
        if let member = StateKey.memberID(inKey: key) { work.members.insert(member) }
        let changes: Int?
        if key == StateKey.quorum.bytes {
            changes = try? Wire.entry(WireQuorumState.self, from: value).changes.count
        } else if key == StateKey.finality.bytes {
            changes = try? Wire.entry(WireValidatorsState.self, from: value).changes.count
        } else {
            return
        }
        // No replay accounts for an unreadable entry.
        work.ruleChanges += changes ?? Int(Int32.max)
    }

    private func begin(_ manifest: SnapshotManifest, _ work: Work) throws {
        switch trust {
        case .genesis(let bytes):
            guard manifest.genesis.bytes == bytes else {
                throw SnapshotRefusal(
                    .genesisNotTrusted, "the snapshot does not belong to the trusted network")
            }
        case .keys(let keys, let quorum):
            let signed = keys.count { $0.verify(manifest.checkpoint) != nil }
            guard signed >= quorum.required(of: keys.count) else {
                throw SnapshotRefusal(
                    .checkpointNotTrusted,
                    "\(signed) of \(keys.count) trusted keys signed the checkpoint")
            }
        }
        if let known, known.origin != manifest.checkpoint.origin {
            throw SnapshotRefusal(.otherHistory, "the known checkpoint belongs to another log")
        }
        work.manifest = manifest
    }

    private func take(_ block: SnapshotBlock, _ work: Work) throws {
        guard let manifest = work.manifest else { return }
        if block.header.height == 0 {
            guard block.headerBytes == founded(manifest) else {
                throw SnapshotRefusal(.genesisSeal, "block 0 does not match the genesis")
            }
            let channel = manifest.genesis.body.channels.first { $0.name == manifest.channel }
            do throws(ProofRefusal) {
                work.replay = try MembershipReplay(
                    manifest.genesis, channel: channel ?? WireChannelDescription(),
                    ProvenLog(size: manifest.checkpoint.size, root: manifest.checkpoint.root),
                    activations: [], contracts: contracts)
            } catch {
                throw SnapshotVerifier.refusal(error)
            }
        }
        do throws(ProofRefusal) {
            try work.replay?.begin(height: block.header.height)
        } catch {
            throw SnapshotVerifier.refusal(error)
        }
        for membership in block.membership where Contracts.isMembership(membership.transaction) {
            do throws(ProofRefusal) {
                try work.replay?.replay(membership, blockTimeMs: block.header.timeMs)
            } catch {
                throw SnapshotVerifier.refusal(error)
            }
            work.membership += 1
        }
        if let known { note(known, block, work) }
    }

    /// Records the log's root at the known checkpoint's size, which falls on a block boundary.
    private func note(_ known: Checkpoint, _ block: SnapshotBlock, _ work: Work) {
        if block.log.size == known.size { work.knownRoot = block.log.root }
    }

    /// Block 0 as the contracts derive it; `nil` where they refuse the genesis.
    private func founded(_ manifest: SnapshotManifest) -> [UInt8]? {
        let channel = manifest.genesis.body.channels.first { $0.name == manifest.channel }
        guard let channel, let ordering = Header.Ordering(rawValue: channel.ordering.rawValue)
        else { return nil }
        let execution = Execution(
            contracts: contracts, network: manifest.genesis.digest, channel: channel.name,
            ordering: ordering,
            entry: { _ in nil }, page: { _ in nil }, isAccepted: { _ in false },
            members: { [] })
        return try? execution.genesis(manifest.genesis).block.headerBytes
    }

    private static func refusal(_ refusal: ProofRefusal) -> SnapshotRefusal {
        let reason: SnapshotRefusal.Reason =
            switch refusal.reason {
            case .genesisInvalid: .genesisInvalid
            case .quorumMissing: .quorumMissing
            case .cosignatureInvalid: .cosignatureInvalid
            default: .membershipInvalid
            }
        return SnapshotRefusal(reason, refusal.message)
    }
}
