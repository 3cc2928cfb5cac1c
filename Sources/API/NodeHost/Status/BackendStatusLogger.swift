import CairnKit

/// Logs when a storage backend stays unreachable and when it recovers, and which backend returned
/// corrupt data or has lost fragments.
struct BackendStatusLogger {
    let logger: Logger
    var before: [String: StorageReport.Backend] = [:]

    mutating func logChanges(_ node: CairnNode) {
        for provider in StorageReport(node, counting: false).providers {
            let last = before.updateValue(provider, forKey: provider.name)
            log(provider, last)
        }
    }

    private func log(_ provider: StorageReport.Backend, _ last: StorageReport.Backend?) {
        let who: Logger.Metadata = ["provider": "\(provider.name)"]
        func logIncrease(_ what: String, _ now: Int, _ last: Int?) {
            guard now > last ?? 0 else { return }
            let more: Logger.Metadata = [
                "times": "\(now - (last ?? 0))", "last": "\(provider.lastFragment ?? "")",
            ]
            logger.warning("\(what)", metadata: who.merging(more) { $1 })
        }
        logIncrease("a storage backend returned corrupt data", provider.wrong, last?.wrong)
        logIncrease("a storage backend has lost fragments", provider.missing, last?.missing)
        guard provider.problem != last?.problem else { return }
        if let problem = provider.problem {
            logger.warning(
                "a storage backend is offline; reading from the others",
                metadata: who.merging(["why": "\(problem)"]) { $1 })
        } else if last?.problem != nil {
            logger.notice("a storage backend is online again", metadata: who)
        }
    }
}
