import CairnKit

extension Notice.Kind {
    /// A reader has passed a daily limit. Its `about` is the suspension's id.
    static let suspension = Notice.Kind(
        "access-suspended", headline: "A reader was suspended for passing a limit"
    ) {
        "a reader was suspended for passing a limit: cairn access-log lift \($0)"
    }

    /// A person has read many charts. Its `about` is their id.
    static let wideReading = Notice.Kind(
        "wide-reading",
        headline: "Somebody read many or sensitive records of patients whom they do not treat"
    ) {
        "person \($0) read many or sensitive records of patients whom they do not treat; "
            + "a privacy officer reviews that with cairn access-log report"
    }
}

/// Tells privacy officers of each suspension, since only they can end it, and of each alarm.
extension AccessLimits: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) throws -> [Notice] {
        let caller = reader.request.caller
        guard caller.member == reader.access.member else { return [] }
        let suspended = try caller.holds(.privacyOfficer) ? suspensions : []
        let raised = try alarms.filter { try isTold(of: $0, reader) }
        let notices =
            suspended.map { Notice(kind: .suspension, atMs: $0.sinceMs, about: $0.reader.id) }
            + raised.map { Notice(kind: .wideReading, atMs: $0.atMs, about: $0.person) }
        return notices.filter { $0.atMs <= nowMs }
    }

    /// The administrators stand in where the member has no other officer than the one who read.
    private func isTold(of alarm: ReadingAlarm, _ reader: RecordReader) throws -> Bool {
        let caller = reader.request.caller
        guard "\(caller.person)" != alarm.person else { return false }
        guard !caller.holds(.privacyOfficer) else { return true }
        return try caller.holds(.administrator)
            && !PeopleDirectory(state: reader.access.state).staff(and: []).contains {
                $0.member == caller.member && $0.knownRoles.contains(.privacyOfficer)
                    && "\($0.id)" != alarm.person
            }
    }

    func address(of notice: Notice) -> String? {
        if notice.kind == .wideReading { return "/access-report" }
        return notice.kind == .suspension ? LimitHandler.path : nil
    }
}
