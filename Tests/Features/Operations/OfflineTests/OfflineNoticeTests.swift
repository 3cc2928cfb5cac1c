import FHIR
import FeatureKit
import Foundation
@testable import Inbox
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Ordering
import Synchronization
import TestSupport
import Testing

@Suite("Subscriptions during an outage", .features)
struct OfflineNoticeTests {
    @Test func eachVersionIsReportedOnceAndInOrder() async throws {
        let receiver = try NoticeReceiver()
        defer { receiver.stop() }
        TestMember.noticeHosts.withLock { _ = $0.insert("127.0.0.1:\(receiver.port)") }
        try await OfflineSite.with { site in
            func subscribe(_ path: String, _ criteria: String) async throws {
                let reply = try await site.doctor.post(
                    "/fhir/Subscription",
                    json: """
                        {"resourceType":"Subscription","status":"requested","reason":"x",
                        "criteria":\(criteria),"channel":{"type":"rest-hook",
                        "payload":"application/fhir+json",
                        "endpoint":"http://127.0.0.1:\(receiver.port)/\(path)"}}
                        """)
                try #require(reply.status == 201, "\(reply.text)")
            }
            func requests(_ path: String) -> [String] {
                receiver.requests.filter { $0.prefix(20).contains(" /\(path)") }
            }
            func values(_ path: String) -> [Int] {
                requests(path).compactMap { $0.firstMatch(of: /value-(\d)/).flatMap { Int($0.1) } }
            }
            func write(_ value: Int) async throws {
                try await site.write("Condition", "c", #","code":{"text":"value-\#(value)"}"#)
                try await site.network.eventually("version \(value) is confirmed") {
                    values("search").contains(value)
                        && (value < 2 || values("late").contains(value))
                        && NoticeReceiver.events(in: requests("topic")).contains(value)
                        && site.clinic.node.subscriptions.all(of: site.doctor.id).allSatisfy {
                            $0.kept.confirmed == $0.kept.newest
                        }
                }
            }
            try await subscribe("search", #""Condition""#)
            try await subscribe(
                "topic",
                #""urn:cairn:topic:records","_criteria":{"extension":[{"url":"http://hl7.org/fhir/"#
                    + #"uv/subscriptions-backport/StructureDefinition/backport-filter-criteria","#
                    + #""valueString":"patient=Patient/ada"}]}"#)
            try await site.cut()
            try await write(1)
            try await subscribe("late", #""Condition""#)
            try await write(2)
            try await site.network.restart(site.clinic)
            try await write(3)
            try await site.reconnect()
            try await write(4)
            #expect(values("search") == [1, 2, 3, 4] && values("late") == [2, 3, 4])
            #expect(NoticeReceiver.events(in: requests("topic")) == [1, 2, 3, 4])
            try await site.network.eventually("nothing is left to skip") {
                site.clinic.node.subscriptions.all(of: site.doctor.id).allSatisfy {
                    $0.options.ahead.isEmpty
                }
            }
        }
    }

    @Test func aCriticalResultIsMailedOrSaidToBeUnsent() async throws {
        try await OfflineSite.with { site in
            let clinic = site.clinic
            let technician = try await clinic.enrol(.laboratoryTechnician, name: "Tom Lab")
            let outsider = try await site.hospital.enrol(.practitioner, name: "Dr Far")
            try await site.hospital.put("Patient", "eve", #","name":[{"family":"Frost"}]"#)
            let order = [
                "test": "24321-2", "priority": "routine", "indication": "Tired",
                "performer": "\(clinic.id)",
            ]
            try await site.network.agree()
            try await outsider.save("/new-order/eve", order)
            let copy = try await site.network.value("the order arrives") {
                try await technician.find("ServiceRequest").first?.at("id")
            }
            try await technician.wait("/orders/\(copy)", for: "Frost")
            try await site.cut()
            try await clinic.put(
                "Practitioner", "\(site.doctor.id)",
                site.doctor.identifier + #","telecom":[{"system":"email","value":"v@x.example"}]"#)
            let own = try await site.doctor.save("/new-order/ada", order)
            for path in [own, "/orders/\(copy)"] {
                try await technician.save(
                    path + "/result",
                    [
                        "value-2823-3": "6.8", "status": "preliminary", "taken": site.now,
                        "seen": technician.get(path + "/result").value("seen"),
                    ])
                #expect(try await technician.get(path).shows("Result not sent") == (path != own))
            }
            try await site.network.stop(clinic)
            let mails = Mutex([String]())
            var transport = NoticeTransport { _ in 503 }
            transport.mail = { address in mails.withLock { $0.append(address) } }
            let node = try await CairnNode.open(
                clinic.node.configuration, clock: { clinic.clock.now() })
            try await race(
                { [transport] in await node.subscriptions.run(transport) { true } },
                {
                    try await site.network.eventually("the requester is mailed") {
                        mails.withLock { $0 } == ["v@x.example"]
                    }
                })
            try node.close()
        }
    }
}
