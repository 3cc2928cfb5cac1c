import CairnKit
import Erasure
import FoundationEssentials

/// What a replica does until it takes over or stops.
extension ReplicaGroup {
    private static let tendingPause = Duration.milliseconds(50)

    func runAsReplica() async {
        follower.copies.forgetIndexed()
        while role == .replica, !Task.isCancelled, !standing.withLock({ $0.isStopping }) {
            // No change from the former primary is applied once this node has campaigned.
            try? await race(
                { try await self.waitForVacancy() }, { try await self.follow() },
                { try await self.purge() }, { await self.indexCopies() })
            do {
                let election = try election()
                var view = try await election.read()
                if isVacant(view), try await campaign(election, view) {
                    view.term = term(with: [])
                }
                guard view.term?.session == session else { continue }
                try becomePrimary()
                log("took over as the member's primary")
                standing.withLock { $0.logger }?.warning(
                    "subscriptions made at the former primary deliver nothing until it returns")
            } catch {
                note(problem: error)
                try? await Task.sleep(for: ReplicaGroup.pause)
            }
        }
    }

    /// Whether the primary that it follows has lost its lease, and this node has all its keys.
    private func isVacant(_ view: Election.View) -> Bool {
        guard let term = view.term, !view.isLeased else { return false }
        let progress = follower.progress.withLock { $0 }
        return term.session == progress.session && progress.restartReason == nil
            && term.inSync.contains(identity.node.description)
            && standing.withLock { !$0.isStopping } && !defersToSuccessor(of: term)
    }

    private func waitForVacancy() async throws {
        while true {
            if let view = try? await election().read() {
                if view.term?.session == session { return }
                let isFollowed = view.term?.session == follower.progress.withLock { $0.session }
                let isListed = view.term?.inSync.contains(identity.node.description) == true
                let isOffline = standing.change { standing in
                    standing.term = view.term
                    standing.isEtcdAway = false
                    standing.isInSync = isFollowed && isListed
                    standing.isVacant = !view.isLeased
                    return standing.isOffline
                }
                if isOffline {
                    restart(because: "etcd is reachable again")
                } else if view.isLeased, !isFollowed,
                    view.term?.number ?? 0 >= standing.withLock({ $0.termNumber })
                {
                    restart(because: "the member has a new primary")
                } else if isVacant(view) {
                    return
                }
            } else {
                try Task.checkCancellation()
                standing.change { $0.isEtcdAway = true }
            }
            try await Task.sleep(for: ReplicaGroup.pause)
        }
    }

    private func follow() async throws {
        while true {
            do {
                if let reason = follower.progress.withLock({ $0.restartReason }) {
                    restart(because: reason)
                }
                let now = standing.withLock { $0 }
                if let link = now.link, !now.mustRestart {
                    let answer = try await follower.pull(from: link, published: now.published)
                    standing.change {
                        $0.pulled = .now
                        $0.hasPullFailed = false
                        $0.handover.isAsked = answer.seeksSuccessor == true
                    }
                    noteFollowed()
                    logReplacedFiles()
                    if let sealed = answer.keys {
                        try parts.withLock { $0 }?.secrets.importRotated(
                            try AccessSeal(identity)
                                .open([UInt8](sealed), number: VaultFollower.keysNumber))
                    }
                    continue
                }
            } catch is VaultFollower.Outdated {
                restart(because: "the primary no longer has the changes that this node missed")
            } catch {
                standing.withLock { $0.hasPullFailed = true }
                note(problem: error)
            }
            try await Task.sleep(for: ReplicaGroup.pause)
        }
    }

    /// Removes erased records from the index and from features, and fetches the primary's receipts.
    private func purge() async throws {
        var receiptsNs: Int64 = 0
        var seen = standing.withLock { $0 }
        while true {
            try await waitForChanges(since: &seen)
            guard let link = standing.withLock({ $0.link }) else { continue }
            let height = standing.withLock { $0.published }
            let now = follower.progress.withLock { progress in
                defer { progress.mustPurge = false }
                return progress
            }
            do {
                if now.mustPurge {
                    try await BlockingPool.run { [follower] in try follower.copies.dropErased() }
                }
            } catch {
                follower.progress.withLock { $0.mustPurge = true }
                note(problem: error)
                try await Task.sleep(for: ChangeFeed.silence)
                continue
            }
            do {
                try await parts.withLock { $0 }?.eraser.followPrimary()
                follower.progress.withLock { $0.purged = FeedPlace(next: now.next, height: height) }
                if now.receiptsNs != receiptsNs {
                    try await follower.compare(.receipts, with: link)
                    try parts.withLock { $0 }?.eraser.leaveOutRestored()
                    try parts.withLock { $0 }?.eraser.tellBackups()
                }
                receiptsNs = now.receiptsNs
            } catch {
                note(problem: error)
                try await Task.sleep(for: ChangeFeed.silence)
            }
        }
    }

    /// Pauses, then waits for the next pull or block. The timeout lets failed work be retried.
    private func waitForChanges(since seen: inout Standing) async throws {
        try await Task.sleep(for: ReplicaGroup.tendingPause)
        await standing.wait(atMost: ChangeFeed.poll * 2) { [seen] in
            ($0.pulled, $0.published) == (seen.pulled, seen.published)
        }
        try Task.checkCancellation()
        seen = standing.withLock { $0 }
    }

    func indexCopies() async {
        var seen = standing.withLock { $0 }
        while (try? await waitForChanges(since: &seen)) != nil {
            guard let shares = parts.withLock({ $0?.shares }) else { continue }
            do { try await follower.copies.catchUp(shares) } catch { note(problem: error) }
        }
    }

    /// A node that is starting has no logger yet.
    func logReplacedFiles() {
        for name in follower.siteFiles.takeReplaced() {
            let text = "copied the primary's \(name), and kept this node's as \(name).replaced"
            if let logger = standing.withLock({ $0.logger }) {
                logger.warning("\(text)")
            } else {
                Output.error("warning: \(text)\n")
            }
        }
    }

    /// Logs a problem, unless it is the same as the last one.
    func note(problem error: any Error) {
        guard !Task.isCancelled else { return }
        let words = ReplicaGroup.words(error)
        let logger = standing.withLock { standing in
            defer { standing.problem = words }
            return standing.problem == words ? nil : standing.logger
        }
        logger?.warning("replication is delayed", metadata: ["why": "\(words)"])
    }
}
