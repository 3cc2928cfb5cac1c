import Foundation
import Identity
import KeyValue
import LedgerCore
import NodeSupport
import Testing
@testable import Vault

/// Two members have a record, and it is erased. Somebody has kept all disks as they were before,
/// and gets all keys that there are afterwards.
@Suite("An erasure at every member", .serialized)
struct NetworkErasureTests {
    /// A node's folder, or a copy of it: chain, providers and keys.
    private struct Disk {
        let path: String

        func copy(to path: String) throws -> Disk {
            try FileManager.default.copyItem(atPath: self.path, toPath: path)
            return Disk(path: path)
        }

        /// Takes another disk's keys in place of its own.
        func takeKeys(of other: Disk) throws {
            try FileManager.default.removeItem(atPath: path + "/keys")
            try FileManager.default.copyItem(
                atPath: other.path + "/keys", toPath: path + "/keys")
        }

        /// Data keys and commitment secrets of all versions, by locator.
        func keys() throws -> [Identifier: VersionKeys] {
            let own = try NodeIdentity.open(DataDirectory(path)).keys
            let keystore = try Keystore(
                path: Vault.keyrings(path),
                keys: StorageKeys(root: own.storageRoot, earlier: own.earlierStorageRoots),
                readOnly: true)
            defer { keystore.close() }
            var locators: [Identifier] = []
            try keystore.store.scan(prefix: [3]) { key, _ in
                Identifier(key.dropFirst()).map { locators.append($0) }
                return .continue
            }
            var keys: [Identifier: VersionKeys] = [:]
            for locator in locators { keys[locator] = try keystore.slot(locator)?.keys }
            return keys
        }

        /// Those of the versions that open.
        func opened(_ locators: Set<Identifier>) async throws -> Set<Identifier> {
            let own = try NodeIdentity.open(DataDirectory(path)).keys
            let inspector = try VaultInspector(
                VaultConfiguration(directory: path), storageRootKey: own.storageRoot,
                earlierRootKeys: own.earlierStorageRoots, verify: { _, _ in true })
            var opened: Set<Identifier> = []
            try await inspector.inspectVersions(locators) { locator, result in
                if case .success = result { opened.insert(locator) }
            }
            return opened
        }

        /// The contents of all files.
        func contents() throws -> [Data] {
            try FileManager.default.subpathsOfDirectory(atPath: path).compactMap {
                FileManager.default.contents(atPath: "\(path)/\($0)")
            }
        }
    }

    /// Two patients of whom is said the same, as of many: read at both members.
    private func share(_ network: Network) async throws -> OwnIntent {
        let hospital = try await network.hospital.client()
        let person = try #require(
            try await hospital.get("/api/v1/people/me").object["id"] as? String)
        let granted = try await network.hospital.run([
            "person", "grant", "privacy-officer", person,
        ])
        #expect(granted.exit == 0, "\(granted)")
        let written = try OwnIntent(network.hospital, window: -30_000...60_000, patients: 2)
        #expect(try await written.send(hospital) == "")
        let clinic = try await network.second().client()
        for patient in written.patients {
            let shared = try await network.hospital.run(["share", patient, "--with", "Clinic"])
            #expect(shared.exit == 0, "\(shared)")
            try await Network.eventually("the copy arrives") {
                let read = try await clinic.get("/fhir/Patient/\(patient)")
                return (read.status == 200, "\(read)")
            }
        }
        return written
    }

    /// What a certificate says that both nodes destroyed.
    private func destroyed(_ path: String) throws -> Set<Identifier> {
        let bytes = [UInt8](try Data(contentsOf: URL(filePath: path)))
        let receipts = try CertificateFile.read(bytes).receipts.map {
            try Wire.decode(
                WireErasureReceipt.self, from: [UInt8]($0.receipt), what: "receipt",
                limitBytes: CertificateFile.bytesMax)
        }
        return Set(receipts.flatMap(\.versions).compactMap { Identifier($0.locator) })
    }

    /// Asks both nodes, and again when one is gone and a provider of the other does not answer.
    private func audit(_ certificate: String, _ network: Network) async throws {
        let clinic = try network.second()
        let audit = [
            "audit", "erasure", certificate, "--trust", network.hospitalData + "/genesis.cairn",
            "--server", network.hospital.url, "--server", clinic.url,
        ]
        let asked = try await CairnBinary.run(audit)
        #expect(asked.exit == 0, "\(asked)")
        #expect(asked.stdout.components(separatedBy: "absent  node ").count == 3, "\(asked)")
        #expect(try await clinic.stop().exit == 0)
        let provider = network.hospitalData + "/providers/3"
        try FileManager.default.moveItem(atPath: provider, toPath: provider + ".away")
        try Data().write(to: URL(filePath: provider))
        let unknown = try await CairnBinary.run(audit)
        #expect(unknown.exit == 1, "\(unknown)")
        #expect(
            unknown.stdout.components(separatedBy: "undetermined  node ").count == 3, "\(unknown)")
        #expect(unknown.stdout.contains("backend 3 did not report"), "\(unknown)")
        try FileManager.default.removeItem(atPath: provider)
        try FileManager.default.moveItem(atPath: provider + ".away", toPath: provider)
    }

    @Test func erasedRecordCannotBeDecryptedOrGuessed() async throws {
        let network = try await Network.pair()
        let written = try await share(network)
        let disks = [network.hospitalData, network.clinicData].map { Disk(path: $0) }
        let servers = [network.hospital, try network.second()]
        for server in servers { server.signal(SIGSTOP) }
        let images = try disks.map { try $0.copy(to: $0.path + ".image") }
        for server in servers { server.signal(SIGCONT) }

        let certificate = network.folder.path + "/certificate"
        let erased = try await network.hospital.run([
            "erase", "Patient/\(written.patients[0])", "--ground", "unlawful", "--out", certificate,
        ])
        #expect(erased.exit == 0, "\(erased)")
        try await audit(certificate, network)
        #expect(try await network.hospital.stop().exit == 0)

        let destroyed = try destroyed(certificate)
        var gone: [VersionKeys] = []
        var left: [VersionKeys] = []
        for (image, disk) in zip(images, disks) {
            let before = try image.keys()
            let all = Set(before.keys)
            #expect(all.count >= 2 && all.intersection(destroyed).count == 1)
            // With the keys of then all opens: so the look is a real one.
            #expect(try await image.opened(all) == all)
            try image.takeKeys(of: disk)
            #expect(try await image.opened(all) == all.subtracting(destroyed))
            gone += destroyed.compactMap { before[$0] }
            left += try disk.keys().values
        }

        #expect(gone.count == 2)
        let needles = gone.flatMap { [$0.dataKey.bytes, $0.secret.bytes] }
        #expect(!left.contains { needles.contains($0.dataKey.bytes) })
        #expect(!left.contains { needles.contains($0.secret.bytes) })
        let record = try #require(Identifier(hex: written.patients[0])).bytes
        for disk in disks {
            let contents = try disk.contents()
            func isThere(_ needle: [UInt8]) -> Bool {
                contents.contains { $0.range(of: Data(needle)) != nil }
            }
            #expect(!needles.contains(where: isThere))
            #expect(isThere(record), "the ledger keeps the random id, and the same look finds it")
        }

        // There is not much that a record can say: the ledger's commitment tells which, to whoever
        // has its secret.
        let guesses = ["{}", #"{"resourceType":"Patient"}"#].map { Array($0.utf8) }
        let guessed = written.commitments.map { commitment in
            guesses.contains { guess in
                left.contains { Commitment(content: guess, secret: $0.secret) == commitment }
            }
        }
        #expect(guessed == [false, true], "of the other patient the same search finds it")
        for disk in disks {
            let verified = try await CairnBinary.run(["verify", "--data", disk.path])
            #expect(verified.exit == 0, "\(verified)")
        }
    }
}
