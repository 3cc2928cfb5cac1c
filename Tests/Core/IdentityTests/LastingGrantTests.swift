import LedgerCore
import Synchronization
import Testing

@testable import Identity

/// What applications may do while their people are away, by a clock of the test.
@Suite struct LastingGrantTests {
    /// One that can be full.
    private final class Store: GrantStore {
        struct Full: Error {}
        let grants = Mutex<[Identifier: [UInt8]]>([:])
        let isFull = Mutex(false)

        func all() -> [Identifier: [UInt8]] { grants.withLock { $0 } }

        func keep(_ grant: [UInt8], as name: Identifier) throws {
            if isFull.withLock({ $0 }) { throw Full() }
            grants.withLock { $0[name] = grant }
        }

        func remove(_ name: Identifier) throws {
            if isFull.withLock({ $0 }) { throw Full() }
            grants.withLock { $0[name] = nil }
        }
    }

    private static let dayMs: UInt64 = 86_400_000
    private let store = Store()

    /// As a restart makes it.
    private func started() throws -> AuthorizationServer {
        let server = AuthorizationServer(store: store)
        try server.open()
        return server
    }

    private func grant(_ person: UInt64) -> ApplicationGrant {
        let search = TokenScope.Grant(
            context: "patient", type: "Observation", interactions: .reading,
            query: "category=laboratory")
        return ApplicationGrant(
            person: .test(person),
            scope: TokenScope(client: "app", grants: [search], patient: "41"),
            words: ["openid", "offline_access"],
            introduction: ApplicationGrant.Introduction(nonce: nil, profile: "Patient/41"),
            admittedBy: .sha256([1]), registration: "first", isOffline: true)
    }

    private func admit(
        _ server: AuthorizationServer, _ person: UInt64 = 1, nowMs: UInt64
    ) throws -> IssuedTokens {
        let verifier = AuthorizationServerTests.verifier
        let code = try server.authorize(
            grant(person), challenge: try #require(PKCE.challenge(verifier)),
            redirect: "https://a", isRefreshable: true, nowMs: nowMs)
        return try server.exchange(
            code: code, verifier: verifier, redirect: "https://a", client: "app",
            key: .sha256([2]), nowMs: nowMs)
    }

    private func refresh(
        _ server: AuthorizationServer, _ token: String?, nowMs: UInt64
    ) throws -> IssuedTokens {
        try server.refresh(
            try #require(token), client: "app", key: .sha256([2]), nowMs: nowMs)
    }

    @Test func itOutlastsRestartsForAsLongAsItIsUsed() throws {
        let first = try admit(try started(), nowMs: 1)
        var last = first
        for days in [80, 160, 240] as [UInt64] {
            let server = try started()
            #expect(server.grant(ofAccess: last.access, nowMs: 2) == nil)
            last = try refresh(server, last.refresh, nowMs: days * Self.dayMs)
            #expect(server.grant(ofAccess: last.access, nowMs: days * Self.dayMs) != nil)
        }
        var expected = grant(1)
        expected.key = .sha256([2])
        expected.endsMs = last.grant.endsMs
        #expect(last.grant == expected)
        let known = try #require(try started().lasting(of: Identifier.test(1)).first)
        #expect(known.sinceMs == 1 && known.usedMs == 240 * Self.dayMs)
        // 90 days later it is over, and stays so.
        let end = 330 * Self.dayMs
        #expect(throws: OAuthError.self) { try refresh(try started(), last.refresh, nowMs: end) }
        #expect(try started().lasting().isEmpty && store.all().isEmpty)
    }

    /// Somebody has a copy, and the node was started anew in between.
    @Test func whatComesAgainEndsItForGood() throws {
        let first = try admit(try started(), nowMs: 1)
        let second = try refresh(try started(), first.refresh, nowMs: 2)
        // The node may have died before it answered.
        _ = try refresh(try started(), first.refresh, nowMs: 3)
        let late = 2 + AuthorizationServer.retryMs
        #expect(throws: OAuthError.self) { try refresh(try started(), first.refresh, nowMs: late) }
        #expect(throws: OAuthError.self) { try refresh(try started(), second.refresh, nowMs: late) }
        #expect(store.all().isEmpty)
        // Who gives back an access token from before a restart means the whole.
        let other = try admit(try started(), nowMs: 5)
        try started().end(other.access, client: "app")
        #expect(store.all().isEmpty)
    }

    @Test func aFullDiskEndsNothingAndHidesNothing() throws {
        let server = try started()
        let issued = try admit(server, nowMs: 1)
        store.isFull.withLock { $0 = true }
        let refused = #expect(throws: OAuthError.self) {
            try refresh(server, issued.refresh, nowMs: 2)
        }
        #expect(refused?.code == .busy)
        #expect(throws: OAuthError.self) { try server.end(issued.access, client: "app") }
        #expect(server.grant(ofAccess: issued.access, nowMs: 3) != nil)
        store.isFull.withLock { $0 = false }
        let next = try refresh(server, issued.refresh, nowMs: 4)
        try server.end(try #require(server.lasting().first).name)
        #expect(server.grant(ofAccess: next.access, nowMs: 5) == nil && store.all().isEmpty)
    }

    @Test func onePersonsGiveWayToTheirOwnAlone() throws {
        let server = try started()
        _ = try admit(server, 2, nowMs: 1)
        let most = AuthorizationServer.lastingPerPersonMax
        for step in 0...UInt64(most) { _ = try admit(server, nowMs: 2 + step) }
        let own = server.lasting(of: Identifier.test(1))
        #expect(own.count == most && own.last?.sinceMs == 3)
        #expect(server.lasting().count == most + 1 && store.all().count == most + 1)
    }

    @Test func aClockThatWasAheadEndsNothing() throws {
        let server = try started()
        let issued = try admit(server, nowMs: 1)
        #expect(server.grant(ofAccess: issued.access, nowMs: 30 * Self.dayMs) == nil)
        #expect(server.grant(ofAccess: issued.access, nowMs: 2) == nil)
        _ = try refresh(server, issued.refresh, nowMs: 3)
    }
}
