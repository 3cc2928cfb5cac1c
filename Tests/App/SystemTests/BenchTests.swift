import Foundation
import TestSupport
import Testing

/// `cairn bench` measures; here only that each name runs and says what it promises. How fast it is
/// is nobody's test. One after the other: each takes all cores.
@Suite(.serialized) struct BenchTests {
    private static let fields: Set<String> = [
        "name", "value", "unit", "bound", "bound_name", "ratio", "p50_ms", "p99_ms",
        "fsync_p99_ms", "seconds", "sample", "machine",
    ]

    /// What names say beside the fields of all.
    private static let more: [[String]: Set<String>] = [
        ["dispense"]: ["server_cpu_ms"],
        ["ledger"]: ["cpu_us", "half_p50_ms", "half_p99_ms"],
        ["ledger", "--prefill", "5000"]: [
            "cpu_us", "half_p50_ms", "half_p99_ms", "late_rate", "late_ratio", "disk_bytes",
            "chain_bytes", "inclusion_bytes", "start_ms", "memory_mb",
        ],
        ["consortium"]: [
            "batch", "half_rate", "half_p50_ms", "half_p99_ms", "killed_rate", "killed_ratio",
            "missed", "memory_mb", "local_cpu_us", "node_cpu_us", "own_cpu_us", "other_cpu_us",
            "etcd_cpu_us", "client_cpu_us", "ledger_bytes", "chain_bytes", "vault_bytes",
            "node_written_bytes", "etcd_written_bytes",
        ],
        ["channels"]: [
            "main_rate", "missed", "main_cpu_us", "channels_cpu_us", "main_chain_bytes",
            "channels_chain_bytes", "main_written_bytes", "channels_written_bytes",
        ],
        ["read", "--ledger"]: ["proofs"],
        ["file"]: ["get", "server_mb"],
        ["vault-get"]: ["degraded", "degraded_ratio"],
        ["vault-erase"]: ["bytes_p50_ms"],
        ["vault-small"]: ["read_p50_us", "read_p99_us"],
        ["decision"]: [
            "warm_us", "weighed_us", "cold_p50_us", "cold_p99_us", "stored_p50_us", "page_p50_us",
        ],
        ["read"]: [
            "cpu_us", "receipt_us", "cpu_cost", "kept", "kept_low", "kept_high", "unkept",
            "unkept_low", "unkept_high", "cost", "cost_low", "cost_high", "added_ms",
            "added_ms_low", "added_ms_high", "commit_ms", "commit_ms_low", "commit_ms_high",
            "write_ms",
        ],
        ["timing"]: [
            "read", "read_low", "read_high", "search", "search_low", "search_high", "seen",
            "seen_p50_ms",
        ],
    ]

    private static let usual = [["ledger"]]
    private static let soaked = [
        ["load"], ["read"], ["vault-small"], ["program"], ["channels"],
        ["ledger", "--prefill", "5000"], ["catchup"], ["submit"], ["submit", "--single"],
        ["read", "--ledger"], ["vault-put"], ["vault-get"], ["vault-repair"], ["file"],
        ["vault-share"], ["vault-erase"], ["receipts"], ["decision"], ["timing"], ["dispense"],
    ]

    @Test(.soak, arguments: usual + (Soak.isOn ? soaked : []))
    func everyNameGivesAFigureAndItsBound(_ arguments: [String]) async throws {
        // Preparing one second's load can take 15 s of CPU, and eight tests share the cores.
        let result = try await CairnBinary.run(
            ["bench", "--seconds", "1", "--json"] + arguments, timeoutSeconds: 600)
        #expect(result.exit == 0, "\(result.stderr)")
        let line = try #require(result.stdout.split(separator: "\n").last)
        let object = try #require(
            try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
        #expect(Set(object.keys) == BenchTests.fields.union(BenchTests.more[arguments] ?? []))
        let name = arguments.prefix { $0 != "--prefill" }.joined(separator: " ")
        #expect(object["name"] as? String == name)
        for name in ["value", "bound", "ratio", "sample"] {
            let value = try #require(object[name] as? Double)
            #expect(value > 0, "\(name) is \(value)")
        }
    }

    @Test(.soak, .enabled(if: DemoTests.runsEtcd, "etcd is not installed"))
    func consortiumGivesAFigureAndItsBound() async throws {
        try await everyNameGivesAFigureAndItsBound(["consortium"])
    }

    @Test(arguments: [
        ["submit", "--seconds", "121"], ["read", "--single"], ["load", "--ledger"], ["lode"],
        ["consortium", "--batch", "0"], ["submit", "--batch", "5"],
    ])
    func wrongUsageIsSaid(_ arguments: [String]) async throws {
        let result = try await CairnBinary.run(["bench"] + arguments)
        #expect(result.exit == 2)
        #expect(result.stderr.contains("error:"))
    }
}
