import BreakGlass
import CairnKit
import Erasure
import Etcd
import KeyEscrow
import ServiceLifecycle
import Sharing

/// The node as a service: told to stop, it finishes what was accepted.
struct NodeService: Service {
    let node: CairnNode
    /// The way to the node that orders; `nil` where this one does.
    let client: LeaderClients?
    /// The ways to members with whom records are shared.
    let partners: PartnerClients
    /// The ways to all nodes whose addresses are known.
    let peers: PeerClients
    /// The way to witnesses and timestamp authorities.
    let outside: OutsideClient
    let logger: Logger

    func run() async throws {
        if let problem = node.access.emergencies.problem {
            logger.error(
                "a break-glass journal is unavailable; using another one",
                metadata: ["why": "\(problem)"])
        }
        if node.lostVersions > 0 {
            logger.warning(
                "records are lost and missing from searches; cairn verify lists them",
                metadata: ["versions": "\(node.lostVersions)"])
        }
        FailureLog.attempt("reading the status of the search index") {
            guard try !node.records.index.hasAllMarks else { return }
            logger.warning(
                """
                the search index is from an earlier version: encounters grant other members no \
                access, and emergency sets lack advance directives
                """,
                metadata: ["hint": "this ends with reindexing; see GET /fhir/$reindex"])
        }
        if !node.configuration.etcd.endpoints.isEmpty, !node.consortium.isOrdering, !node.follows {
            logger.warning(
                "--etcd has no effect until the members vote for it",
                metadata: ["hint": "cairn network ordering etcd --endpoints URL,…"])
        }
        node.openEmergencySets(EscrowWiring.connect(node))
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { await Memory.releaseRegularly() }
                group.addTask { await watch() }
                group.addTask { await node.awaitUnknownMembers() }
                group.addTask { await keepEscrow() }
                group.addTask { await node.emergencySets.run(EscrowWiring.connect(node)) }
                // Also when the group cancels it because the gateway failed.
                try await withTaskCancellationOrGracefulShutdownHandler {
                    try await node.run(
                        client.map(PeerWiring.transport), outside: OutsideTransport(outside),
                        partners: partners.transports, dialer: peers.dialer)
                } onCancelOrGracefulShutdown: {
                    node.stop()
                }
                group.cancelAll()
            }
        } catch {
            await shutdown()
            throw error
        }
        await shutdown()
    }

    private func shutdown() async {
        await partners.shutdown()
        await client?.shutdown()
        await peers.shutdown()
        await outside.shutdown()
    }

    /// Has other members keep this one's keys, where its operator wants that.
    private func keepEscrow() async {
        await node.escrowKeeper.run(EscrowWiring.connect(node)) { problem in
            guard let problem else { return logger.notice("key escrow is up to date") }
            logger.warning(
                "key escrow has not reached all holders", metadata: ["why": "\(problem)"])
        }
    }

    /// Says in the log when the node that orders comes and goes, what was collected, and why this
    /// one halts.
    private func watch() async {
        var ordering = OrderingStatusLogger(logger: logger)
        var isHalted = false
        var collected = OrphanCollector.Tally()
        var problems = ProblemLog(logger: logger)
        var due = (queues: ContinuousClock.now, keys: ContinuousClock.now)
        var unknownKeys: NodeError?
        var waited = false
        var telling = OutsideStatusLogger(logger: logger)
        var machine = MachineStatusLogger(logger: logger)
        var providers = BackendStatusLogger(logger: logger)
        var scrub = ScrubStatusLogger(logger: logger)
        var mail = MailStatusLogger(logger: logger)
        var reindex = ReindexStatusLogger(logger: logger)
        var retries = RetryStatusLogger(logger: logger, node)
        while !Task.isCancelled {
            ordering.tell(node)
            FailureLog.attempt("saving the time") { try node.engine.guards.clock?.refresh() }
            problems.report("the clock is not trusted", node.engine.guards.clock?.problem?.message)
            tellOrphans(&collected, &problems)
            problems.report("an erasure is pending", node.eraser.problem)
            // This derives public keys, which would keep an idle node busy.
            if due.keys <= .now {
                unknownKeys = node.unknownKeys
                due.keys = .now + .seconds(10)
            }
            if due.queues <= .now {
                due.queues = .now + .seconds(2)
                problems.report("cannot rotate a key", node.secrets.problem ?? unknownKeys?.message)
                retries.tell()
                for channel in node.ledgers.statuses {
                    problems.report("channel \(channel.name) is stuck", channel.problem)
                }
            }
            problems.report("record sharing is delayed", node.sharing.problem)
            problems.report("the token index is behind", node.tokens?.problem)
            FailureLog.attempt("reading the status of timestamps") {
                try telling.tell(node, &problems)
            }
            FailureLog.attempt("reading the status of the ledger's time") { try machine.tell(node) }
            providers.tell(node)
            scrub.tell(node, &problems)
            mail.tell(node)
            FailureLog.attempt("reading the status of reindexing") {
                try reindex.tell(node, &problems)
            }
            for entry in FailureLog.take() {
                logger.warning("\(entry.what) failed", metadata: ["why": "\(entry.why)"])
            }
            if !isHalted, let halted = node.engine.halted, halted.code == .halted {
                isHalted = true
                logger.critical(
                    "\(halted.message)", metadata: ["hint": "\(halted.hint ?? "")"])
            }
            logDiskSpace(&waited)
            try? await Task.sleep(for: .milliseconds(500))
        }
        tellOrphans(&collected, &problems)
    }

    private func logDiskSpace(_ waited: inout Bool) {
        guard node.engine.isWaitingForSpace != waited else { return }
        waited.toggle()
        if waited {
            logger.error(
                "no disk space for the ordering node's next block",
                metadata: ["hint": "free space on this disk; the node resumes automatically"])
        } else {
            logger.notice("disk space for blocks is available again")
        }
    }

    private func tellOrphans(_ before: inout OrphanCollector.Tally, _ problems: inout ProblemLog) {
        let now = node.orphans.tally
        if now != before {
            logger.notice(
                "collected orphans",
                metadata: [
                    "versions": "\(now.versions - before.versions)",
                    "packs": "\(now.packs - before.packs)",
                    "fragments": "\(now.fragments - before.fragments)",
                ])
            before = now
        }
        problems.report("cannot collect orphans", node.orphans.problem)
    }
}
