import LedgerCore
import TestSupport
import Testing

@testable import Compression
@testable import Vault
@testable import VaultSharing

@Suite("Compressed records", .ownThreads)
struct CompressionTests {
    private static let resource = Array(
        #"{"resourceType":"Observation","status":"final","code":{"coding":[{"code":"8302-2"}]}}"#
            .utf8)

    private func version(size: Int, in vault: Vault) throws -> VersionToSeal {
        VersionToSeal(
            locator: .random(), compartment: try vault.own(), secret: Digest.sha256([1]),
            content: (0..<size).map { Self.resource[$0 % Self.resource.count] }, sidecar: [1, 2])
    }

    /// Stored frames depend on every byte of it.
    @Test func theDictionaryNeverChanges() {
        #expect(
            Digest.sha256(RecordCompression.dictionary).description
                == "379e9564fb1e4e805ea60d29e9cfa2cd060471cafe31ccd5133aacef4c3248fc")
    }

    @Test func aFrameGivesItsOwnSizeOrNothing() throws {
        let content = [UInt8](repeating: 7, count: 1 << 20)
        let frame = try #require(RecordCompression.compress(content))
        #expect(RecordCompression.decompress(frame, sizeBytes: content.count) == content)
        for size in [0, 100, content.count - 1, content.count + 1] {
            #expect(RecordCompression.decompress(frame, sizeBytes: size) == nil)
        }
        #expect(RecordCompression.decompress(frame.dropLast(), sizeBytes: content.count) == nil)
    }

    @Test(arguments: [
        (0, false), (1, false), (85, true), (Limits.chunkBytes, true),
        (Limits.chunkBytes + 1, false),
    ])
    func contentSurvivesAMergeAndARebuild(size: Int, isCompressed: Bool) async throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let first = try fixture.open()
        let versions = try [size, 500].map { try version(size: $0, in: first) }
        for version in versions {
            let sealed = try await first.put([version])
            #expect(sealed[0].paddedSizeBytes == Padme.padded(version.content.count))
        }
        let packs = try versions.map { try first.locate($0.locator).locations[0].pack }
        #expect(try await first.merge(packs, into: first.fragments))
        #expect(try await first.removeReplaced())
        first.close()
        try fixture.delete("catalogue")
        _ = try await CatalogueRebuild.run(
            fixture.configuration, storageRootKey: fixture.root, signer: fixture.signer)

        let vault = try fixture.open()
        defer { vault.close() }
        let locator = versions[0].locator
        let content = versions[0].content
        let entry = try vault.locate(locator).locations[0].content
        #expect((entry.size < size + Limits.saltBytes + Limits.tagBytes) == isCompressed)
        #expect(try vault.contentSize(locator) == size)
        for version in versions { try await vault.expect(version) }
        let range = size / 3..<size / 2
        #expect(try await vault.openRange(locator, range) == Array(content[range]))
        var streamed: [UInt8] = []
        for try await piece in try vault.openStream(locator, range) { streamed += piece }
        #expect(streamed == Array(content[range]))
    }

    @Test func aFrameDoesNotOpenAsPlainContent() async throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let version = try version(size: 500, in: vault)
        let keys = VersionKeys(secret: version.secret)
        let runs = try SealedRuns(version, keys)
        var wire = runs.entries[0].wire
        wire.plaintextSize = UInt32(try #require(runs.entries[0].compressedSize))
        let plain = try #require(PackEntry(wire))
        #expect(throws: (any Error).self) {
            try Vault.openPart(plain.contentRange, of: plain, keys, .memory(runs.bytes))
        }
    }

    /// The receiving code is that of release 0.4.0, which knows no compression.
    @Test func otherMembersGetUncompressedContent() async throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let version = try version(size: 3_000, in: vault)
        _ = try await vault.put([version])
        let ring = try #require(try vault.keystore.ring(version.compartment.handle))
        let arriving = try ArrivingVersion(
            slot: try vault.slot(of: version.locator, under: ring), locator: version.locator,
            ring: ring)
        let segment = try await vault.segment(0, of: version.locator)
        #expect(segment.sealed.count == Limits.saltBytes + 3_000 + Limits.tagBytes)
        #expect(try arriving.open(segment) == version.content)
    }
}
