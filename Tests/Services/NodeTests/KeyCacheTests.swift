import Crypto
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import TestSupport
import Testing
import struct LedgerCore.Digest

/// Parsed keys are kept for as long as they are in use, and no more of them than there is room for.
@Suite("Parsed keys", .features)
struct KeyCacheTests {
    private static let capacity = 64

    /// A cache, and what it had to load.
    private struct Asked {
        let cache = KeyCache(capacity: KeyCacheTests.capacity)
        var loaded: [Digest] = []

        mutating func ask(for key: PublicKey) throws {
            let found = try cache.key(key.id) { id in
                loaded.append(id)
                return key
            }
            #expect(found?.0 == key)
        }
    }

    private static func keys(_ count: Int) throws -> [PublicKey] {
        try (0..<count).map { _ in
            try SigningKey.ed25519(Curve25519.Signing.PrivateKey()).publicKey()
        }
    }

    @Test func aKeyInUseIsParsedOnceHoweverManyOthersCome() throws {
        let keys = try KeyCacheTests.keys(10 * KeyCacheTests.capacity)
        var asked = Asked()
        for key in keys {
            try asked.ask(for: key)
            try asked.ask(for: keys[0])
        }
        // Each of them once.
        #expect(asked.loaded == keys.map(\.id))
    }

    /// A few more people at work than one generation holds: most of what is asked for is there.
    @Test func aFewKeysTooManyAreNotAllParsedAgain() throws {
        let keys = try KeyCacheTests.keys(10 * KeyCacheTests.capacity / 8)
        var random = SeededGenerator(seed: 1)
        var asked = Asked()
        for _ in 0..<2_000 {
            try asked.ask(for: try #require(keys.randomElement(using: &random)))
        }
        // Nearly half where the cache empties itself.
        #expect(asked.loaded.count < 500)
    }

    @Test func unusedKeysAreEvicted() throws {
        let keys = try KeyCacheTests.keys(2 * KeyCacheTests.capacity + 1)
        var asked = Asked()
        for key in keys { try asked.ask(for: key) }
        try asked.ask(for: keys[0])
        #expect(asked.loaded.filter { $0 == keys[0].id }.count == 2)
    }

    @Test func aKeyThatTheLedgerLacksIsAskedForAgain() throws {
        let cache = KeyCache(capacity: KeyCacheTests.capacity)
        let key = try KeyCacheTests.keys(1)[0]
        #expect(try cache.key(key.id) { _ in nil } == nil)
        #expect(try cache.key(key.id) { _ in key }?.0 == key)
    }
}
