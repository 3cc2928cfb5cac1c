import CairnKit
import Glibc
import NetworkStatus

/// Lists, stops, starts and removes guests. Operations that need a guest's keys are available only
/// locally on the host.
struct GuestHandler: RouteHandler {
    let context: RouteContext

    /// How much older a status may be than its arrival shows.
    private static let transitTime = Duration.seconds(2)

    private var supervisor: GuestSupervisor { node.services[GuestSupervisor.self] }
    private var guest: Guest {
        get throws { try .named(call.argument(0), of: node.configuration.directory) }
    }

    func report() async throws -> GuestReport {
        var entries: [GuestReport.Entry] = []
        for guest in try Guest.all(of: node.configuration.directory) {
            entries.append(await entry(guest))
        }
        let rule = try node.finality.rule()
        let members = rule.validators.map { "\($0)" }
        let own = entries.compactMap(\.member) + ["\(node.identity.member)"]
        let held = members.count(where: own.contains)
        let all = try node.peers.members().count { $0.until == nil }
        let noun = members.count == all ? "member" : "validator"
        var summary =
            "This machine holds the keys of \(held) of \(Counted.text(members.count, noun)), "
            + "and finality needs \(rule.required)."
        if held >= rule.required { summary += " It can make a block final alone." }
        return GuestReport(guests: entries, summary: summary)
    }

    func stop() async throws -> GuestReport.Entry {
        try await supervisor.stop(guest)
        return try await entry(guest)
    }

    func start() async throws -> GuestReport.Entry {
        try supervisor.start(guest)
        return try await entry(guest)
    }

    /// Deletes a guest's folder, unless that has a member's only keys.
    func remove() async throws -> GuestReport.Entry {
        let guest = try guest
        let member = try guest.member().id
        let last = await entry(guest)
        try requireDispensable(guest, member, last.state)
        try node.invitations.withdraw(member)
        try await supervisor.stop(guest)
        let lock = try await guest.lock()
        defer { lock.release() }
        // It may have been admitted while it stopped.
        try requireDispensable(guest, member, last.state)
        // Rename the folder to an invalid guest name first, so that a half-deleted guest never
        // starts.
        let rest = "\(guest.path).removing-\(member)"
        guard rename(guest.path, rest) == 0 else {
            throw FileStream.failure("cannot remove", guest.path)
        }
        try FileSystem.syncParent(of: rest)
        await withTaskExecutorPreference(SerialThread("cairn.guest")) {
            // Either may be a link to another disk.
            for folder in [rest + "/data", rest] { FileSystem.removeTree(folder) }
        }
        unlink(rest)
        guard FileSystem.isAbsent(rest) else {
            throw NodeError(.conflict, "some files remain in \(rest)", hint: "delete them as root")
        }
        return last
    }

    private func requireDispensable(
        _ guest: Guest, _ member: Identifier, _ state: GuestReport.State
    ) throws {
        let admitted = try node.peers.members().first { $0.id == member }
        if state == .moved || state == .handedOver && admitted?.until != nil { return }
        if state == .handedOver {
            throw NodeError(
                .conflict, "the own node of \(guest.name) has not reported since the hand-over",
                hint: "keep this copy until the member has restored the backup and started it")
        }
        guard admitted == nil, FileSystem.isAbsent(guest.data.genesis) else {
            throw NodeError(
                .conflict, "the folder of \(guest.name) has a member's keys and records",
                hint: "give them to the member first, with cairn guest hand-over")
        }
        if let proposal = try admission(of: member) {
            throw NodeError(
                .conflict, "the members are voting on the admission of \(guest.name)",
                hint: "first run cairn network refuse \(proposal) --reason withdrawn")
        }
    }

    /// The open proposal that names a member who is not on the ledger yet.
    private func admission(of member: Identifier) throws -> Digest? {
        let state = node.engine.state
        return try state.proposals().first { _, proposal in
            try proposal.standing == .pending && state.isOpen(proposal, atMs: clock())
                && [UInt8](proposal.intent).contains(member.bytes)
        }?.0
    }

    /// One guest's unreadable files do not hide the others.
    private func entry(_ guest: Guest) async -> GuestReport.Entry {
        var entry = GuestReport.Entry(
            name: guest.name, state: guest.shouldRun ? .failing : .stopped)
        entry.process = supervisor[guest]?.process
        do {
            let (member, name) = try guest.member()
            entry.member = "\(member)"
            entry.memberName = name
            entry.usage = try await withTaskExecutorPreference(SerialThread("cairn.usage")) {
                try MemberFigures(of: member, at: node)
            }
            (entry.state, entry.note) = try state(guest, member)
            entry.url = Guest.url(try guest.settings())
        } catch {
            entry.note = error.nodeMessage
        }
        return entry
    }

    /// Whether a status has come that the member's node sent after that time.
    private func hasReported(_ member: Identifier, afterMs: UInt64) throws -> Bool {
        guard let heard = try MemberFigures.lastHeard(of: member, at: node) else { return false }
        let elapsed = Duration.milliseconds(Int64(clamping: clock()) - Int64(clamping: afterMs))
        return heard.duration(to: .now) + Self.transitTime < elapsed
    }

    private func state(_ guest: Guest, _ member: Identifier) throws
        -> (GuestReport.State, note: String?)
    {
        if let endMs = try guest.handedOverMs() {
            guard try hasReported(member, afterMs: endMs) else {
                return (.handedOver, "The member's own node has not reported yet.")
            }
            return (.moved, "To delete this copy, run: cairn guest remove \(guest.name)")
        }
        if FileSystem.exists(guest.data.handedOver) {
            return (.handingOver, "If cairn guest hand-over was interrupted, run it again.")
        }
        guard guest.shouldRun else { return (.stopped, nil) }
        let run = supervisor[guest]
        if let problem = run?.problem { return (.failing, problem) }
        if run?.isReady == true {
            let isBackedUp = FileSystem.exists(guest.data.backups)
            return (.running, isBackedUp ? nil : "Never backed up. The host's backup omits guests.")
        }
        guard try node.invitations.requests().contains(where: { $0.member == member }) else {
            return (.starting, nil)
        }
        return try admission(of: member) == nil
            ? (.joining, "To propose its admission, run: cairn network admit \(member)")
            : (.joining, "The members are voting on its admission.")
    }
}
