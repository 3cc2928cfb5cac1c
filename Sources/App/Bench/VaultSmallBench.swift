import CairnKit

/// Records of 1 kB through the vault in process: put in batches, sealed, packed and durable at six
/// folders; then read one after the other from their fragments.
enum VaultSmallBench {
    private static let content = [UInt8](repeating: 0x5a, count: 1_000)
    /// Records in a put, and puts under way at once.
    private static let batch = 500
    private static let writers = 8
    private static let reads = 2_000

    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let bench = try VaultBench.Bench(folder)
        defer { bench.vault.close() }
        let bound = try await VaultBound.small(content)
        let measured = try await Workers.run(writers, seconds: seconds) { _, _ in
            _ = try await bench.vault.put(records(batch, bench.compartment))
            return batch
        }
        let latencies = try await read(bench)
        return BenchResult(
            name: "vault-small", measured, unit: "records/s", bound: bound,
            boundName: "hashing and encryption, each measured alone on all cores",
            fsyncP99Ms: folder.fsyncP99(bytes: 1 << 20),
            details: [
                BenchResult.Detail(
                    name: "read_p50_us", words: "one warm read: p50",
                    value: latencies.percentile(0.5) * 1_000, unit: "µs"),
                BenchResult.Detail(
                    name: "read_p99_us", words: "one warm read: p99",
                    value: latencies.percentile(0.99) * 1_000, unit: "µs"),
            ])
    }

    /// Records that are not there yet.
    static func records(_ count: Int, _ compartment: KeyScope) -> [VersionToSeal] {
        var random = QuickRandom()
        return (0..<count).map { _ in
            let secret = Identifier(using: &random).bytes + Identifier(using: &random).bytes
            return VersionToSeal(
                locator: Identifier(using: &random), compartment: compartment,
                secret: Digest(secret) ?? .zero, content: content)
        }
    }

    /// Reads records of one pack, each of which was read before.
    private static func read(_ bench: VaultBench.Bench) async throws -> Latencies {
        let stored = records(batch, bench.compartment)
        _ = try await bench.vault.put(stored)
        for record in stored { _ = try await bench.vault.open(record.locator) }
        var latencies = Latencies()
        let clock = ContinuousClock()
        for number in 0..<reads {
            let start = clock.now
            _ = try await bench.vault.open(stored[number % batch].locator)
            latencies.add(clock.now - start)
        }
        return latencies
    }
}
