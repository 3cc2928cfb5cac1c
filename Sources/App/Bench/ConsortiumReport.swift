/// The figures of `cairn bench consortium`, for a person and for a script.
struct ConsortiumReport {
    let batch: Int
    let local, full: ConsortiumBench.Load
    let half: Measured
    /// The load that only the last member received.
    let apart: ConsortiumBench.Load
    let killed: Measured
    let missed: Int
    let memoryKilobytes: Int
    /// How much chain, state and index grew for each transaction, over all loads on etcd.
    let ledgerBytes: Double

    /// The targets for two cores that all processes share.
    private static let rateTarget = 2_500.0
    private static let ratioTarget = 0.6
    private static let halfP50MsTarget = 100.0
    private static let killedRatioTarget = 0.8

    private var killedRatio: Double { killed.perSecond / full.rate }

    /// The fields that the JSON has beside those of every benchmark.
    var details: [BenchResult.Detail] {
        costs
            + [
                ("batch", Double(batch)), ("half_rate", half.perSecond),
                ("half_p50_ms", half.latencies.percentile(0.5)),
                ("half_p99_ms", half.latencies.percentile(0.99)),
                ("killed_rate", killed.perSecond), ("killed_ratio", killedRatio),
                ("missed", Double(missed)), ("memory_mb", Double(memoryKilobytes) / 1_024),
            ].map { BenchResult.Detail(name: $0.0, words: $0.0, value: $0.1, unit: "") }
    }

    /// What one transaction costs one process.
    private var costs: [BenchResult.Detail] {
        typealias Quantity = (ConsortiumUsage.Node) -> Double
        func all(_ load: ConsortiumBench.Load, _ quantity: Quantity) -> Double {
            load.each { ConsortiumUsage.mean($0.nodes, quantity) }
        }
        func own(_ quantity: Quantity) -> Double {
            apart.each { ConsortiumUsage.mean($0.nodes.suffix(1), quantity) }
        }
        func other(_ quantity: Quantity) -> Double {
            apart.each { ConsortiumUsage.mean($0.nodes.dropLast(), quantity) }
        }
        let rows: [(String, String, Double)] = [
            ("local_cpu_us", "CPU of a node, local ordering", all(local, \.microseconds)),
            ("node_cpu_us", "CPU of a node, etcd ordering", all(full, \.microseconds)),
            ("own_cpu_us", "  for its own member's transaction", own(\.microseconds)),
            ("other_cpu_us", "  for another member's", other(\.microseconds)),
            ("etcd_cpu_us", "CPU of an etcd process", full.each(\.etcdMicroseconds)),
            ("client_cpu_us", "CPU of the load generator", full.each(\.clientMicroseconds)),
            ("ledger_bytes", "ledger files at every node", ledgerBytes),
            ("chain_bytes", "  of which the chain", all(full, \.chainBytes)),
            ("vault_bytes", "vault files at the custodian", own(\.vaultBytes)),
            ("node_written_bytes", "disk writes of a node", all(full, \.writtenBytes)),
            ("etcd_written_bytes", "disk writes of an etcd process", full.each(\.etcdWrittenBytes)),
        ]
        return rows.map { name, words, value in
            BenchResult.Detail(
                name: name, words: words, value: value, unit: name.hasSuffix("us") ? "µs" : "bytes")
        }
    }

    /// For a person at a terminal.
    var lines: [String] {
        let ratio = full.rate / local.rate
        let p50 = half.latencies.percentile(0.5)
        func atLeast(_ target: Double, _ value: Double, digits: Int) -> String {
            "target \(BenchResult.round(target, digits)) or more: "
                + (value >= target ? "met" : "missed")
        }
        let latencyTarget =
            "target below \(BenchResult.round(Self.halfP50MsTarget, 0)): "
            + (p50 < Self.halfP50MsTarget ? "met" : "missed")
        let speed = [
            "consortium: three members and three etcd processes. A transaction stores one signed,",
            "encrypted 256-byte record and counts when it is final; a request carries \(batch).",
            "",
            row("local ordering", local.rate, "tx/s"),
            row("etcd ordering", full.rate, "tx/s", atLeast(Self.rateTarget, full.rate, digits: 0)),
            row("  ratio to local", ratio, "", atLeast(Self.ratioTarget, ratio, digits: 1)),
            row("half load, open loop", half.perSecond, "tx/s"),
            row("  submission to finality, p50", p50, "ms", latencyTarget),
            row("  submission to finality, p99", half.latencies.percentile(0.99), "ms"),
            row("founder killed, failover included", killed.perSecond, "tx/s"),
            row(
                "  ratio to all three", killedRatio, "",
                atLeast(Self.killedRatioTarget, killedRatio, digits: 1)),
            row("failed or not final, in all loads", Double(missed), "tx"),
            row("memory of the largest node", Double(memoryKilobytes) / 1_024, "MB"),
        ]
        return speed + ["", "Per transaction:"] + costs.map { row($0.words, $0.value, $0.unit) }
            + ["", "machine: \(Machine.description)"]
    }

    /// A line of the table. A figure without a unit is a ratio.
    private func row(_ name: String, _ value: Double, _ unit: String, _ note: String = "") -> String
    {
        func spaces(_ count: Int) -> String { String(repeating: " ", count: max(count, 1)) }
        let figure = BenchResult.round(value, unit.isEmpty ? 2 : 0)
        return name + spaces(42 - name.count - figure.count) + "\(figure) \(unit)"
            + (note.isEmpty ? "" : spaces(7 - unit.count) + note)
    }
}
