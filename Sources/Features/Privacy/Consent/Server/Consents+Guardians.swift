import CairnKit

extension Consents {
    /// Has the guardians of those patients checked whose rules have expired, so that the node ends
    /// these on the ledger.
    package func noteExpiredGuardianships() {
        let now = records.committer.engine.certainMs(clock())
        let due = expiries.withLock { expiries in
            let due = expiries.filter { $0.value.untilMs <= now }
            for id in due.keys { expiries[id] = nil }
            return due.values.map(\.subject)
        }
        due.forEach(records.committer.indexer.changes.noteGuardian)
    }
}
