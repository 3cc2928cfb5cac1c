@testable import NodeTestSupport
import TestSupport
import Testing

/// Supply events count in the order in which they happened, however they arrive.
@Suite(.features) struct EventOrderTests {
    private static let made = [
        PackEvent(day: 0, by: 0, .commission, [0, 1, 2, 3]),
        PackEvent(day: 1, by: 0, .commission, [4, 5, 6, 7]),
    ]
    /// A case with the packs 0 and 1 is on its way from day 5.
    private static let shipped: [PackEvent] =
        made + [
            PackEvent(day: 2, by: 0, .pack(into: 8), [0, 1]), PackEvent(day: 5, by: 0, .ship, [8]),
        ]
    private static let receipt = PackEvent(day: 7, by: 1, .receive, [8])

    @Test func everyDeliveryOfAHistoryAgreesWithTheModel() async throws {
        let cases = Soak.cases(usual: 3, long: 2_000, pinned: 1, seconds: 120)
        try await PackSite.with { site in
            for await seeded in cases {
                var random = seeded.random
                let days = Int.random(in: 14...Soak.times(18, long: 30), using: &random)
                let history = SupplyHistory(days: days, using: &random)
                for delivery in SupplyHistory.Delivery.allCases {
                    let documents = history.documents(delivery, using: &random)
                    let story = """
                        \(seeded)
                        history:
                        \(history)
                        delivery \(delivery), each document's days: \(Self.days(of: documents))
                        """
                    site.renew()
                    for document in documents { try await site.capture(document, story: story) }
                    try await site.require(history.events, story: story)
                }
            }
        }
    }

    private static func days(of documents: [[PackEvent]]) -> String {
        let lists: [String] = documents.map { document in
            let days: [String] = document.map { "\($0.day)\($0.isDeclaration ? " declared" : "")" }
            return days.joined(separator: ", ")
        }
        return lists.joined(separator: " | ")
    }

    @Test func arrivalMattersOnlyForSignaturesAndUnseenProducts() async throws {
        try await PackSite.with { site in
            try await addToASignedCase(site)
            site.renew()
            try await takeFromASignedCase(site)
            site.renew()
            try await useUpASignedPack(site, .destroy)
            site.renew()
            try await useUpASignedPack(site, .dispense)
            site.renew()
            try await holdAPackOfACancelledShipment(site)
            site.renew()
            try await dispenseBeforeTheReleaseArrives(site)
            site.renew()
            try await packAfterAnotherMembersReading(site)
        }
    }

    private func addToASignedCase(_ site: PackSite) async throws {
        let late = PackEvent(day: 3, by: 0, .pack(into: 8), [2])
        for document in [Self.shipped, [Self.receipt], [late]] { try await site.capture(document) }
        try await site.require(Self.shipped + [Self.receipt, late])
    }

    private func takeFromASignedCase(_ site: PackSite) async throws {
        let late = PackEvent(day: 3, by: 0, .unpack(from: 8), [1])
        for document in [Self.shipped, [Self.receipt]] { try await site.capture(document) }
        let job = try await site.capture([late])
        #expect(job.shows(#""waitingEvents":1"#), "\(job.text)")
        try await site.require(Self.shipped + [Self.receipt], waits: true)
        try await site.capture([Self.receipt.declaration])
        try await site.require(Self.shipped + [late])
    }

    private func useUpASignedPack(_ site: PackSite, _ act: PackEvent.Act) async throws {
        let late = PackEvent(day: 3, by: 0, act, [1])
        for document in [Self.shipped, [Self.receipt], [late]] { try await site.capture(document) }
        let meanwhile = PackEvent(day: 8, by: 1, .hold(.quarantined), [1])
        try await site.require(Self.shipped + [Self.receipt, meanwhile], waits: true)
        try await site.capture([Self.receipt.declaration])
        try await site.require(Self.shipped + [late])
    }

    private func holdAPackOfACancelledShipment(_ site: PackSite) async throws {
        let packed = Array(Self.shipped.dropLast())
        let theft = PackEvent(day: 6, by: 1, .hold(.stolen), [1])
        let trip = [PackEvent(day: 5, by: 0, .ship, [8]), PackEvent(day: 7, by: 0, .cancel, [8])]
        for document in [packed, [theft], trip] { try await site.capture(document) }
        try await site.require(packed + [trip[0], theft, trip[1]])
    }

    private func dispenseBeforeTheReleaseArrives(_ site: PackSite) async throws {
        let held = Self.made + [PackEvent(day: 2, by: 0, .hold(.quarantined), [0])]
        let release = PackEvent(day: 3, by: 0, .release, [0])
        let sale = PackEvent(day: 4, by: 0, .dispense, [0])
        try await site.capture(held)
        #expect(try await site.capture([sale]).shows("then not genuine (quarantined)"))
        try await site.capture([release])
        try await site.require(held + [release, sale])
    }

    private func packAfterAnotherMembersReading(_ site: PackSite) async throws {
        let reading = PackEvent(day: 6, by: 1, .measure(celsius: 30, since: nil), [8])
        let late = PackEvent(day: 3, by: 0, .pack(into: 8), [2, 4])
        for document in [Self.shipped, [reading], [late]] { try await site.capture(document) }
        #expect(try await site.verdict(2) == "cold-chain-broken")
        // No pack of its product was known to be in the case when the reading was judged.
        #expect(try await site.verdict(4) == "genuine")
    }
}
