import CairnKit
import ChannelsContract

/// Runs each private channel that this node's member belongs to, according to `main`. A channel
/// that fails is reopened later, and stops neither the others nor `main`.
final class ChannelRunner: BlockObserver, BackgroundWorker, ClosableService {
    private enum Job: Hashable {
        case run(String), announce(String), fetchKey(String)
    }

    let keys: ChannelKeys
    private let context: NodeContext
    private let ledgers: Ledgers
    private let retries: RetryQueue<Job>
    private let isRestored: Bool
    /// Counts the blocks of `main` about channels or members.
    private let changes = HeadSignal(height: 0)

    private var main: LedgerEngine { ledgers.main.engine }

    /// Opens the channels, so that they can be read from the first request on.
    init(_ context: NodeContext) async throws {
        self.context = context
        ledgers = context.ledgers
        keys = try ChannelKeys(context)
        retries = RetryQueue("channels", context.services)
        isRestored = FileSystem.exists(context.configuration.directory.restored)
        try refresh()
        for name in ledgers.names { await retries.attempt(.run(name)) { _ = try await open(name) } }
    }

    func note(_ blocks: [ExecutedBlock]) throws {
        if blocks.contains(where: { $0.accepts(anyOf: [.channels, .members, .approvals]) }) {
            try refresh()
        }
    }

    private func refresh() throws {
        var own = [String: Set<Identifier>]()
        let state = main.state.overlay
        try main.state.entries(prefix: StateKey.channelPrefix) { _, value in
            let entry = try Wire.entry(WireChannelState.self, from: value)
            guard entry.isFounded, entry.memberIDs.contains(context.identity.member) else { return }
            let members = Set(try state.members(of: entry))
            if members.contains(context.identity.member) { own[entry.name] = members }
            if entry.isClosed { ledgers.readOnly.insert(entry.name) }
        }
        if ledgers.expect(own) { main.reconfigurations.step() }
        changes.step()
    }

    private func entry(_ name: String) throws -> WireChannelState {
        try main.state.overlay.channel(name) ?? WireChannelState()
    }

    // MARK: Opening and closing

    private func open(_ name: String) async throws -> ChannelLedger {
        if let ledger = ledgers[name] { return ledger }
        let entry = try entry(name)
        guard let founding = try main.state.overlay.founding(of: name),
            let creator = Identifier(entry.orderer)
        else { throw NodeError(.damaged, "main has no founding record of channel \(name)") }
        // An ordering node announces its address only once it has the folder.
        let directory = context.configuration.directory.channel(name)
        if creator == main.node,
            isRestored || !entry.url.isEmpty && !FileSystem.exists(directory.chain)
        {
            try FileSystem.writePrivate([], to: directory.restored)
        }
        let parent = ChannelParent(
            ledgers.main.consortium, creator: creator,
            isMember: { [ledgers] in ledgers.isMember($0, of: name) },
            leaderURL: { try self.entry(name).url },
            secret: { try await self.secret(name, from: $0) })
        let ledger = try await ChannelLedger.open(
            name, parent: parent, context, founding: founding.block)
        ledgers.set(ledger, as: name)
        return ledger
    }

    func close() { ledgers.opened.forEach(close) }

    private func close(_ ledger: ChannelLedger) {
        ledgers.set(nil, as: ledger.name)
        FailureLog.attempt("closing a channel") { try ledger.close() }
    }

    // MARK: Running

    func run(_ environment: WorkerEnvironment) async {
        await withDiscardingTaskGroup { group in
            var started = Set<String>()
            try? await main.reconfigurations.until {
                let names = ledgers.names
                for name in names where started.insert(name).inserted {
                    group.addTask {
                        await self.retries.retry(.run(name)) { try await self.run(name) }
                    }
                }
                for ledger in ledgers.opened {
                    // Members, nodes and their addresses are those of `main`.
                    ledger.engine.reconfigurations.step()
                    if !names.contains(ledger.name) { ledger.engine.stop() }
                }
                return false
            }
        }
    }

    private func run(_ name: String) async throws {
        guard ledgers.names.contains(name), !Task.isCancelled else { return }
        let ledger = try await open(name)
        defer { close(ledger) }
        retries.clear(.run(name))
        try await withTaskCancellationHandler {
            try await ledger.run(
                ledger.consortium.peers.channelTransport, workers: { await self.work(on: ledger) },
                publish: { _ in })
        } onCancel: {
            ledger.engine.stop()
        }
    }

    private func work(on ledger: ChannelLedger) async {
        let name = ledger.name
        await withDiscardingTaskGroup { group in
            if ledger.isLeader {
                group.addTask {
                    await self.retries.retry(.announce(name)) { try await self.announceURL(name) }
                }
            }
            let role = context.services.all((any NodeRole).self).first
            guard await role?.waitUntilPrimary() ?? true else { return }
            for worker in context.services.all((any ChannelWorker).self) {
                group.addTask { await worker.run(on: ledger) }
            }
            guard ledger.consortium.isOrdering else { return }
            await retries.retry(.announce(name)) { try await announceKey(name) }
        }
    }

    // MARK: Announcements on main

    /// Keeps this node's address current; `main` may be behind at the start.
    private func announceURL(_ name: String) async throws {
        guard let url = await ledgers.main.consortium.peers.ownURL() else { return }
        if try entry(name).url == url { retries.clear(.announce(name)) }
        while true {
            try await changes.until { try entry(name).url != url }
            try await announce(ChannelCommand.announce(name, url: url, keyDigest: nil))
            retries.clear(.announce(name))
        }
    }

    private func announceKey(_ name: String) async throws {
        let entry = try entry(name)
        guard entry.keyDigest.isEmpty, let creator = Identifier(entry.orderer),
            try ledgers.main.peers.node(creator)?.member == context.identity.member
        else { return }
        try await announce(ChannelCommand.announce(name, url: "", keyDigest: keys.draw(name)))
    }

    private func announce(_ command: [UInt8]) async throws {
        guard let refusal = try await main.act(.channels, command, nowMs: context.clock()).refusal
        else { return }
        throw NodeError(.conflict, "main refused a channel's announcement: \(refusal.rawValue)")
    }

    /// Waits until the key is announced, and this node has it.
    private func secret(_ name: String, from peers: PeerNetwork) async throws -> [UInt8] {
        try await changes.until { try !entry(name).keyDigest.isEmpty }
        var secret: [UInt8]?
        await retries.retry(.fetchKey(name)) { secret = try await keys.obtain(name, from: peers) }
        guard let secret else { throw CancellationError() }
        return secret
    }
}
