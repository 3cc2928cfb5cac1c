import HTTPKit

extension APIOperation {
    static var networkStatus: APIOperation {
        one(
            "Ordering health, finality, and each node's last report of lag, CPU, memory and "
                + "storage.", json, APISchema.networkStatus)
    }

    static var networkUsage: APIOperation {
        one(
            "Accepted transactions and their bytes per member and month. Repeat the request while "
                + "`complete` is false. Blocks before `firstBlock` are not counted.", json,
            APISchema.networkUsage,
            query: [
                Parameter(name: "from", summary: "The first month.", schema: APISchema.month),
                Parameter(name: "to", summary: "The last month.", schema: APISchema.month),
            ], problems: [507])
    }
}

extension APISchema {
    fileprivate static let month = pattern("^[0-9]{4}-(0[1-9]|1[0-2])$")

    fileprivate static var networkStatus: JSONTree {
        let offset = JSONTree.object([("type", .text("integer"))])
        let etcd = object([
            ("endpoint?", string), ("endpoints", list(string)), ("height?", integer),
            ("clockOffsetMs", offset),
        ])
        let ordering = object([
            ("kind", pattern("^(local|etcd)$")),
            ("state", pattern("^(healthy|unavailable|recovering|halted)$")), ("summary", string),
            ("problems", list(string)), ("etcd?", etcd),
        ])
        let finality = object([
            ("quorum", pattern("^(majority|two-thirds)$")), ("required", integer),
            ("members", integer), ("blocksBehind", integer), ("summary", string),
        ])
        let status = object([
            ("height", integer), ("blocksBehind", integer), ("cpuPercent", integer),
            ("memoryBytes?", integer), ("storageUsedBytes?", integer),
            ("storageFreeBytes?", integer), ("release", string),
        ])
        let node = object([
            ("node", id), ("member", id), ("name", string),
            ("state", pattern("^(self|up|silent)$")),
            ("ageSeconds?", integer), ("status?", status),
        ])
        return object([("ordering", ordering), ("finality", finality), ("nodes", list(node))])
    }

    fileprivate static var networkUsage: JSONTree {
        let percent = JSONTree.object([("type", .text("number"))])
        let row = object([
            ("month?", month), ("member", id), ("name", string), ("transactions", integer),
            ("transactionsPercent", percent), ("ledgerBytes", integer),
            ("ledgerBytesPercent", percent), ("recordBytes", integer),
        ])
        return object([
            ("firstBlock", integer), ("throughBlock", integer), ("complete", flag),
            ("months", list(row)), ("totals", list(row)),
        ])
    }
}
