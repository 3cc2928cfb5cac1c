import CairnKit
import Glibc

/// A large file through the vault in process: sealed, coded 4+2 over six folders, durable, and read
/// back from the fragments with every check on.
enum VaultBench {
    static let fileBytes = 256 << 20
    /// As a request's body comes in.
    private static let pieceBytes = 1 << 20

    static func put(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let bench = try Bench(folder)
        defer { bench.vault.close() }
        let bound = try await VaultBound.put(folder: folder.path)
        var measured = Measured()
        while measured.seconds < Double(seconds) {
            measured.add(try await ContinuousClock().measure { _ = try await bench.put() })
            bench.dropAll()
        }
        return result("vault-put", measured, bound, folder)
    }

    /// Whole, and with two of the six folders emptied.
    static func get(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let bench = try Bench(folder)
        defer { bench.vault.close() }
        let locator = try await bench.put()
        let bound = try await VaultBound.get(folder: folder.path)
        func measure(without lost: [Int]) async throws -> Measured {
            var measured = Measured()
            while measured.seconds < Double(seconds) {
                bench.dropCopies()
                for provider in lost { bench.lose(provider: provider) }
                measured.add(try await ContinuousClock().measure { try await bench.get(locator) })
            }
            return measured
        }
        let whole = try await measure(without: [])
        let degraded = try await measure(without: [2, 5])
        var figure = result("vault-get", whole, bound, folder)
        figure.details = [
            BenchResult.Detail(
                name: "degraded", words: "with two of six folders emptied:",
                value: degraded.perSecond * Double(fileBytes) / 1e6, unit: "MB/s"),
            BenchResult.Detail(
                name: "degraded_ratio", words: "ratio to the rate with all folders:",
                value: degraded.perSecond / whole.perSecond, unit: ""),
        ]
        return figure
    }

    /// One provider of six is lost: MB a second of its fragments, made from the others and durable
    /// again.
    static func repair(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let bench = try Bench(folder)
        defer { bench.vault.close() }
        _ = try await bench.put()
        let bound = try await VaultBound.repair(folder: folder.path)
        let scrubber = Scrubber(bench.vault) { WallClock.nowMs() }
        var measured = Measured()
        while measured.seconds < Double(seconds) {
            bench.lose(provider: measured.done % 6 + 1)
            let start = ContinuousClock.now
            let tally = try await scrubber.finish()
            measured.add(.now - start)
            guard tally.missing > 0, tally.isWhole else {
                throw CommandFailure(
                    .checkFailed, "not-mended", "a lost storage backend was not repaired",
                    hint: "this is a bug in Cairn")
            }
        }
        return result(
            "vault-repair", measured, bound, folder,
            bytes: fileBytes / ErasureCode.standard.dataShards,
            boundName: "reading, hashing, erasure coding and disk I/O in sequence")
    }

    private static func result(
        _ name: String, _ measured: Measured, _ bound: Double, _ folder: BenchFolder,
        bytes: Int = fileBytes,
        boundName: String = "hashing, encryption, erasure coding and disk I/O in sequence"
    ) -> BenchResult {
        BenchResult(
            name: name, measured, scale: Double(bytes) / 1e6, unit: "MB/s", bound: bound,
            boundName: boundName, fsyncP99Ms: folder.fsyncP99(bytes: 2 << 20))
    }

    /// A vault in a folder of its own, and what goes through it.
    struct Bench {
        let vault: Vault
        let directory: String
        let compartment: KeyScope
        private let piece: [UInt8]

        init(_ folder: BenchFolder) throws {
            directory = folder.path + "/vault"
            let key = SymmetricKey(size: .bits256)
            let mac: @Sendable ([UInt8]) -> [UInt8] = {
                Array(HMAC<SHA256>.authenticationCode(for: $0, using: key))
            }
            var configuration = VaultConfiguration(directory: directory)
            configuration.scrubPace.bytesPerSecond = .max
            vault = try Vault(
                configuration,
                storageRootKey: SymmetricKey(size: .bits256),
                signer: CatalogueSigner(sign: mac, verify: { mac($0) == $1 }))
            compartment = try vault.keystore.compartment(patient: nil, sensitivityClass: 0)
            var random = QuickRandom()
            piece = (0..<pieceBytes).map { _ in UInt8.random(in: 0...255, using: &random) }
        }

        func put() async throws -> Identifier {
            var random = SystemRandomNumberGenerator()
            let locator = Identifier(using: &random)
            let secret = Identifier(using: &random).bytes + Identifier(using: &random).bytes
            let upload = try vault.beginUpload(
                locator: locator, compartment: compartment, secret: Digest(secret) ?? .zero)
            for _ in 0..<fileBytes / pieceBytes { try await upload.append(piece) }
            _ = try await upload.seal()
            try await upload.finish()
            return locator
        }

        /// Reads it whole; what does not come back as it was put throws.
        func get(_ locator: Identifier) async throws {
            var bytes = 0
            for try await part in try vault.openStream(locator, 0..<fileBytes) {
                bytes += part.count
            }
            guard bytes == fileBytes else {
                throw CommandFailure(
                    .checkFailed, "short-read", "the vault returned \(bytes) bytes",
                    hint: "this is a bug in Cairn")
            }
        }

        /// Removes the sealed local copies, so that the next read puts packs together again.
        func dropCopies() { empty("cache") }

        /// Removes what one provider has.
        func lose(provider: Int) { empty("providers/\(provider)") }

        /// Makes room on the disk: copies and fragments of earlier rounds go.
        func dropAll() {
            dropCopies()
            for number in 1...6 { empty("providers/\(number)") }
        }

        private func empty(_ name: String) {
            BenchFolder.removeFiles(below: "\(directory)/\(name)")
        }
    }
}

extension Measured {
    /// One more thing that was done alone.
    mutating func add(_ took: Duration) {
        done += 1
        seconds += took.totalSeconds
        latencies.add(took)
    }
}
