import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

extension Clinic {
    /// Writes resources in one transaction.
    func putAll(_ resources: [(type: String, id: String, more: String)]) async throws {
        let entries = resources.map { type, id, more in
            #"{"resource":{"resourceType":"\#(type)","id":"\#(id)"\#(more)},"#
                + #""request":{"method":"PUT","url":"\#(type)/\#(id)"}}"#
        }
        let all = entries.joined(separator: ",")
        let reply = try await site.administrator.post(
            "/fhir", json: #"{"resourceType":"Bundle","type":"transaction","entry":[\#(all)]}"#)
        try #require(reply.status == 200, "\(reply.text)")
    }

    /// Requires that a page, once the node is quiet, costs at most twice as much after `grow`.
    func requireFlatCost(of path: String, grow: () async throws -> Void) async throws {
        func cost() async throws -> (steps: Int, opened: Int) {
            var all = [WorkCounts]()
            for _ in 0..<3 {
                let before = try site.node.workCounts()
                try #require(await nurse.get(path).status == 200)
                all.append(try site.node.workCounts() - before)
            }
            return (all.map(\.indexSteps).min() ?? 0, all.map(\.openedVersions).min() ?? 0)
        }
        let small = try await cost()
        try await grow()
        // Background work is counted too, and ends.
        var large = try await cost()
        for _ in 0..<20 where large.steps > 2 * small.steps || large.opened > 2 * small.opened {
            large = try await cost()
        }
        #expect(large.steps <= 2 * small.steps && large.opened <= 2 * small.opened, "\(path)")
    }
}

/// The cash desk's lists follow every write, and cost what they show.
@Suite(.features) struct DeskListTests {
    private static let desk = "/care/invoices"
    private static let subject = #","subject":{"reference":"Patient/41"}"#

    private struct Visit {
        let isOld, isLoaded, cameClosed: Bool
        var isClosed: Bool
        /// The steps at which they were written.
        var invoices: [Int] = []
        var orders: [Int] = []

        var isToBill: Bool {
            guard isClosed else { return false }
            guard let billed = invoices.max() else { return !(cameClosed && (isOld || isLoaded)) }
            return orders.contains { $0 > billed }
        }
    }

    private func visit(isClosed: Bool = true, isOld: Bool = false, isLoaded: Bool = false) -> String
    {
        let time = moment(inMinutes: isOld ? -20 * 1_440 : -3 * 1_440)
        let tag = #","meta":{"tag":[{"system":"urn:cairn:source-version","code":"3"}]}"#
        return Self.subject + #","status":"\#(isClosed ? "finished" : "in-progress")","#
            + #""class":{"code":"AMB"},"period":{"start":"\#(time)","end":"\#(time)"}"#
            + (isLoaded ? tag : "")
    }

    private func invoice(for visit: String, _ status: String) -> String {
        Self.subject + #","status":"\#(status)","totalGross":{"value":10,"currency":"EUR"},"#
            + #""identifier":[{"system":"urn:cairn:invoiced-visit","value":"\#(visit)"}]"#
    }

    private func listed(_ page: TestReply) -> Set<String> {
        Set(page.text.matches(of: /\?visit=(\w+)/).map { String($0.1) })
    }

    /// Makes one random change to a visit that exists, or to its orders or invoices.
    private func change(
        _ id: String, _ known: inout Visit, at step: Int, _ clinic: Clinic,
        _ random: inout SeededGenerator
    ) async throws {
        switch Int.random(in: 0..<7, using: &random) {
        case 0:
            known.isClosed.toggle()
            let more = visit(isClosed: known.isClosed, isOld: known.isOld, isLoaded: known.isLoaded)
            try await clinic.site.put("Encounter", id, more)
        case 1, 2:
            known.invoices.append(step)
            try await clinic.site.put("Invoice", "i\(step)", invoice(for: id, "issued"))
        case 3:
            known.orders.append(step)
            try await clinic.site.put(
                "Procedure", "p\(step)",
                Self.subject
                    + #","status":"completed","encounter":{"reference":"Encounter/\#(id)"}"#)
        case 4:
            guard let last = known.invoices.popLast() else { return }
            try await clinic.site.put("Invoice", "i\(last)", invoice(for: id, "cancelled"))
        case 5:
            guard let last = known.invoices.popLast() else { return }
            try await clinic.site.put("Invoice", "i\(last)", invoice(for: "other", "balanced"))
        default:
            guard let last = known.invoices.popLast() else { return }
            let reply = try await clinic.site.administrator.send("DELETE", "/fhir/Invoice/i\(last)")
            try #require(reply.status < 300, "\(reply.text)")
        }
    }

    @Test func theListsAreWhatTheRecordsSay() async throws {
        try await Clinic.with { clinic in
            var random = SeededGenerator(announcing: "theListsAreWhatTheRecordsSay")
            var visits = [String: Visit]()
            for step in 0..<Soak.times(50, long: 250) {
                let id = "v\(Int.random(in: 0..<8, using: &random))"
                if var known = visits[id] {
                    try await change(id, &known, at: step, clinic, &random)
                    visits[id] = known
                } else {
                    let isClosed = Int.random(in: 0..<4, using: &random) > 0
                    let kind = Int.random(in: 0..<3, using: &random)
                    visits[id] = Visit(
                        isOld: kind == 0, isLoaded: kind == 1, cameClosed: isClosed,
                        isClosed: isClosed)
                    try await clinic.site.put(
                        "Encounter", id,
                        visit(isClosed: isClosed, isOld: kind == 0, isLoaded: kind == 1))
                }
                let page = try await clinic.clerk.get(Self.desk)
                #expect(listed(page) == Set(visits.filter(\.value.isToBill).keys), "step \(step)")
                let earlier = visits.filter {
                    $1.isClosed && $1.invoices.isEmpty && !$1.isToBill
                }
                let others = try await clinic.clerk.get(Self.desk + "?earlier=")
                #expect(listed(others) == Set(earlier.keys), "step \(step)")
                let unpaid = visits.values.map(\.invoices.count).reduce(0, +)
                let owed = unpaid == 0 ? "No invoice is waiting" : "\(10 * unpaid).00 EUR"
                #expect(page.shows(owed), "step \(step)")
            }
        }
    }

    @Test func billedAndImportedVisitsCostNothingAndNoOpenOneIsDropped() async throws {
        try await Clinic.with { clinic in
            // They are another patient's, since the audit log reads the visits of whoever is shown.
            func settle(_ numbers: Range<Int>) async throws {
                let all = numbers.flatMap { number -> [(String, String, String)] in
                    [
                        ("Encounter", "h\(number)", visit(isOld: true)),
                        ("Encounter", "b\(number)", visit()),
                        ("Invoice", "i\(number)", invoice(for: "b\(number)", "balanced")),
                    ]
                }
                try await clinic.putAll(
                    all.map { ($0, $1, $2.replacing("Patient/41", with: "Patient/42")) })
            }
            try await clinic.site.put("Patient", "42")
            try await clinic.site.put("Encounter", "open", visit())
            try await settle(0..<10)
            try await clinic.requireFlatCost(of: Self.desk) { try await settle(10..<100) }
            try await clinic.putAll((0..<54).map { ("Encounter", "n\($0)", visit()) })
            let first = try await clinic.clerk.get(Self.desk)
            let second = try await clinic.clerk.get(Self.desk + "?visits=2")
            #expect(first.shows("1 to 50 of 55") && listed(second).contains("open"))
            #expect(listed(first).union(listed(second)).count == 55)

            try await clinic.putAll(
                (0..<54).map { ("Invoice", "u\($0)", invoice(for: "n\($0)", "issued")) })
            let unpaid = try await clinic.clerk.get(Self.desk + "?unpaid=2")
            #expect(unpaid.shows("51 to 54 of 54", "540.00 EUR"))
        }
    }

    @Test func aLateVisitIsListedApartUntilItHasAnInvoice() async throws {
        try await TestNetwork.with(["Clinic"]) { network in
            let site = network[0]
            let clerk = try await site.enrol(.registrationClerk)
            try await site.put("Patient", "41")
            let end = Instant.format(Int64(network.nowMs) + 86_400_000)
            try await network.pass(days: 10)
            try await site.put(
                "Encounter", "late",
                Self.subject + #","status":"finished","class":{"code":"AMB"},"#
                    + #""period":{"start":"\#(end)","end":"\#(end)"}"#)
            try await site.put("Encounter", "history", visit(isOld: true))
            let page = try await clerk.get(Self.desk)
            #expect(listed(page) == ["late"] && page.shows("reported late", "No closed visit"))
            #expect(try await clerk.get("/care/patients/41/invoice?visit=late").status == 200)

            try await site.put("Invoice", "i", invoice(for: "late", "balanced"))
            #expect(listed(try await clerk.get(Self.desk)).isEmpty)
            _ = try await site.enrol(.privacyOfficer).erase(.record("Invoice/i"))
            try await clerk.wait(Self.desk, for: "?visit=late")
        }
    }
}
