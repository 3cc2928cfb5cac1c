package import CairnKit
import ReleasesContract

extension ReleaseService: NoticeSource {
    package var contract: Contracts.Name { .release }
    package var statePrefix: [UInt8] { StateKey.releasePrefix }
    /// Not once more with each answer of others.
    package var announcedOnce: Set<Notice.Kind> { [.releaseAwaits] }

    package func entry(of transaction: UnverifiedTransaction) throws -> Digest? {
        switch (try Contracts.command(transaction.intent.command) as WireReleaseCommand).command {
        case .ask: transaction.signedID
        case .answer(let answer): Digest(answer.release)
        case .give(let give): Digest(give.release)
        case .policy: transaction.id
        case nil: nil
        }
    }

    package func lastNoticeMs(of id: Digest) throws -> UInt64? {
        guard let release = try state.release(id) else { return nil }
        // Until a file is handed out, it can still await somebody.
        let isOpen = release.standing == .run && release.givenMs == 0
        return isOpen ? max(release.toldMs, release.asked.untilMs) : release.toldMs
    }

    package func notice(of id: Digest, to caller: Caller) async throws -> Notice? {
        // An access request has notices of its own.
        guard let entry = try state.release(id), !entry.isAccessRequest else { return nil }
        return try await asked(id, entry, for: caller.person).flatMap { notice($0, caller.person) }
    }

    private func notice(_ asked: ReleaseService.Asked, _ person: Identifier) -> Notice? {
        let entry = asked.entry
        if asked.awaitsYou {
            return Notice(kind: .releaseAwaits, atMs: entry.sinceMs, about: "\(asked.id)")
        }
        guard Identifier(entry.person) == person, asked.standing != .pending,
            // Of a policy, another one may have come first: nobody says when.
            asked.standing != .expired || entry.toldMs <= access.clock()
        else { return nil }
        return Notice(kind: .releaseDecided, atMs: entry.toldMs, about: "\(asked.id)")
    }
}

extension Notice.Kind {
    /// One's answer is awaited: a release's id.
    package static let releaseAwaits = Notice.Kind(
        "release-awaits", isAwaited: true,
        headline: "A file release or release policy awaits your decision under “Release requests”"
    ) { about in
        "a file release or release policy awaits your decision: cairn approve \(about)"
    }
    /// A file that one asked for was approved, refused or given, or is too late: its id.
    package static let releaseDecided = Notice.Kind(
        "release-decided", headline: "Your release request was decided"
    ) { about in
        "your release request was decided: cairn release list, \(about)"
    }
}

extension ReleasesFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [.releaseAwaits, .releaseDecided]
}
