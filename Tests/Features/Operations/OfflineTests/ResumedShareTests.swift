import ClientKit
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LocalEtcd
import NodeSupport
@testable import NodeTestSupport
@testable import Replication
@testable import Sharing
import Testing

@Suite("Shares over a link that keeps breaking", .features)
struct ResumedShareTests {
    private static let bytesPerCut = 150_000

    @Test func batchesLargerThanTheLinkCarriesArriveBothWays() async throws {
        try await OfflineSite.with { site in
            let hospital = site.hospital
            let clinic = site.clinic
            func cutLink(from: TestMember, to: TestMember) throws -> Relay {
                let relay = try Relay(to: try #require(URL(string: to.peerURL)?.port))
                relay.cut()
                from.node.consortium.peers.override(
                    to.node.identity.node, url: "https://127.0.0.1:\(relay.port)")
                return relay
            }
            let links = try [
                cutLink(from: clinic, to: hospital), cutLink(from: hospital, to: clinic),
            ]
            // The vault compresses the small ones, and so encrypts them anew for each attempt.
            for (member, sizes) in [(hospital, [200_000]), (clinic, [50_000, 50_000, 60_000])] {
                try await member.put("Patient", "p")
                for (number, size) in sizes.enumerated() {
                    try await member.put(
                        "Condition", "c\(number)",
                        #","subject":{"reference":"Patient/p"},"#
                            + #""note":[{"text":"\#(String(repeating: "x", count: size))"}]"#)
                }
                try await member.share(patient: "p", with: member === clinic ? hospital : clinic)
            }
            try await site.doctor.wait("/patients/ada", for: "may be missing or out of date")
            for member in [clinic, hospital] {
                try await site.network.eventually("\(member.name) has the copies") {
                    if links[0].isCut {
                        links[0].cut()
                        links[0].cut(afterBytes: Self.bytesPerCut)
                    }
                    return try await member.administrator.get("/fhir/Condition?_summary=count")
                        .shows(#""total":4"#)
                }
            }
            links[0].release()
            try await site.network.eventually("the notice is gone") {
                try await !site.doctor.get("/patients/ada").shows("site-notice")
            }
        }
    }

    @Test func keysComeLastAndPartsMayRepeatOrGetLost() throws {
        var batch = WireShareBatch()
        var version = WireSharedVersion()
        var segment = WireSealedSegment()
        segment.sealed = Data((0..<70_000).map { UInt8($0 % 251) })
        version.segments = [segment]
        version.slot = Data([1])
        batch.share = Data(Digest.sha256([]).bytes)
        batch.versions = [version]
        let member = Fresh.identifier()
        let partials = PartialBatches()
        func next() throws -> SharePart {
            let part = try SharePart(
                of: Wire.encode(batch), after: partials.arrived(from: member), budget: 40_000)
            return try SharePart(decoding: part.encoded)
        }
        func add(_ part: SharePart, to partials: PartialBatches) throws -> WireShareBatch? {
            partials.add(part, of: try WireShareBatch(decoding: part.body), from: member)
        }
        let first = try next()
        #expect(try WireShareBatch(decoding: first.body).versions.isEmpty)
        #expect(try [add(first, to: partials), add(first, to: partials)] == [nil, nil])
        #expect(try add(next(), to: PartialBatches()) == nil)
        #expect(try add(next(), to: partials) == batch)
        #expect(partials.arrived(from: member).isEmpty)
        for count in [0, 8, 20, 60, 1_000] {
            #expect(throws: MalformedBytes.self) {
                try SharePart(decoding: Array(first.encoded.prefix(count)))
            }
        }
    }
}
