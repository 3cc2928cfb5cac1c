import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import Identity
import LedgerCore
import NodeSupport
import Testing

@testable import Inbox
@testable import NodeTestSupport
@testable import Notifications
@testable import RecordStore

/// Notifications of records that arrive from another member.
@Suite("Arrivals", .features, .timeLimit(.minutes(5)))
struct ArrivalTests {
    private static func arrived(_ notices: [Notice]) -> [String] {
        notices.filter { $0.kind == .arrived }.map(\.about)
    }

    /// Has a doctor order something of the laboratory, which reports it with a value.
    private static func report(
        to doctor: Speaking, from laboratory: SharingParty
    ) async throws -> Identifier {
        let hospital = doctor.party
        try await hospital.put("Practitioner", "d", doctor.identifier)
        try await hospital.put(
            "Organization", "lab",
            #","identifier":[{"system":"urn:cairn:member","value":"\#(laboratory.member)"}]"#)
        let patient = try await hospital.put("Patient", "41")
        let order = try await hospital.put(
            "ServiceRequest", "x",
            #","status":"active","intent":"order","code":{"text":"x"},"#
                + #""subject":{"reference":"Patient/41"},"#
                + #""requester":{"reference":"Practitioner/d"},"#
                + #""performer":[{"reference":"Organization/lab"}]"#)
        _ = try await laboratory.wait(for: "ServiceRequest", order)
        let finding =
            #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
        let value = try await laboratory.create("Observation", finding)
        let report = try await laboratory.create(
            "DiagnosticReport",
            finding + #","basedOn":[{"reference":"ServiceRequest/\#(order)"}],"#
                + #""result":[{"reference":"Observation/\#(value)"}]"#)
        try await TwoNodes.eventually("both are here") {
            try [value, report].allSatisfy {
                try hospital.records.index.current(record: $0) != nil
            }
        }
        return report
    }

    /// Who looks into the inbox knows that there is such a record.
    private static func aLookLeavesAReceipt(
        of report: Identifier, by doctor: Speaking
    ) async throws {
        let access = doctor.party.node.access
        let records = doctor.party.records
        let trail = access.trail()
        let reader = try access.reader(
            AccessRequest(try doctor.caller, purpose: .treat, workstation: "test"), trail, records)
        #expect(
            try await NoticeReader(reader).notices(sinceMs: nil).contains { $0.kind == .arrived })
        try await trail.settle(reader.request)
        let found = try #require(try records.index.found(record: report))
        let subject = try #require(found.data.subject)
        let receipts = try access.log.receipts(of: subject, newest: 10).receipts
        #expect(
            receipts.contains { $0.kind == "listing" && Identifier($0.person) == doctor.person })
    }

    /// Once, for the report and not its observation. Colleagues are not notified.
    @Test func ordererIsNotifiedOfTheResult() async throws {
        let nodes = try await TwoNodes()
        let (hospital, laboratory) = try await nodes.parties()
        let doctor = try await Speaking(.practitioner, at: hospital)
        let colleague = try await Speaking(.practitioner, at: hospital)
        // What comes within a minute belongs together: here one begins.
        let startMs = Int64(60_000 - nodes.clocks.first() % 60_000)
        nodes.clocks.set(firstMs: startMs, secondMs: startMs)
        let access = hospital.node.access
        let place = try access.newestPlace()
        let report = try await Self.report(to: doctor, from: laboratory)
        func inbox(_ person: Speaking) async throws -> [Notice] {
            let request = AccessRequest(try person.caller, purpose: .treat, workstation: "test")
            return try await access.notices(for: request, sinceMs: nil)
                .filter { $0.kind == .arrived }
        }
        let notices = try await inbox(doctor)
        #expect(notices.map(\.about) == ["DiagnosticReport/\(report)"])
        #expect(try await inbox(colleague).isEmpty)
        try await Self.aLookLeavesAReceipt(of: report, by: doctor)

        let laterMs = startMs + 180_000
        nodes.clocks.set(firstMs: laterMs, secondMs: laterMs)
        let listener = try required(access.listener(doctor.person, .treat))
        let told = try await access.news(after: place, for: listener)
        #expect(Self.arrived(told.news.map(\.notice)) == notices.map(\.about))
        let again = try await access.news(after: told.place, for: listener)
        #expect(Self.arrived(again.news.map(\.notice)).isEmpty)

        // It is decided again when it goes out.
        var event = WireNoticeEvent()
        event.kind = Notice.Kind.arrived.rawValue
        event.atMs = try #require(notices.first).atMs
        let subscriptions = hospital.node.subscriptions
        #expect(try subscriptions.mayHear(event, WireSubscription(), listener))
        let found = try #require(try hospital.records.index.found(record: report))
        _ = try await hospital.stamp(
            "sharing",
            SharingContractCommand.end(try #require(found.data.share), reason: "withdrawn").bytes,
            nowMs: nodes.clocks.first())
        try await TwoNodes.eventually("nothing is told of what is gone") {
            try !subscriptions.mayHear(event, WireSubscription(), listener)
        }
        try await nodes.stop()
    }
}
