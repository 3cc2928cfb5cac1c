import Foundation
@testable import IPFSBackend
import LedgerCore
import TestSupport
import Testing
@testable import Vault

/// What can happen to a kubo, beyond the contract in `ProviderTests`.
@Suite(
    "IPFS", .serialized, .ownThreads,
    .enabled(if: StorageServer.isThere, Comment(rawValue: StorageServer.absence)))
struct IPFSTests {
    private func name(_ bytes: [UInt8]) -> String { Fragment.name(Fragment.digest(of: bytes[...])) }

    @Test func acknowledgedPutsSurviveGarbageCollectionAndAKill() async throws {
        var random = SeededGenerator(announcing: #function)
        let server = try StorageServer("kubo")
        let provider = try IPFSProvider(name: "i", api: server.url)
        let fragments = (0..<20).map { _ in random.bytes(2_000) }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { while true { try await provider.kubo.call("repo/gc?quiet=true") } }
            for bytes in fragments { try await provider.put(name(bytes), bytes[...]) }
            try server.run("kill")
            group.cancelAll()
        }
        let first = name(fragments[0])
        await #expect(throws: VaultError.self) { try await provider.get(first) }
        await #expect(throws: VaultError.self) { try await provider.head(first) }
        await #expect(throws: VaultError.self) { try await provider.put(first, [1]) }
        await #expect(throws: VaultError.self) { try await provider.delete(first) }
        await #expect(throws: VaultError.self) { try await provider.list(after: nil) }
        try server.run("start", "ipfs repo gc")
        for bytes in fragments {
            #expect(try await provider.get(name(bytes)) == bytes)
            try await provider.delete(name(bytes))
        }
        #expect(try server.blocks().count { $0.size > 2_000 } == fragments.count)
        try server.run("ipfs repo gc")
        #expect(try server.blocks().count { $0.size > 2_000 } == 0)
        #expect(try await provider.kubo.pinNames("name=cairn", .direct) == [])
    }

    @Test func aPutReplacesCorruptAndLostBlocks() async throws {
        var random = SeededGenerator(announcing: #function)
        let server = try StorageServer("kubo")
        let provider = try IPFSProvider(name: "i", api: server.url)
        let before = try server.blocks().map(\.file)
        let bytes = random.bytes((1 << 20) + 5_000)
        try await provider.put(name(bytes), bytes[...])
        try await provider.kubo.call("repo/gc?quiet=true")
        // The root, then two leaves.
        let blocks = try server.blocks().filter { !before.contains($0.file) }
            .sorted { $0.size < $1.size }
        try #require(blocks.count == 3)
        for isLost in [false, true] {
            for damaged in [blocks[...0], blocks[1...1], blocks[...]] {
                for (file, size) in damaged {
                    try FileManager.default.removeItem(at: file)
                    if !isLost { try Data(count: size).write(to: file) }
                }
                do {
                    let isIntact = try await provider.get(name(bytes)) == bytes
                    #expect(!isIntact)
                } catch { #expect(FragmentStore.isMendable(error), "\(error)") }
                try await provider.put(name(bytes), bytes[...])
                let isHealed = try await provider.get(name(bytes)) == bytes
                #expect(isHealed, "\(isLost) \(damaged.indices)")
            }
        }
        try server.run("kill")
    }

    /// A drain copies a fragment, then deletes the original.
    @Test func backendsThatShareAKuboKeepTheirOwnPins() async throws {
        let url = try StorageServer.kubo.get().url
        let old = try IPFSProvider(name: "old", api: url, prefix: "a")
        let new = try IPFSProvider(name: "new", api: url, prefix: "aa")
        for provider in [old, new] { try await provider.put(name([1]), [1]) }
        try await old.delete(name([1]))
        #expect(try await old.all() == [])
        #expect(try await new.get(name([1])) == [1])
    }

    @Test func aTokenOpensAProtectedAPI() async throws {
        let server = try StorageServer("kubo")
        let folder = try TestFolder()
        let paths = ["add", "cat", "pin", "refs", "block/rm"].map { "\"/api/v0/\($0)\"" }
        try server.run(
            "kill",
            #"ipfs config --json API.Authorizations {"cairn":{"AuthSecret":"bearer:sesame","#
                + #""AllowedPaths":[\#(paths.joined(separator: ","))]}}"#, "start")
        let file = try folder.write("sesame\n", to: "token")
        let provider = try IPFSProvider(name: "i", api: server.url, tokenFile: file)
        try await provider.tryOut()
        for (token, problem) in [("barley", "access denied"), ("barley rye", "only a bearer")] {
            try folder.write(token, to: "token")
            let error = await #expect(throws: VaultError.self) { try await provider.head(name([])) }
            let text = error?.description ?? ""
            #expect(text.contains(problem) && !text.contains("barley"), "\(text)")
        }
        try server.run("kill")
    }

    @Test(arguments: [
        ("/ip4/127.0.0.1/tcp/5001", "a"), ("http://", "a"), ("http://kubo/api/v0", "a"),
        ("http://user:secret@kubo", "a"), ("http://kubo", ""), ("http://kubo", "a/b"),
    ])
    func invalidSettingsAreRefused(_ api: String, _ prefix: String) {
        #expect(throws: VaultError.self) { try IPFSProvider(name: "i", api: api, prefix: prefix) }
    }
}
