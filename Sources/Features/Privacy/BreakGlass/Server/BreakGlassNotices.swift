package import CairnKit

extension BreakGlassService: NoticeSource {
    package var contract: Contracts.Name { .emergency }
    package var statePrefix: [UInt8] { StateKey.emergencyPrefix }
    /// Not once more when it is reviewed.
    package var announcedOnce: Set<Notice.Kind> { [.emergency] }

    package func entry(of transaction: UnverifiedTransaction) throws -> Digest? {
        let command: WireEmergencyCommand = try Contracts.command(transaction.intent.command)
        return Digest(command.review.emergency) ?? transaction.id
    }

    package func lastNoticeMs(of id: Digest) throws -> UInt64? {
        try ledger.emergency(id).map(groups.reviewed).map {
            $0.reviewer.isEmpty ? UInt64.max : $0.reviewedMs
        }
    }

    package func notice(of id: Digest, to caller: Caller) throws -> Notice? {
        try ledger.emergency(id).flatMap { notice(id, $0, caller) }
    }

    private func notice(_ id: Digest, _ entry: WireEmergencyState, _ caller: Caller) -> Notice? {
        // A member that was asked among others hears of it by `openings`, if it opened anything.
        guard groups.isFirst(id, entry) else { return nil }
        let isOwn = Identifier(entry.person) == caller.person
        if isOwn, !entry.reviewer.isEmpty {
            return Notice(kind: .emergencyReviewed, atMs: entry.reviewedMs, about: "\(id)")
        }
        guard caller.reviewsEmergencies, !isOwn else { return nil }
        if Identifier(entry.event.custodian) == identity.member {
            // The event's own time is the other member's word, and may be long ago by now.
            return Notice(kind: .emergency, atMs: entry.sinceMs, about: "\(id)")
        }
        guard entry.reviewer.isEmpty, Identifier(entry.member) == identity.member else {
            return nil
        }
        return Notice(kind: .emergencyAwaits, atMs: entry.event.atMs, about: "\(id)")
    }
}

extension Notice.Kind {
    /// One's review is awaited: an emergency's id.
    package static let emergencyAwaits = Notice.Kind(
        "emergency-awaits", isAwaited: true, headline: "A break-glass access awaits review",
        command: "cairn emergency review"
    ) { about in
        "a break-glass access awaits review: cairn emergency review \(about)"
    }
    /// It has been awaited for three days: the same id.
    package static let emergencyOverdue = Notice.Kind(
        "emergency-overdue", isAwaited: true,
        headline: "A break-glass access has awaited review for three days",
        command: "cairn emergency review"
    ) { about in
        "a break-glass access has awaited review for three days: cairn emergency review \(about)"
    }
    /// For three days, and one supervises whoever broke the glass; or for six, and one heads
    /// the member: the same id.
    package static let emergencyEscalated = Notice.Kind(
        "emergency-escalated", isAwaited: true,
        headline: "An overdue break-glass review was escalated: see cairn emergency list"
    ) { about in
        "an overdue break-glass review was escalated: cairn emergency list, \(about)"
    }
    /// Somebody reviewed an emergency of one's own: its id.
    package static let emergencyReviewed = Notice.Kind(
        "emergency-reviewed", headline: "Your break-glass access was reviewed"
    ) { about in
        "your break-glass access was reviewed: \(about)"
    }
    /// Another member opened one's records in an emergency, or records that one's own member
    /// keeps: its id.
    package static let emergency = Notice.Kind(
        "emergency", headline: "Another member opened records in an emergency"
    ) { about in
        "another member opened records in an emergency: \(about)"
    }
    /// A clinician of this member opened one's records in an emergency: its id.
    package static let emergencyHere = Notice.Kind(
        "emergency-here", headline: "A clinician here opened records in an emergency"
    ) { about in
        "a clinician here opened records in an emergency: \(about)"
    }
}

extension BreakGlassFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [
        .emergencyAwaits, .emergencyOverdue, .emergencyEscalated, .emergencyReviewed, .emergency,
        .emergencyHere,
    ]
}
