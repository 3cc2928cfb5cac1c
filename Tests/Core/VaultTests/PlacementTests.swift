import IPFSBackend
import LedgerCore
@testable import S3Backend
import TestSupport
import Testing
@testable import Vault

/// Which backends get a pack's fragments.
@Suite("Placement") struct PlacementTests {
    private static let code = ErasureCode.standard

    private func folders(_ names: ClosedRange<Int>, _ jurisdiction: String? = nil)
        -> [any StorageBackend]
    {
        names.map {
            DirectoryProvider(name: "\($0)", path: "/nowhere/\($0)", jurisdiction: jurisdiction)
        }
    }

    private func bucket(_ name: String, at host: String, _ jurisdiction: String) throws
        -> any StorageBackend
    {
        S3Provider(
            name: name,
            bucket: try S3Bucket(endpoint: "https://\(host)", bucket: name, region: "here"),
            credentials: .environment, jurisdiction: jurisdiction)
    }

    private func choose(_ pack: Identifier, _ providers: [any StorageBackend])
        -> [any StorageBackend]
    {
        Placement(providers: providers, spare: Self.code.parityShards)
            .choose(Self.code.count, for: pack)
    }

    @Test func placementIsBalancedAndStableWhenABackendIsAdded() {
        var random = SeededGenerator(announcing: #function)
        let few = folders(1...7)
        let more = folders(1...8)
        var load: [String: Int] = [:]
        var first: [String: Int] = [:]
        for _ in 0..<2_000 {
            let pack = Identifier(using: &random)
            let chosen = choose(pack, more).map(\.name)
            #expect(chosen.count == 6 && Set(chosen).count == 6)
            #expect(choose(pack, more.reversed()).map(\.name) == chosen)
            let before = choose(pack, few).map(\.name)
            #expect(Set(chosen).subtracting(["8"]).isSubset(of: before))
            for name in chosen { load[name, default: 0] += 1 }
            first[chosen[0], default: 0] += 1
        }
        // 1,500 and 250, with more than six standard deviations of room.
        #expect(load.count == 8 && load.values.allSatisfy { (1_370...1_630).contains($0) })
        #expect(first.count == 8 && first.values.allSatisfy { (150...350).contains($0) })
    }

    /// Where it can be had, a machine, a service or a country may be lost.
    @Test func noFailureDomainHoldsMoreFragmentsThanParity() throws {
        var random = SeededGenerator(announcing: #function)
        let spread =
            try folders(1...4, "DE") + [
                bucket("a", at: "one.example", "FR"), bucket("b", at: "one.example", "FR"),
                bucket("c", at: "one.example", "FR"), bucket("d", at: "two.example", "AT"),
                bucket("e", at: "two.example", "AT"),
            ]
        // One country has them all: machine and services are told apart nevertheless.
        let together =
            try folders(1...4, "DE") + [
                bucket("a", at: "one.example", "DE"), bucket("b", at: "one.example", "DE"),
                bucket("c", at: "two.example", "DE"), bucket("d", at: "two.example", "DE"),
            ]
        for _ in 0..<200 {
            let pack = Identifier(using: &random)
            let chosen = choose(pack, spread)
            for country in ["DE", "FR", "AT"] {
                #expect(chosen.count { $0.jurisdiction == country } == 2)
            }
            #expect(choose(pack, together).count { $0.isNear } == 2)
        }
    }

    @Test func aMovingFragmentGoesWhereNoOtherOneIs() throws {
        var random = SeededGenerator(announcing: #function)
        let providers = folders(1...8)
        for _ in 0..<100 {
            let pack = Identifier(using: &random)
            let chosen = choose(pack, providers)
            let staying = Array(chosen.dropFirst())
            let placement = Placement(
                providers: providers.filter { $0.name != chosen[0].name }, spare: 2)
            let new = placement.choose(1, for: pack, beside: staying)
            #expect(new.count == 1)
            #expect(!chosen.map(\.name).contains(new[0].name))
        }
        // None is left.
        let all = folders(1...6)
        let pack = Identifier(using: &random)
        #expect(Placement(providers: all, spare: 2).choose(1, for: pack, beside: all).isEmpty)
    }

    @Test func aKuboOnLoopbackIsThisMachine() throws {
        var random = SeededGenerator(announcing: #function)
        let kubos: [any StorageBackend] = try ["127.0.0.1", "localhost", "[::1]"].map {
            try IPFSProvider(name: $0, api: "http://\($0):5001")
        }
        let buckets = try ["a", "b", "c", "d"].map { try bucket($0, at: "\($0).example", $0) }
        for _ in 0..<50 {
            let chosen = choose(Identifier(using: &random), folders(1...2) + kubos + buckets)
            #expect(chosen.count { $0 is S3Provider } == 4)
        }
    }
}
