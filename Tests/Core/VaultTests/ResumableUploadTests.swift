import LedgerCore
import Synchronization
import TestSupport
import Testing

@testable import Vault

private let mebibyte = 1024 * 1024
private let pack = Limits.packPlaintextBytes
private let chunk = Limits.chunkBytes

/// Uploads that go on after their process has ended. To close a vault in the midst of one is to
/// kill it: nothing is written then.
@Suite("Uploads that can be resumed", .ownThreads)
struct ResumableUploadTests {
    private func begin(_ version: VersionToSeal, _ vault: Vault) async throws -> ResumableUpload {
        try await vault.beginResumable(
            locator: version.locator, compartment: vault.own(), secret: version.secret)
    }

    /// Opens the vault anew and finds the upload.
    private func reopen(
        _ fixture: Fixture, _ version: VersionToSeal
    ) throws -> (Vault, ResumableUpload) {
        let vault = try fixture.open()
        #expect(try vault.unfinishedUploads() == [version.locator])
        return (vault, try #require(try vault.resumable(version.locator)))
    }

    /// Sends the rest and compares all.
    private func complete(
        _ upload: inout ResumableUpload, _ version: VersionToSeal, _ vault: Vault
    ) async throws {
        let rest = Array(version.content[upload.sizeBytes...])
        try await upload.append(rest, isProvisional: false)
        try await upload.keep()
        let sealed = try await upload.seal(sidecar: version.sidecar)
        #expect(sealed.commitment == Commitment(content: version.content, secret: version.secret))
        #expect(sealed.paddedSizeBytes == Padme.padded(version.content.count))
        try await upload.finish(naming: PendingCommit(transaction: .zero, endMs: 1 << 40))
        #expect(upload.isWhole)
        try await upload.release()
        try await vault.expect(version)
        try fixtureIsEmpty(vault)
    }

    private func fixtureIsEmpty(_ vault: Vault) throws {
        #expect(try UploadParts.locators(vault.configuration.directory) == [])
        #expect(vault.incoming.withLock { $0 } == [])
    }

    @Test(
        arguments: Soak.variants(
            [0, chunk + 1, pack - 1, pack],
            more: [
                1, chunk - 1, chunk, pack - chunk, pack + 1, pack + chunk, pack + chunk + 1,
                2 * pack,
            ]))
    func uploadResumesAtTheSavedOffset(_ cut: Int) async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let first = try fixture.open()
        let version = try random.version(first.own(), size: 2 * pack + 5)
        var upload = try await begin(version, first)
        try await upload.append(Array(version.content[..<cut]), isProvisional: false)
        try await upload.keep()
        first.close()

        var (vault, resumed) = try reopen(fixture, version)
        #expect(resumed.sizeBytes == cut)
        // Nobody reads what is not whole.
        await #expect(throws: (any Error).self) { try await vault.open(version.locator) }
        try await complete(&resumed, version, vault)
        vault.close()
        let inspector = try fixture.inspector()
        #expect(inspector.inspectCatalogue() == [])
        vault = try fixture.open()
        try fixture.empty("cache")
        try await vault.expect(version)
        vault.close()
    }

    /// A part that ends with a pack leaves nothing to write a second time.
    @Test(arguments: [(pack, 0), (pack + chunk, chunk), (pack - 1, pack - 1)])
    func fullPackIsStoredAtOnceIfMorePartsFollow(cut: Int, rest: Int) async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let first = try fixture.open()
        let version = try random.version(first.own(), size: cut + 1)
        var upload = try await begin(version, first)
        try await upload.append(Array(version.content[..<cut]), isProvisional: true)
        try await upload.keep(isFollowed: true)
        #expect(try await upload.read("rest-\(cut / pack)")?.count == rest)
        first.close()
        var (vault, resumed) = try reopen(fixture, version)
        #expect(resumed.sizeBytes == cut)
        try await complete(&resumed, version, vault)
        vault.close()
    }

    /// Kept and gone on with at random places, in one process and over several.
    @Test func manyPartsAreOneVersion() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        var vault = try fixture.open()
        let version = try random.version(vault.own(), size: 3 * pack + 77)
        var upload = try await begin(version, vault)
        while upload.sizeBytes < version.content.count {
            let count = Int.random(in: 1...3 * mebibyte, using: &random)
            let part = version.content[upload.sizeBytes...].prefix(count)
            try await upload.append(Array(part), isProvisional: Bool.random(using: &random))
            let size = upload.sizeBytes
            switch Int.random(in: 0..<4, using: &random) {
            case 0: continue
            case 1:
                try await upload.keep()
                vault.close()
                (vault, upload) = try reopen(fixture, version)
                #expect(upload.sizeBytes == size)
            default: try await upload.keep()
            }
        }
        try await complete(&upload, version, vault)
        vault.close()
    }

    /// Without `keep` whole packs survive; what was acknowledged before is never less.
    @Test(arguments: Soak.variants([1, pack + chunk], more: [chunk, pack]))
    func aCrashTakesNothingBackThatWasKept(_ kept: Int) async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let first = try fixture.open()
        let version = try random.version(first.own(), size: 3 * pack)
        var upload = try await begin(version, first)
        try await upload.append(Array(version.content[..<kept]), isProvisional: false)
        try await upload.keep()
        for end in [kept + pack / 2, kept + pack + chunk + 1] {
            try await upload.append(
                Array(version.content[upload.sizeBytes..<end]), isProvisional: false)
        }
        first.close()
        var (vault, resumed) = try reopen(fixture, version)
        #expect(resumed.sizeBytes >= kept && resumed.sizeBytes % pack == 0)
        try await complete(&resumed, version, vault)
        vault.close()
    }

    @Test func provisionalPartCanBeRolledBack() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let version = try random.version(vault.own(), size: 2 * pack)
        var upload = try await begin(version, vault)
        try await upload.append(Array(version.content[..<1_000]), isProvisional: true)
        try await upload.keep()
        let before = try fixture.files("providers")
        try await upload.append(random.bytes(pack + chunk), isProvisional: true)
        try await fixture.waitForFragments(before.count + 6)
        await upload.revert()
        #expect(upload.sizeBytes == 1_000)
        #expect(try fixture.files("providers") == before)
        try await complete(&upload, version, vault)
        vault.close()
    }

    /// After a restart, however often the next part breaks off.
    @Test func storedPartsAreReadBackOnlyOnce() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let first = try fixture.open()
        let version = try random.version(first.own(), size: 2 * pack)
        var upload = try await begin(version, first)
        try await upload.append(Array(version.content[..<(pack + 1)]), isProvisional: false)
        try await upload.keep()
        first.close()
        var (vault, resumed) = try reopen(fixture, version)
        try await resumed.append([1], isProvisional: true)
        await resumed.revert()
        #expect(resumed.sizeBytes == pack + 1)
        // Now nothing can be read back.
        for folder in ["cache", "providers"] { try fixture.empty(folder) }
        try await resumed.append([1], isProvisional: true)
        #expect(resumed.sizeBytes == pack + 2)
        vault.close()
    }

    @Test func aFullDiskLeavesWhatWasKept() async throws {
        var random = SeededGenerator(announcing: #function)
        var fixture = Fixture()
        defer { fixture.remove() }
        let first = try fixture.open()
        let version = try random.version(first.own(), size: 2 * pack)
        var upload = try await begin(version, first)
        try await upload.append(Array(version.content[..<mebibyte]), isProvisional: false)
        try await upload.keep()
        first.close()
        fixture.configuration.freeReserveBytes = .max
        var (vault, resumed) = try reopen(fixture, version)
        await #expect(throws: VaultError.full(place: fixture.directory)) {
            try await resumed.append(
                Array(version.content[mebibyte..<pack + mebibyte]), isProvisional: false)
        }
        #expect(resumed.sizeBytes == mebibyte)
        vault.close()
        fixture.configuration.freeReserveBytes = 0
        (vault, resumed) = try reopen(fixture, version)
        try await complete(&resumed, version, vault)
        vault.close()
    }

    /// What lies in the folder opens under its own name, whole, and for its own upload alone.
    @Test func alteredPartsAreRefused() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let versions = try (0..<2).map { _ in try random.version(vault.own(), size: 100) }
        var uploads: [ResumableUpload] = []
        for version in versions {
            var upload = try await begin(version, vault)
            try await upload.append(version.content, isProvisional: false)
            try await upload.keep()
            try await upload.write("note", [1, 2, 3])
            uploads.append(upload)
        }
        let folder = "uploads/\(versions[0].locator)"
        let rest = "\(folder)/rest-0"
        let note = "\(folder)/note"
        let good = (try fixture.read(rest), try fixture.read(note))
        #expect(try await uploads[0].read("note") == [1, 2, 3])
        #expect(try await uploads[0].read("other") == nil)
        var flipped = good.0
        flipped[40] ^= 1
        let foreign = try fixture.read("uploads/\(versions[1].locator)/rest-0")
        for bytes in [flipped, Array(good.0.dropLast()), foreign, good.1, []] {
            try fixture.write(rest, bytes)
            var upload = try #require(try vault.resumable(versions[0].locator))
            await #expect(throws: (any Error).self) {
                try await upload.append([1], isProvisional: false)
            }
        }
        try fixture.write(rest, good.0)
        // The same bytes kept twice share neither salt nor anything else.
        try await uploads[0].write("note", [1, 2, 3])
        let again = try fixture.read(note)
        #expect(again.count == good.1.count && zip(again, good.1).count { $0 == $1 } < 20)
        var upload = try #require(try vault.resumable(versions[0].locator))
        try await upload.append([], isProvisional: false)
        #expect(upload.sizeBytes == 100)
        vault.close()
    }

    /// A segment opens at its own place alone, also where it was sealed after a pause.
    @Test func segmentsInOtherPlacesAreRefused() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let version = try random.version(vault.own(), size: 2 * pack + 10)
        var upload = try await begin(version, vault)
        try await upload.append(Array(version.content[..<(pack + 10)]), isProvisional: false)
        try await upload.keep()
        try await complete(&upload, version, vault)
        let located = try vault.locate(version.locator)
        #expect(located.locations.count == 3)
        let entries = located.locations.map(\.content)
        for (index, entry) in entries.enumerated() {
            let bytes = try await vault.fetch(located.locations[index].pack)
            func open(segment: UInt32, first: UInt64, isFinal: Bool) throws -> [UInt8] {
                let claimed = PackEntry(
                    locator: entry.locator, segment: segment, kind: .content, offset: entry.offset,
                    plaintextSize: entry.plaintextSize, firstChunk: first, isFinal: isFinal)
                let start = claimed.contentRange.lowerBound
                return try Vault.openPart(
                    start..<start + entry.plaintextSize, of: claimed, located.keys, .memory(bytes))
            }
            let content = try open(
                segment: entry.segment, first: entry.firstChunk, isFinal: entry.isFinal)
            #expect(content == Array(version.content[entry.contentRange]))
            let other = entries[(index + 1) % 3]
            for (segment, first, isFinal) in [
                (other.segment, entry.firstChunk, entry.isFinal),
                (entry.segment, other.firstChunk, entry.isFinal),
                (entry.segment, entry.firstChunk, !entry.isFinal),
            ] {
                #expect(throws: (any Error).self) {
                    try open(segment: segment, first: first, isFinal: isFinal)
                }
            }
        }
        vault.close()
    }

    // MARK: Collecting

    private func collect(_ vault: Vault, before ms: UInt64 = 1) async throws -> Int {
        let ended = try vault.takeEnded(before: ms, limit: 10)
        try vault.forget(ended)
        for pack in try vault.doomed(limit: 10) {
            try vault.strike(pack)
            #expect(await vault.removeCopies(of: pack))
            try vault.finish(pack)
        }
        return ended.count
    }

    @Test func abandonedUploadLeavesNothing() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        var vault = try fixture.open()
        let version = try random.version(vault.own(), size: 2 * pack)
        var upload = try await begin(version, vault)
        try await upload.append(version.content, isProvisional: false)
        try await upload.keep()
        #expect(try await collect(vault, before: .max) == 0)
        vault.close()
        (vault, upload) = try reopen(fixture, version)
        #expect(try await collect(vault, before: .max) == 0, "it lives")
        try await upload.abandon()
        #expect(try vault.resumable(version.locator) == nil)
        try fixtureIsEmpty(vault)
        #expect(try await collect(vault) == 1)
        #expect(try fixture.files("providers") + fixture.files("cache") == [])
        #expect(try !vault.keystore.keeps(version.locator))
        vault.close()
        #expect(try fixture.inspector().unsettledVersions() == [])
    }

    /// As after a restore, which brings keys and catalogue back and no folders of uploads.
    @Test func oneWithoutItsFolderIsCollected() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        var vault = try fixture.open()
        let version = try random.version(vault.own(), size: pack + chunk)
        var upload = try await begin(version, vault)
        try await upload.append(version.content, isProvisional: false)
        try await upload.keep()
        vault.close()
        try fixture.delete("uploads")
        vault = try fixture.open()
        #expect(try vault.unfinishedUploads() == [])
        #expect(try await collect(vault) == 1)
        #expect(try fixture.files("providers") == [])
        vault.close()
    }

    /// Nothing is collected between `finish` and the ledger's result, however long that takes.
    /// After that only the last transaction counts.
    @Test func finishedUploadIsKeptUntilTheLedgerDecides() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        var vault = try fixture.open()
        let version = try random.version(vault.own(), size: 1_000)
        var upload = try await begin(version, vault)
        try await upload.append(version.content, isProvisional: false)
        try await upload.keep()
        let sealed = try await upload.seal(sidecar: version.sidecar)
        let names = try (0..<2).map {
            PendingCommit(transaction: try random.digest(), endMs: 10 + $0)
        }
        try await upload.finish(naming: names[0])
        vault.close()
        (vault, upload) = try reopen(fixture, version)
        #expect(upload.isWhole && upload.sizeBytes == 1_000)
        #expect(upload.sealed(sealed.commitment) == sealed)
        #expect(try await collect(vault, before: 100) == 0)
        try await upload.finish(naming: names[1])
        try await upload.release()
        try await vault.expect(version)
        let ended = try vault.takeEnded(before: 100, limit: 10)
        #expect(ended == [NamedVersion(locator: version.locator, naming: names[1])])
        vault.close()
    }
}
