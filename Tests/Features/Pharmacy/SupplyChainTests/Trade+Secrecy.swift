import Contracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
@testable import MemberCalls
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Replication
import SearchIndex
import SupplyChainContract
import SwiftProtobuf
import Testing

extension Trade {
    /// All that the rival's chain has.
    func publicTransactions() throws -> [UnverifiedTransaction] {
        let node = net[0].node
        return try (1...node.engine.heads.height).flatMap {
            try node.reader.transactions(of: node.reader.whole($0))
        }
    }

    func revealNoSize(real: String, fake: String) async throws {
        let first = try await act(rival, "verify", [], #""code":"\#(real)""#).at("message")
        #expect(try await act(rival, "verify", [], #""code":"\#(fake)""#).at("message") == first)
        let order = #"\#(gtin),"expiry":"2099-01","lot":"Q","serials":["A101","A102","A103"]"#
        try await act(maker, "commission?", [], order, fails: "sequential")

        let writes = try publicTransactions().flatMap(\.attachment.writes)
        // Only the event that commissioned the lot on main has a size.
        for (member, type, shown) in [
            (1, "EPCISEvents", 1), (1, "SupplyDelivery", 0), (2, "EPCISEvents", 0),
            (2, "SupplyDelivery", 0),
        ] {
            let locators = try net[member].node.records.index
                .rows(IndexQuery(type: type, limit: 100), in: .whole).map(\.row.locator)
            let sizes = writes.filter { locators.contains($0.locator) }.map(\.paddedSizeBytes)
            #expect(sizes.contains(0) && sizes.count { $0 > 0 } == shown, "\(type): \(sizes)")
        }
    }

    /// The rival relays the maker's calls to the pharmacy, which has no address.
    func hideLengthsFromTheRelay() async throws {
        #expect(net[1].node.consortium.peers.mayRelay(to: net[2].node.identity.node))
        let lots = ["\(PackToken.lot(PackLedger.gtin, "Q"))"]
        var lengths = Set<Int>()
        for asked in [lots, []] {
            let request = CallMessage.Request(
                id: "", name: "packs.lots", body: try CallMessage.body(asked), isPadded: true)
            let reply = try await net[1].node.memberCalls.answerCall(
                CallMessage.encode(request), from: net[2].id)
            #expect((try CallMessage.decode(reply) as CallMessage.Reply).failure == nil)
            lengths.insert(reply.count)
        }
        #expect(lengths.count == 1)
    }

    func keepDuplicatesApart() async throws {
        @Sendable func commission(_ lot: String, on channel: String) async -> Bool {
            let order = #"{\#(gtin),"expiry":"2099-01","lot":"\#(lot)","serials":["X7"]}"#
            return await
                (try? maker.post("/api/v1/packs/commission?channel=\(channel)", json: order))?
                .status == 409
        }
        async let isRefused = commission("U", on: "trade")
        let refusals = await [commission("T", on: "main"), isRefused]
        #expect(refusals.count { $0 } == 1)

        // What a former primary submitted is ordered after the new one's check.
        let serial = try PackCode(hidden[0]).serial
        let order = #"\#(gtin),"expiry":"2099-01","lot":"U","serials":["\#(serial)2"]"#
        let sold = try await act(maker, "commission?", [], order).strings("codes")
        try await begin(on: "main") {
            $0.commission.product = PackToken.product(PackLedger.gtin).bytes.field
            $0.commission.lot = PackToken.lotHash(PackLedger.gtin, "T").bytes.field
            $0.commission.expiryDay = try #require(ExpiryDate("2099-01")).day
            $0.commission.serials = PackToken.serialHash(PackLedger.gtin, serial + "2").bytes.field
        }
        try await act(maker, "move?", sold, #""to":"main""#, fails: "another lot has this serial")
        try await act(maker, "destroy?", sold)
        let bare = "(01)\(PackLedger.gtin)(21)\(serial)2"
        let scans = sold + [bare, bare + "(10)T"]
        try await expect(pharmacist, scans, "destroyed", "scanner-fault", "genuine")
        try await expect(rival, scans, "lot-or-expiry-mismatch", "scanner-fault", "genuine")
    }
}
