import CairnKit

/// Tells a patient of each other account that reads their chart, however it was linked.
struct LinkNotices: RecordNoticeSource, AccountLinkObserver, PrimaryWorker {
    let invitations: Invitations
    let queue: RetryQueue<AccountLink>

    private var records: Records { invitations.records }

    func expect(_ link: AccountLink) { queue.add(link, after: .seconds(2)) }

    func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: []) { link in
            guard let subject = try records.index.subject(of: link.patient.record),
                try invitations.access.listener(link.person, .patrqt)?.request.own.contains(subject)
                    == true
            else { return }
            try await invitations.notify(
                records.open(link.patient, for: .rule).parsed(), .given, account: link.person)
        }
    }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let caller = reader.request.caller
        guard caller.holds(.patient) else { return [] }
        var notices: [Notice] = []
        for patient in try records.patients(ofPerson: caller.person) {
            guard let subject = try records.index.subject(of: patient.record) else { continue }
            for row in try [patient]
                + records.index.records(ofSubject: subject, type: GuardianMark.type)
            {
                var known: Set = [caller.person]
                // Every version counts, since a link may have been removed to hide it.
                for version in try records.index.history(record: row.record).reversed()
                where !version.deleted {
                    let json = try await records.open(version, for: .rule).parsed()
                    guard row == patient || Guardianship(json) != nil else { continue }
                    notices += json.identifiers.compactMap(\.person).filter {
                        known.insert($0).inserted
                    }.map {
                        Notice(
                            kind: .accountLinked, atMs: UInt64(clamping: version.lastUpdatedMs),
                            about: "\($0)")
                    }
                }
            }
        }
        return notices
    }

    func address(of notice: Notice) -> String? { nil }
}
