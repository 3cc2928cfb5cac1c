import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import Foundation
import LedgerCore
import NodeSupport
import RecordStore
import SearchIndex
import Testing

@testable import Inbox
@testable import NodeTestSupport
@testable import Notifications
@testable import Orders

/// Order, result and acknowledgement, over HTTP.
@Suite(.features) struct OrderWorkflowTests {
    private let markup = OrderStage.markup

    @Test func aResultFromAnotherMemberIsAcknowledgedByName() async throws {
        try await OrderStage.with { stage in
            let doctor = try await stage.hospital.staff(.practitioner, "Dr. Solberg")
            let colleague = try await stage.hospital.staff(.practitioner, "Dr. Okafor")
            let ownLaboratory = try await stage.hospital.staff(.laboratoryTechnician, "Wilk")
            let technician = try await stage.clinic.staff(.laboratoryTechnician, "De Wit")
            try await doctor.wait("/patients/41?write=test", for: "value=\"\(stage.clinic.id)")
            let placed = try await doctor.order(
                "24321-2", at: stage.clinic, ["priority": "urgent", "indication": markup])
            let order = try #require(placed.location, "\(placed.text)")
            try await technician.wait(
                "/home", for: order + "/result", "Ada &lt;img", "Dr. Solberg", "Urgent")
            #expect(try await !ownLaboratory.get("/worklist").shows(order))
            #expect(try await ownLaboratory.get(order + "/result").status == 403)

            var values = [
                "value-2951-2": "133", "value-2823-3": "6,5", "status": "preliminary",
                "taken": stage.now, "conclusion": markup,
            ]
            let refused = try await technician.report(order, values)
            #expect(refused.status == 422 && refused.shows("Enter a number"))
            #expect(try refused.value("value-2951-2") == "133")
            values["value-2823-3"] = "6.50"
            let stale = try await technician.get(order + "/result").value("seen")
            #expect(try await technician.report(order, values).status == 204)
            values["seen"] = stale
            #expect(try await technician.report(order, values).status == 409)
            values["seen"] = nil
            try await technician.wait("/home", for: "Telephone the requester", "Preliminary")

            let first = try await doctor.wait(
                order, for: "Preliminary result", "6.50 mmol/L", "Critical high", ">Low<", "De Wit")
            try await doctor.wait("/home", for: order, "Critical · Preliminary")
            try await doctor.wait("/inbox", for: order, "A critical result awaits")
            #expect(try await colleague.get(order).shows("6.50"))
            #expect(try await !colleague.get("/home").shows(order))
            #expect(try await doctor.get(order + "/cancel").status == 409)

            // Nobody acknowledges what they have not seen.
            values["status"] = "final"
            #expect(try await technician.report(order, values).status == 204)
            try await stage.arrival(of: order, versions: 2, parts: 3)
            let seen = ["seen": try first.value("seen")]
            #expect(try await doctor.post(order + "/acknowledge", form: seen).status == 409)
            let second = try await doctor.wait(order, for: "Final result")
            try await doctor.save(order + "/acknowledge", ["seen": try second.value("seen")])
            #expect(try await doctor.get(order).shows("Acknowledged by Dr. Solberg", "Completed"))
            #expect(try await !doctor.get("/home").shows(order))
            #expect(try await !doctor.get("/inbox").shows("critical result"))
            #expect(try await doctor.get("/orders").shows(order, "Completed"))
            try await technician.wait(order, for: "Acknowledged by Dr. Solberg")
            let worklist = try await technician.wait("/worklist", for: ">Acknowledged<")
            #expect(!worklist.shows("Telephone") && worklist.shows("No orders are waiting"))
            #expect(try await technician.get(order + "/result").status == 409)

            // A corrected value needs another acknowledgement.
            let patch = #"[{"op":"replace","path":"/status","value":"corrected"}]"#
            let patched = try await technician.send(
                "PATCH", "/fhir/Observation?code=2951-2", body: Array(patch.utf8),
                type: "application/json-patch+json")
            #expect(patched.status == 200, "\(patched.text)")
            try await doctor.wait("/home", for: order)
            try await technician.wait(order, for: "needs another acknowledgement")

            try await cancel(doctor, technician)
        }
    }

    private func cancel(_ doctor: TestPerson, _ technician: TestPerson) async throws {
        let lipids = try #require(try await doctor.order("24331-1", at: technician.member).location)
        try await technician.wait("/worklist", for: lipids)
        #expect(try await doctor.post(lipids + "/cancel").status == 422)
        try await doctor.save(lipids + "/cancel", ["reason": markup])
        #expect(try await doctor.get(lipids).shows("Cancelled: &lt;img"))
        try await technician.wait("/worklist", for: "No orders are waiting")
    }

    @Test func anUnacknowledgedCriticalResultEscalates() async throws {
        try await OrderStage.with { stage in
            let site = stage.hospital
            let doctor = try await site.staff(.practitioner, "Dr. Solberg")
            let supervisor = try await site.staff(.practitioner, "Dr. Okafor")
            let head = try await site.staff(.auditor, "Iriarte")
            let radiographer = try await site.staff(.radiographer, "Tamura")
            for (staff, name, value) in [
                (doctor, "unit", "icu"), (supervisor, "unit", "icu"),
                (supervisor, "office", "supervisor"), (head, "office", "head"),
            ] {
                let grant = PeopleCommand.grantAttribute(
                    person: staff.id, name: name, value: value)
                try await site.administrator.stamp("people", grant.bytes, version: 2)
            }
            let order = try #require(try await doctor.order("24725-4", at: site).location)
            var report = ["status": "preliminary", "taken": stage.now, "critical": "yes"]
            #expect(try await radiographer.report(order, report).status == 422)
            report.merge(["findings": markup, "conclusion": "Subdural hematoma"]) { $1 }
            #expect(try await radiographer.report(order, report).status == 204)
            let node = site.node
            func mailed() async throws -> Set<Identifier> {
                try await node.resultNotices.takeUrgentRecipients(atMs: node.access.clock())
            }
            #expect(try await mailed() == [doctor.id])

            // Making it final postpones nothing.
            try await stage.network.pass(ms: 20 * 60_000)
            report["status"] = "final"
            #expect(try await radiographer.report(order, report).status == 204)
            #expect(try await !supervisor.get("/home").shows("Escalated"))
            let place = try node.access.newestPlace()
            try await stage.network.pass(ms: 12 * 60_000)
            #expect(try await supervisor.get("/home").shows("Escalated", order, "Dr. Solberg"))
            #expect(try await head.get("/escalations").shows("Nothing is escalated"))
            #expect(try await mailed() == [supervisor.id, site.administrator.id])
            let listener = try #require(try node.access.listener(supervisor.id, .treat))
            let news = try await node.access.news(after: place, for: listener).news
            #expect(Set(news.map(\.notice.kind)) == [.criticalResult, .resultEscalated])

            try await stage.network.pass(ms: 30 * 60_000)
            let told = try await head.get("/escalations")
            #expect(told.shows("Ordered by Dr. Solberg") && !told.shows("Ada") && !told.shows("CT"))
            #expect(try await head.get("/inbox").shows("/escalations"))
            var progress = Subscriptions.PeopleProgress()
            try await node.subscriptions.writeAboutPeople(&progress)
            let queued = node.subscriptions.ids.map { node.subscriptions.entry($0)?.kept.endpoint }
            #expect(queued == ["mailto:\(head.id)@home.example"])

            let page = try await supervisor.get(order)
            #expect(page.shows("Subdural hematoma", "Findings"))
            try await supervisor.save(order + "/acknowledge", ["seen": try page.value("seen")])
            #expect(try await doctor.get(order).shows("Acknowledged by Dr. Okafor"))
            #expect(try await head.get("/escalations").shows("Nothing is escalated"))
        }
    }

    @Test func ordersOfOtherSoftwareReachTheRightWorklistAndRolesAreKept() async throws {
        try await OrderStage.with { stage in
            let site = stage.hospital
            let doctor = try await site.staff(.practitioner, "Dr. Solberg")
            let nurse = try await site.staff(.nurse, "Osei")
            let clerk = try await site.staff(.registrationClerk, "Lee")
            let technician = try await site.staff(.laboratoryTechnician, "Wilk")
            let radiographer = try await site.staff(.radiographer, "Tamura")
            let remote = try await stage.clinic.staff(.laboratoryTechnician, "De Wit")
            let active = #""status":"active","intent":"order","#
            let sugar = loinc("4548-4")
            let cases: [(id: String, json: String, laboratory: Bool, radiology: Bool)] = [
                ("coded", active + sugar, true, false),
                ("stat", active + #""priority":"stat","# + loinc("2823-3"), true, false),
                ("image", active + #""category":[{"coding":[{"code":"363679005"}]}]"#, false, true),
                ("unsorted", active + #""code":{"text":"\#(markup)"}"#, true, true),
                (
                    "referral", active + #""category":[{"coding":[{"code":"3457005"}]}]"#, false,
                    false
                ),
                ("outside", active + #""performer":[{"display":"Lab"}],"# + sugar, false, false),
                ("never", active + #""doNotPerform":true,"# + sugar, false, false),
                ("draft", #""status":"draft","intent":"order","# + sugar, false, false),
                ("plan", #""status":"active","intent":"plan","# + sugar, false, false),
            ]
            let subject = #""subject":{"reference":"Patient/41"},"#
            func put(_ type: String, _ id: String, _ json: String, as staff: TestPerson)
                async throws
            {
                let body = #"{"resourceType":"\#(type)","id":"\#(id)",\#(subject)\#(json)}"#
                let answer = try await staff.put("/fhir/\(type)/\(id)", json: body)
                #expect(answer.status == 201, "\(answer.text)")
            }
            for one in cases { try await put("ServiceRequest", one.id, one.json, as: doctor) }
            let laboratory = try await technician.get("/home")
            let radiology = try await radiographer.get("/home")
            for one in cases {
                #expect(laboratory.shows("/orders/\(one.id)/") == one.laboratory, "\(one.id)")
                #expect(radiology.shows("/orders/\(one.id)/") == one.radiology, "\(one.id)")
            }
            #expect(laboratory.text.components(separatedBy: "/orders/")[1].hasPrefix("stat/"))

            // An order in a shared record is not an order for that member.
            try await site.share(patient: "41", with: stage.clinic)
            try await remote.wait("/fhir/ServiceRequest", for: #""plan""#)
            #expect(try await remote.get("/worklist").shows("No orders are waiting"))

            // A result from other software reaches the order's author.
            let value =
                #""status":"final","basedOn":[{"reference":"ServiceRequest/stat"}],"#
                + #""interpretation":[{"coding":[{"code":"HH"}]}],"# + loinc("2823-3")
            try await put("Observation", "k", value, as: technician)
            try await doctor.wait("/home", for: "/orders/stat", "Critical")
            #expect(try await !technician.get("/worklist").shows("/orders/stat/result"))
            #expect(try await doctor.get("/patients/41").shows("Open orders", "?write=test"))

            for (staff, path) in [
                (nurse, "/new-order/41"), (technician, "/new-order/41"),
                (doctor, "/orders/coded/result"), (radiographer, "/orders/coded/result"),
                (technician, "/orders/stat/acknowledge"), (nurse, "/orders/stat/acknowledge"),
                (technician, "/orders/coded/cancel"), (clerk, "/cds-services/repeat-orders"),
            ] {
                #expect(try await staff.post(path).status == 403, "\(path)")
            }
            #expect(try await clerk.get("/orders/stat").status == 403)
            #expect(try await doctor.get("/orders/referral").status == 404)
        }
    }
}

extension OrderStage {
    /// Waits until the hospital has a version of each part of an order's result.
    fileprivate func arrival(of order: String, versions: UInt32, parts: Int) async throws {
        let index = hospital.node.records.index
        let based = IndexClause.basedOn([String(order.dropFirst("/orders/".count))])
        try await network.eventually("the result arrives") {
            try ResultPart.types.flatMap {
                try index.rows(IndexQuery(type: $0, clauses: [based]), in: .whole)
            }.count { $0.row.version == versions } == parts
        }
    }
}

private func loinc(_ code: String) -> String {
    #""code":{"coding":[{"system":"http://loinc.org","code":"\#(code)"}]}"#
}
