import Foundation
import Glibc
import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// Large files, whose inner packs are read out of their fragments.
@Suite("Inner packs of large files", .ownThreads)
struct InnerPackTests {
    /// A file of five packs, uploaded.
    private func upload(
        _ vault: Vault, _ random: inout SeededGenerator
    ) async throws -> VersionToSeal {
        let size = 4 * Limits.packPlaintextBytes + 100_000
        let version = try random.version(vault.own(), size: size)
        let upload = try vault.beginUpload(
            locator: version.locator, compartment: vault.own(), secret: version.secret)
        var rest = version.content[...]
        while !rest.isEmpty {
            let part = rest.prefix(Int.random(in: 1...3 << 20, using: &random))
            try await upload.append(Array(part))
            rest = rest.dropFirst(part.count)
        }
        _ = try await upload.seal(sidecar: version.sidecar)
        try await upload.finish()
        return version
    }

    private func expect(
        _ range: Range<Int>, of version: VersionToSeal, in vault: Vault,
        _ place: SourceLocation = #_sourceLocation
    ) async throws {
        var read: [UInt8] = []
        for try await piece in try vault.openStream(version.locator, range) { read += piece }
        let isRight = Data(read) == Data(version.content[range])
        #expect(isRight, "\(range)", sourceLocation: place)
    }

    /// Nothing is cached. Two backends may lose their fragments, which are then repaired.
    @Test func largeFileIsReadFromFragmentsWithoutTheCache() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let version = try await upload(vault, &random)
        let all = version.content.count
        let before = try fixture.files("providers")
        try await expect(0..<all, of: version, in: vault)
        for lost in [[], [1, 4], [3, 6]] {
            for provider in lost { try fixture.empty("providers/\(provider)") }
            try await expect(0..<all, of: version, in: vault)
            for _ in 0..<Soak.times(1, long: 5) {
                let start = Int.random(in: 0..<all - (2 << 20), using: &random)
                let end = Int.random(in: start + (1 << 20) + 1...all, using: &random)
                try await expect(start..<end, of: version, in: vault)
            }
            #expect(try fixture.files("cache") == [], "\(lost)")
            await vault.waitForChecks()
            #expect(try fixture.files("providers") == before, "\(lost)")
        }
        try await vault.expect(version)
    }

    /// A read that began just before the erasure does not restore the fragments.
    @Test func erasedPackIsNotRepairedByAConcurrentRead() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let version = try random.version(vault.own(), size: 10)
        _ = try await vault.put([version])
        let record = try vault.catalogue.record(of: vault.locate(version.locator).locations[0].pack)
        #expect(await vault.watchOver(record))
        try vault.catalogue.collect(record.pack)
        #expect(await vault.release(record, isHasty: false) == [])
        #expect(await !vault.watchOver(record))
        #expect(!vault.watch.isLacking(record.pack))
    }

    /// Corrupt bytes are never returned.
    @Test func corruptFragmentIsBypassedAndRepaired() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let version = try await upload(vault, &random)
        let pack = try vault.locate(version.locator).locations[2].pack
        let record = try vault.catalogue.record(of: pack)
        let provider = try #require(vault.fragments.provider(record.fragments[1]))
        let path = provider.file(record.name(1))
        let good = try #require(try Posix.read(path, sizeMax: .max))
        var bad = good
        bad[Int.random(in: Fragment.headerBytes..<bad.count, using: &random)] ^= 4
        try Posix.openFile(path, O_WRONLY).write(bad[...], at: 0)
        try await expect(0..<version.content.count, of: version, in: vault)
        let isMended = try Posix.read(path, sizeMax: .max) == good
        #expect(isMended)
        #expect(vault.providers.first { $0.name == provider.name }?.wrong == 1)
    }
}
