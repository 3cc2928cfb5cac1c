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

    /// A person has opened a recall list. Its `about` is their id.
    static let recallList = Notice.Kind(
        "recall-list", headline: "Somebody opened a recall list of patients whom they do not treat"
    ) {
        "person \($0) opened a recall list of patients whom they do not treat: "
            + "cairn access-log report"
    }
}

/// Tells privacy officers of each suspension, since only they can end it, and of each alarm.
extension AccessLimits: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) throws -> [Notice] {
        let suspended = try reader.getsOfficersNotices() ? suspensions : []
        let raised = try alarms.filter {
            try reader.getsOfficersNotices(about: Identifier(hex: $0.person))
        }
        let notices =
            suspended.map { Notice(kind: .suspension, atMs: $0.sinceMs, about: $0.reader.id) }
            + raised.map {
                Notice(
                    kind: $0.isRecall == true ? .recallList : .wideReading, atMs: $0.atMs,
                    about: $0.person)
            }
        return notices.filter { $0.atMs <= nowMs }
    }

    func address(of notice: Notice) -> String? {
        if [.wideReading, .recallList].contains(notice.kind) { return "/access-report" }
        return notice.kind == .suspension ? LimitHandler.path : nil
    }
}
