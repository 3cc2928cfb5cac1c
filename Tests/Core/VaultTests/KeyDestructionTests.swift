import Crypto
import Dispatch
import FoundationEssentials
import Glibc
import KeyValue
import LedgerCore
import Synchronization
import TestSupport
import Testing
import Threads
@testable import Vault
@testable import VaultSharing

/// An erased version cannot be decrypted, even from disk images taken before the erasure.
@Suite("Destroyed keys") struct KeyDestructionTests {
    /// Every file from before, with all keys that exist afterwards, gives what was not erased and
    /// not what was.
    @Test func oldDiskImageWithCurrentKeysCannotDecryptErasedData() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        try await stage.erase(1)
        stage.vault.close()

        // The sealed bytes of then, under the keystore of now.
        let thief = stage.fixture.elsewhere()
        defer { thief.remove() }
        try FileManager.default.copyItem(
            atPath: stage.image.directory, toPath: thief.directory)
        try thief.take("keys", from: stage.fixture)
        let mixed = try thief.open()
        try await mixed.expect(stage.versions[0])
        try await mixed.expect(stage.versions[2])
        let erased = stage.versions[1].locator
        await #expect(throws: VaultError.unknown(locator: erased)) { try await mixed.open(erased) }
        mixed.close()

        // The keystore of then, too; of the keys, what exists now.
        let file = "keys/keyrings.generation"
        try thief.take("keys", from: stage.image)
        try thief.take(file, from: stage.fixture)
        let older = try thief.open()
        await #expect(throws: VaultError.self) { try await older.open(erased) }
        older.close()

        // With the key of then it opens: so the look is a real one.
        try thief.take("keys", from: stage.image)
        let whole = try thief.open()
        defer { whole.close() }
        try await whole.expect(stage.versions[1])
    }

    /// The store's files keep the slot that a move has replaced, under the former key scope.
    @Test func aMovedVersionLosesItsFormerKeyToo() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let keystore = stage.vault.keystore
        let version = stage.versions[1]
        let key = Keystore.slotKey(version.locator)
        let former = try #require(try keystore.store.get(key))
        let sensitive = try keystore.compartment(
            patient: version.compartment.patient, sensitivityClass: 257)
        try keystore.move(version.locator, to: sensitive)
        try await stage.erase(1)
        try keystore.store.write(durable: false) { $0.put(key, former) }
        #expect(throws: VaultError.self) { try keystore.slot(version.locator) }
        #expect(try keystore.keyring(version.compartment.handle)?.ringKeys[1] == nil)
        try await stage.vault.expect(stage.versions[0])
    }

    /// They also keep the slot of a refused write, which may have been a draft.
    @Test func aRefusedWriteLosesItsKeyWithItsPatientsErasure() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let keystore = stage.vault.keystore
        let drafts = try keystore.scope(
            forVersionOf: stage.versions[0].compartment.patient, sensitivityClass: 0,
            isTransient: true)
        let refused = try random.version(drafts, size: 10)
        _ = try await stage.vault.put([refused])
        let key = Keystore.slotKey(refused.locator)
        let slot = try #require(try keystore.store.get(key))
        try keystore.delete([refused.locator])
        try await stage.erase(1)
        try keystore.store.write(durable: false) { $0.put(key, slot) }
        #expect(throws: VaultError.self) { try keystore.slot(refused.locator) }
    }

    @Test func forgottenTermsLoseTheirKey() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let keystore = stage.vault.keystore
        let digest = try keystore.keep([1, 2, 3], madeMs: 1).digest
        let key: [UInt8] = [12] + digest.bytes
        let row = try #require(try keystore.store.get(key))
        #expect(try keystore.terms(digest) != nil)
        try keystore.forgetTerms(digest)
        try keystore.store.write(durable: false) { $0.put(key, row) }
        #expect(try keystore.terms(digest) == nil)
    }

    @Test func erasedKeysAndSecretsOccurInNoFile() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let keystore = stage.vault.keystore
        let erased = stage.versions[1].locator
        let keys = try #require(try keystore.slot(erased)).keys
        let handle = stage.versions[1].compartment.handle
        let ring = try #require(try keystore.keyring(handle)?.ringKeys[1])
        let wrapping = keystore.generation.withLock {
            $0.candidates(handle, StorageKeys(root: stage.fixture.root))[0]
        }
        let sealed = try await stage.vault.withPack(stage.vault.locate(erased).locations[0].pack) {
            Array(try $0.read(stage.vault.locate(erased).locations[0].content.range))
        }
        // What is looked for is there before, where it is at all.
        #expect(try stage.fixture.holding(sealed).count == 1, "the cached pack")
        try await stage.erase(1)
        for needle in [
            keys.dataKey.bytes, keys.secret.bytes, ring.bytes, wrapping.bytes, sealed,
            Array(sealed.prefix(700)),
        ] { #expect(try stage.fixture.holding(needle) == []) }
        try await stage.vault.expect(stage.versions[0])
    }

    /// Somebody who guesses among a few contents needs the secret.
    @Test func erasedContentCannotBeGuessedFromItsCommitment() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let guesses = ["positive", "negative"].map { Array("HIV test: \($0)".utf8) }
        let versions = try guesses.map {
            VersionToSeal(
                locator: Identifier(using: &random), compartment: try vault.own(),
                secret: try random.digest(), content: $0)
        }
        let sealed = try await vault.put(versions)
        let work = try vault.destroyKeys(
            of: [versions[0].locator], for: ErasedStage.erasure, plan: [])
        #expect(try await vault.removeBytes(of: work))
        var secrets: [LedgerCore.Digest] = []
        try vault.keystore.locators(in: vault.own().handle) {
            if let slot = try vault.keystore.slot($0) { secrets.append(slot.keys.secret) }
        }
        func guessed(_ commitment: Commitment) -> Bool {
            guesses.contains { guess in
                secrets.contains { Commitment(content: guess, secret: $0) == commitment }
            }
        }
        #expect(!guessed(sealed[0].commitment))
        #expect(guessed(sealed[1].commitment), "what was not erased is found by the same search")
    }

    /// There are more keys than one step re-encrypts.
    @Test func patientsOtherVersionsKeepTheirKeys() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random, count: 1_300, size: 10)
        defer { stage.remove() }
        try await stage.erase(700)
        let keystore = stage.vault.keystore
        for (number, version) in stage.versions.enumerated() {
            let slot = try keystore.slot(version.locator)
            #expect(slot?.keys.secret == (number == 700 ? nil : version.secret), "\(number)")
        }
        #expect(try keystore.slot(stage.versions[0].locator)?.compartment.epoch == 2)
        for number in [0, 699, 701, 1_299] { try await stage.vault.expect(stage.versions[number]) }
    }

    private struct Cut: Error {}

    /// The process stops after each step in turn, and the vault is reopened.
    @Test(arguments: Keystore.DestructionStep.allCases)
    func erasureResumesAfterACrashAtAnyStep(_ last: Keystore.DestructionStep) async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let erased = stage.versions[1].locator
        #expect(throws: Cut.self) {
            try stage.vault.destroyKeys(of: [erased], for: ErasedStage.erasure, plan: [7]) {
                if $0 == last { throw Cut() }
            }
        }
        stage.vault.close()
        let reopened = try stage.fixture.open()
        defer { reopened.close() }
        for number in [0, 2] { try await reopened.expect(stage.versions[number]) }
        let begun = try reopened.begunErasures()
        #expect(begun.count == (last == .prepared ? 0 : 1))
        #expect(begun.allSatisfy { $0.plan == [7] })
        let work = try reopened.destroyKeys(of: [erased], for: ErasedStage.erasure, plan: [7])
        #expect(try await reopened.removeBytes(of: work))
        try reopened.finish(work)
        #expect(try reopened.begunErasures().isEmpty)
        await #expect(throws: VaultError.unknown(locator: erased)) {
            try await reopened.open(erased)
        }
        #expect(try reopened.remains(of: stage.versions.map(\.locator)).count == 2)
        for number in [0, 2] { try await reopened.expect(stage.versions[number]) }
        let generation = try #require(try reopened.keystore.generationFile.read())
        #expect(generation.isAlone && !generation.generation.isChanging)
    }

    /// Its keyring must not be lost when the next rotation discards the old wrapping keys.
    @Test func keyScopeCreatedAfterAFailedRotationStaysReadable() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let keystore = vault.keystore
        func admit() throws -> KeyScope {
            try keystore.compartment(patient: Identifier(using: &random), sensitivityClass: 0)
        }
        let handles = try (0..<32).map { _ in try admit().handle }
        #expect(throws: Cut.self) {
            try keystore.destroy([], rotating: handles, noting: nil) { _ in throw Cut() }
        }
        let groups = Set(handles.map(Generation.group))
        // One whose keyring is wrapped by a key that was to change.
        var later = try admit()
        while !groups.contains(Generation.group(later.handle)) { later = try admit() }
        let version = try random.version(later, size: 50)
        _ = try await vault.put([version])
        try keystore.rotate(handles)
        vault.close()
        let reopened = try fixture.open()
        defer { reopened.close() }
        try await reopened.expect(version)
    }

    /// New keys are in the store, and not in use yet: whoever seals just then loses nothing.
    @Test func nothingIsSealedUnderKeysThatAreGone() throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let keystore = vault.keystore
        let own = try vault.own()
        let isPrepared = DispatchSemaphore(value: 0)
        let mayGoOn = DispatchSemaphore(value: 0)
        let hasEnded = DispatchSemaphore(value: 0)
        BlockingPool.start {
            try? keystore.destroy([], rotating: [own.handle], noting: nil) { step in
                guard step == .prepared else { return }
                isPrepared.signal()
                mayGoOn.wait()
            }
            hasEnded.signal()
        }
        isPrepared.wait()
        let row = [2] + own.handle.bytes
        let before = try keystore.store.get(row)
        let count = keystore.renewals.load(ordering: .acquiring)
        let locator = Identifier.random()
        let keys = VersionKeys(secret: .sha256([1]))
        // While this is held, no key comes into use.
        let slot = try keystore.generation.withLock { _ in
            mayGoOn.signal()
            while try keystore.store.get(row) == before { sched_yield() }
            for _ in 0..<10_000 where keystore.renewals.load(ordering: .acquiring) == count {
                sched_yield()
            }
            return try keystore.seal(keys, of: locator, into: own, naming: nil)
        }
        hasEnded.wait()
        try keystore.put([slot])
        vault.close()
        let reopened = try fixture.open()
        defer { reopened.close() }
        #expect(try reopened.keystore.slot(locator)?.keys.secret == keys.secret)
    }

    /// A keystore from before there were generations gets one, and its keyrings new wrapping.
    @Test func anOlderKeystoreIsTakenOver() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let keystore = stage.vault.keystore
        let handle = stage.versions[0].compartment.handle
        let keyring = try #require(try keystore.keyring(handle))
        let old = try keyring.encoded(keystore.keys.wrapping(under: nil))
        try keystore.store.write(durable: true) {
            $0.put([2] + handle.bytes, old)
            $0.delete([10])
        }
        stage.vault.close()
        try stage.fixture.delete("keys/keyrings.generation")
        let reopened = try stage.fixture.open()
        defer { reopened.close() }
        for version in stage.versions { try await reopened.expect(version) }
        #expect(try reopened.keystore.store.get([2] + handle.bytes) != old)
        #expect(try reopened.keystore.generationFile.read()?.generation.isChanging == false)
    }

    /// Release 0.8.0 takes only format 1, from its file and from a primary.
    @Test func openingAKeystoreMarksItAgainstEarlierReleases() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let path = stage.vault.keystore.generationFile.path
        var earlier = stage.vault.keystore.withGeneration { $0 }
        earlier[7] = 1
        let end = 16 + 2 * Generation.groups * Generation.keyBytes
        earlier.replaceSubrange(
            end..<end + 32, with: LedgerCore.Digest.sha256(Array(earlier[..<end])).bytes)
        func formats() throws -> [UInt8] {
            let bytes = [UInt8](try Data(contentsOf: URL(filePath: path)))
            return [bytes[7], bytes[GenerationFile.halfBytes + 7]]
        }
        try stage.vault.keystore.mirror(generation: earlier)
        #expect(try formats() == [2, 2])
        stage.vault.close()
        try Data(earlier + earlier).write(to: URL(filePath: path))
        let reopened = try stage.fixture.open()
        defer { reopened.close() }
        #expect(try formats() == [2, 2])
        for version in stage.versions { try await reopened.expect(version) }
    }

    @Test func withoutItsGenerationAKeystoreIsRefused() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        stage.vault.close()
        try stage.fixture.delete("keys/keyrings.generation")
        #expect(throws: VaultError.self) { try stage.fixture.open() }
        try stage.fixture.take("keys/keyrings.generation", from: stage.image)
        try stage.fixture.open().close()
    }

    /// Nobody who writes or reads notices that keys are renewed.
    @Test func writesAndReadsGoOnWhileKeysAreRenewed() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let compartment = try vault.own()
        let doomed = try (0..<12).map { _ in try random.version(compartment, size: 50) }
        let kept = try (0..<60).map { _ in try random.version(compartment, size: 50) }
        _ = try await vault.put(doomed)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for part in 0..<3 {
                group.addTask {
                    for version in kept[part * 20..<(part + 1) * 20] {
                        _ = try await vault.put([version])
                        try await vault.expect(version)
                    }
                }
            }
            group.addTask {
                for (number, version) in doomed.enumerated() {
                    let work = try vault.destroyKeys(
                        of: [version.locator], for: .sha256([UInt8(number)]), plan: [])
                    #expect(try await vault.removeBytes(of: work))
                    try vault.finish(work)
                }
            }
            try await group.waitForAll()
        }
        for version in kept { try await vault.expect(version) }
        vault.close()
        let reopened = try fixture.open()
        defer { reopened.close() }
        for version in kept { try await reopened.expect(version) }
        #expect(try reopened.remains(of: doomed.map(\.locator)) == [])
    }
}
