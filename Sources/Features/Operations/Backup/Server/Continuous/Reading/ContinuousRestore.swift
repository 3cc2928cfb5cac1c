import CairnKit

/// Creates a data directory from a continuous backup, as of the newest commit that damage allows.
struct ContinuousRestore {
    /// What opens the backup.
    enum Key {
        case offline(OfflineKey)
        case node(NodeIdentity)
    }

    /// What an attempt found damaged, and the next one avoids.
    private struct Damage {
        var descriptions = [String]()
        var snapshots = Set<BackupObject>()
        /// The log is usable only before this.
        var limit: LogPosition?
    }

    let location: BackupLocation
    let key: Key
    let features: [any Feature.Type]
    let options: RestoreMode

    func run(to directory: DataDirectory) async throws -> Restore.Summary {
        let listing = try await location.listing()
        guard !listing.all(.snapshotEnd).isEmpty else {
            throw NodeError(
                .notFound, "\(location.name) contains no complete continuous backup",
                hint:
                    "give the target of `cairn serve --backup-to`; one that `cairn backup` "
                    + "made needs --keys")
        }
        let draft = try RestoreDraft(for: directory)
        defer { draft.discard() }
        let (network, keyFile) = try await openKeys(listing)
        try FileSystem.writePrivate(keyFile, to: draft.directory.nodeKeys)
        let keys = try NodeKeys.read(draft.directory.nodeKeys)
        let seal = AccessSeal(network: network) { [keys.storageRoot] + keys.earlierStorageRoots }
        let seen = try await TargetState(BackupHistory(location, seal))
        // Listed after the last commit was found, so that it has the marks of that commit.
        let history = try await BackupHistory(location, seal)
        var damage = Damage()
        let wanted = try await wantedCommit(history, seen, &damage)
        var (replay, end, point) = try await replay(upTo: wanted, history, draft, &damage)
        defer { replay.close() }
        // The member's nodes share the storage root key, and each has other keys of its own.
        try FileSystem.writePrivate(
            try await openKeys(listing, of: end.node).1, to: draft.directory.nodeKeys)
        let own = try NodeKeys.read(draft.directory.nodeKeys)
        // An earlier point may name a key that has been replaced since.
        if case .offline(let key) = key {
            try RecoverySheet(draft.directory).retire(for: key.publicKey, own)
        }
        try await restoreGeneration(of: point, history, seen, &replay)
        if options.usesLocalStorage { try PackRestore.useLocalStorage(draft.directory) }
        try await requireSilence(seen, before: draft.directory)
        let lostPacks = try await replay.finish(signer: CatalogueSigning.signer(own))
        let lacksTail = seen.missingTail != nil && options.untilMs == nil
        let hasLoss = end != wanted || lacksTail || !lostPacks.isEmpty
        // A node that still runs goes on acknowledging writes. A drill does not replace it.
        let isRunning = options.isDrill ? false : try await hasChanged(since: seen)
        if hasLoss || end != seen.lastCommit || listing.isAbandoned || isRunning {
            point.hasAllAcknowledged = false
        }
        point.height = point.height ?? end.detail
        try FormerBackups.note(location, in: draft.directory)
        try TargetClaim.noteRestore(seen, takesOver: options.takesOver, in: draft.directory)
        try draft.finish(
            point, from: nil, features.all((any BackupParticipant.Type).self), options)
        return Restore.Summary(
            network: network, createdMs: point.timeMs, files: replay.sizes.count,
            bytes: replay.sizes.values.reduce(0, +), isAbandoned: listing.isAbandoned,
            damage: damage.descriptions + lostPacks, hasLoss: hasLoss,
            hasAllAcknowledged: point.hasAllAcknowledged)
    }

    /// Taking shared storage backends over stops a node that still runs, so it must be silent.
    private func requireSilence(_ seen: TargetState, before draft: DataDirectory) async throws {
        guard !options.takesOver, !seen.isStopped, let beat = seen.heartbeat?.beat,
            try ProvidersFile.folders(draft).count
                < ProvidersFile.configuration(draft).providers.count
        else { return }
        let nowMs = WallClock.nowMs()
        let silentMs = nowMs - min(nowMs, beat.timeMs)
        try await Task.sleep(for: max(.zero, Heartbeat.silence - .milliseconds(silentMs)))
        guard try await hasChanged(since: seen) else { return }
        throw NodeError(
            .conflict, "the node is still running, and uses the same storage backends",
            hint: "stop it and restore again, or rehearse with --drill; --take-over gives up its "
                + "later writes")
    }

    private func hasChanged(since seen: TargetState) async throws -> Bool {
        try await TargetState(BackupHistory(location, seen.history.seal)).fingerprint
            != seen.fingerprint
    }

    private func wantedCommit(_ history: BackupHistory, _ seen: TargetState, _ damage: inout Damage)
        async throws -> BackupObject
    {
        guard let untilMs = options.untilMs else {
            damage.descriptions += seen.missingTail.map { [history.describe(gap: $0)] } ?? []
            guard let last = seen.lastCommit else { throw unusable(damage) }
            return last
        }
        let earliestMs = try await history.earliestMs()
        if earliestMs ?? .max <= untilMs,
            let commit = try await history.lastCommit(untilMs: untilMs)
        {
            return commit
        }
        throw NodeError(
            .notFound,
            earliestMs.map {
                "the backup's history begins at \(Instant.format(Int64(clamping: $0)))"
            }
                ?? "the backup was made by 0.7.0, and has no history",
            hint: "give a later time, or leave out --until")
    }

    /// Replays the backup up to a commit, or as far before it as damage requires.
    private func replay(
        upTo wanted: BackupObject, _ history: BackupHistory, _ draft: RestoreDraft,
        _ damage: inout Damage
    ) async throws -> (BackupReplay, end: BackupObject, RestorePoint) {
        var next: BackupObject? = wanted
        while let end = next {
            if let route = try await history.route(to: end.position, avoiding: damage.snapshots) {
                var replay = try BackupReplay(history, into: draft.directory)
                if let point = try await attempt(route, &replay, history, &damage) {
                    return (replay, end, point)
                }
                try replay.undo()
            } else {
                damage.limit = LogPosition(series: end.series, number: 0)
                damage.descriptions.append("the newest writes have no complete snapshot")
            }
            guard let limit = damage.limit, limit <= end.position else { continue }
            next = try await history.lastCommit(before: limit)
        }
        throw unusable(damage)
    }

    /// - Returns: `nil` if it met damage, which it has noted.
    private func attempt(
        _ route: BackupRoute, _ replay: inout BackupReplay, _ history: BackupHistory,
        _ damage: inout Damage
    ) async throws -> RestorePoint? {
        if let gap = route.gap {
            damage.limit = gap
            damage.descriptions.append(history.describe(gap: gap))
            return nil
        }
        for object in route.parts + route.log {
            // Each series begins by shipping all files.
            let hasFiles = object.series == route.log.last?.series
            do {
                try await replay.apply(object, hasFiles ? .everything : .vault)
            } catch let found as BackupDamage {
                damage.descriptions.append(found.description)
                if object.kind.isLog {
                    damage.limit = object.position
                } else {
                    damage.snapshots.insert(route.base)
                }
                return nil
            }
        }
        return replay.point
    }

    /// Adds the group keys, without which no record opens.
    ///
    /// An erasure deletes the earlier ones. An older point then gets the newest keystore, which
    /// lacks the erased records. It gets the receipts of the later erasures even from a target that
    /// has refused to delete its group keys.
    private func restoreGeneration(
        of point: RestorePoint, _ history: BackupHistory, _ seen: TargetState,
        _ replay: inout BackupReplay
    ) async throws {
        // 0.7.0 kept them in the log.
        guard let wanted = point.generation else { return }
        let all = history.marks.all(.generation)
        for mark in all where mark.detail == wanted {
            guard let bytes = try await history.intact(mark) else { continue }
            if all.last?.detail != wanted, let newest = try await newestRoute(history, seen) {
                try await replay.collectReceipts(along: newest.route)
            }
            return try replay.put(generation: bytes)
        }
        guard let (route, last) = try await newestRoute(history, seen),
            let mark = all.last(where: { $0.position <= last.position }),
            let bytes = try await history.intact(mark), try await replay.replaceKeys(along: route)
        else { throw unusable(Damage(descriptions: ["the keys of its records are missing"])) }
        try replay.put(generation: bytes)
    }

    /// The way to the newest commit that has a complete snapshot.
    private func newestRoute(_ history: BackupHistory, _ seen: TargetState) async throws
        -> (route: BackupRoute, commit: BackupObject)?
    {
        var last = seen.lastCommit
        while let commit = last {
            if let route = try await history.route(to: commit.position) { return (route, commit) }
            last = try await history.lastCommit(before: commit.with(.series, number: 0).position)
        }
        return nil
    }

    /// The network's id, and the content of the node's key file.
    private func openKeys(_ listing: BackupListing, of node: [UInt8]? = nil) async throws
        -> (Digest, [UInt8])
    {
        for object in listing.all(.keys).reversed().flatMap(\.copies)
        where node == nil || node == object.node {
            guard let sealed = try await location.marks.get(object.name, nil) else { continue }
            let opened: [UInt8]? =
                switch key {
                case .offline(let key):
                    EscrowSeal.open(sealed, with: key.key, context: Array(object.name.utf8))
                case .node(let own):
                    own.node.bytes.starts(with: object.node)
                        ? own.genesis.digest.bytes + own.keys.rendered : nil
                }
            guard let opened, let network = Digest(opened.prefix(Digest.size)) else { continue }
            return (network, Array(opened.dropFirst(Digest.size)))
        }
        guard !listing.all(.keys).isEmpty else {
            throw unusable(Damage(descriptions: ["the node's keys are missing"]))
        }
        throw NodeError(
            .forbidden,
            "cannot decrypt \(location.name): it was made for another key, or was altered",
            hint: "use the newest recovery sheet, or the private half of --backup-key; without "
                + "either, verify at the member's primary")
    }

    private func unusable(_ damage: Damage) -> NodeError {
        NodeError(
            .damaged,
            "the backup in \(location.name) is damaged: "
                + (damage.descriptions.first ?? "its log has no commit"),
            hint: "if the node still has its data, run `cairn doctor`, and it repairs the backup; "
                + "otherwise use another copy")
    }
}
