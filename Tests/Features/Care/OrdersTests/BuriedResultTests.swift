import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport
@testable import Orders

/// Open results, alarms and orders stay on their lists, however many closed ones follow them.
@Suite(.features) struct BuriedResultTests {
    @Test func listsMatchAModelAndReadNoClosedRecords() async throws {
        for await item in Soak.cases(usual: 1, long: 10) {
            try await TestNetwork.with(["Hospital"]) { network in
                var random = item.random
                var ward = try await Ward(network)
                try await ward.admit(&random)
                try await ward.bury(0..<20)
                try await ward.expectLists()
                try await ward.close(&random)
                let before = try await ward.work()
                try await ward.bury(20..<Soak.times(200, long: 2_500))
                let after = try await ward.work()
                #expect(after.opened <= before.opened)
                #expect(after.steps <= before.steps * 3 / 2 + 2_000)
                try await ward.expectLists()

                try await network.restart(ward.site)
                try await ward.expectLists()
                try await ward.expectEscalations()
                try await ward.expectLastWritten(&random)
            }
        }
    }

    @Test func aCleanStartJudgesOnlyWhatIsOpen() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            try await ward.write([("Observation/k", ward.potassium(7.5))])
            try await ward.bury(0..<100)
            #expect(try await ward.doctor.get("/inbox").shows("/results/Observation/k"))
            try await network.restart(ward.site)
            #expect(try await ward.doctor.get("/inbox").shows("/results/Observation/k"))
            #expect(try ward.site.node.workCounts().openedVersions < 100)

            // No limit depends on a name.
            let before = try ward.site.node.workCounts()
            try await ward.site.put(
                "Patient", "41", #","birthDate":"1970-01-02","name":[{"text":"Ada"}]"#)
            #expect(try await ward.doctor.get("/inbox").shows("/results/Observation/k"))
            #expect(try (ward.site.node.workCounts() - before).openedVersions < 100)

            let requester = #","requester":{"reference":"Practitioner/\#(ward.doctor.id)"}"#
            try await ward.write(
                (0..<25).map { ("ServiceRequest/c\($0)", Ward.order("completed") + requester) })
            #expect(try await ward.doctor.get("/orders").shows("/orders?page-closed=2"))
            #expect(try await ward.doctor.get("/orders?page-closed=2").shows("21 to 25 of 25."))
        }
    }

    @Test func aValueThatFollowsItsReportIsListedUntilItIsErased() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            let report =
                #""status":"final","code":{"text":"Panel"},\#(Ward.basedOn("o")),"#
                + #""result":[{"reference":"Observation/k"}]"#
            try await ward.write([
                ("ServiceRequest/o", Ward.order("completed")), ("DiagnosticReport/r", report),
            ])
            #expect(try await !ward.doctor.get("/inbox").shows("/orders/o"))
            try await ward.write([("Observation/k", ward.potassium(7.5))])
            #expect(try await ward.doctor.get("/inbox").shows("/orders/o", "A critical result"))
            try await ward.site.erase(patient: "41")
            #expect(try await ward.site.node.resultNotices.tracker.pending().isEmpty)
            #expect(try await ward.site.node.criticalResults.recent().isEmpty)
        }
    }
}

extension BuriedResultTests {
    @Test func aResultThatIsIssuedWeeksAfterItsSpecimenIsNoHistory() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            let old = ward.result("2823-3", "7.5 mmol/L", daysAgo: 45)
            let issued = #","issued":"\#(Instant.format(Int64(network.nowMs)))""#
            let taken = Instant.format(Int64(network.nowMs) - Duration.days(45).signedMs)
            let report =
                #""status":"final","code":{"text":"Panel"},"effectiveDateTime":"\#(taken)","#
                + #""result":[{"reference":"Observation/reported"}]"#
            try await ward.write([
                ("Observation/history", old), ("Observation/issued", old + issued),
                ("Observation/reported", old), ("DiagnosticReport/r", report + issued),
                ("Observation/later", ward.potassium(4.1)),
            ])
            let inbox = try await ward.doctor.page("/inbox")
            let listed = inbox.matches(of: /results\/Observation\/(\w+)/).map { String($0.1) }
            #expect(Set(listed) == ["issued", "reported"])
        }
    }

    @Test func anOldResultThatIsIssuedTodayIsNewsOnlyIfSomethingAwaitsIt() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            func time(daysAgo: Int) -> String {
                Instant.format(Int64(network.nowMs) - Duration.days(daysAgo).signedMs)
            }
            func value(daysAgo: Int64, _ status: String = "final") -> String {
                ward.result("2823-3", "7.5 mmol/L", status: status, daysAgo: daysAgo)
                    + #","issued":"\#(time(daysAgo: 0))""#
            }
            func visit(_ status: String, daysAgo: Int) -> String {
                #""status":"\#(status)","class":{"code":"IMP"},"#
                    + #""period":{"start":"\#(time(daysAgo: daysAgo))"}"#
            }
            let years = value(daysAgo: 1_000)
            try await ward.write([
                ("Encounter/stay", visit("in-progress", daysAgo: 200)),
                ("Encounter/former", visit("finished", daysAgo: 1_001)),
                ("ServiceRequest/closed", Ward.order("completed")),
                ("ServiceRequest/open", Ward.order("active")),
                ("Observation/imported", years), ("Observation/corrected", years),
                ("Observation/closed", years + "," + Ward.basedOn("closed")),
                ("Observation/open", years + "," + Ward.basedOn("open")),
                ("Observation/stay", value(daysAgo: 150)),
            ])
            try await ward.write([("Observation/corrected", value(daysAgo: 1_000, "corrected"))])
            try await ward.write(
                [
                    ("Observation/slow", value(daysAgo: 100)),
                    ("Observation/past", value(daysAgo: 150)),
                ], of: "42")
            let inbox = try await ward.doctor.page("/inbox")
            let listed = inbox.matches(of: /\/(?:results\/Observation|orders)\/(\w+)/)
            #expect(Set(listed.map { String($0.1) }) == ["corrected", "open", "slow", "stay"])
        }
    }

    @Test func aWaitingResultIsReadWhateverWasListedBefore() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            let officer = try await ward.site.enrol(.privacyOfficer)
            let other = try await ward.site.staff(.practitioner, "Dr. Okafor")
            try await officer.setPolicy(treatingOnly: true)
            let label =
                #","meta":{"security":[{"code":"HIV","#
                + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#
            func store(_ id: String, _ value: Double, of patient: String) async throws {
                let subject = #","subject":{"reference":"Patient/\#(patient)"},"#
                try await ward.site.put("Observation", id, subject + ward.potassium(value) + label)
            }
            try await store("normal", 4.1, of: "41")
            try await store("first", 7.5, of: "41")
            let path = "/results/Observation/first"
            let seen = try await other.get(path).value("seen")
            #expect(try await other.get("/results/Observation/normal").status != 200)
            #expect(try await other.save(path + "/acknowledge", ["seen": seen]) == "/home")
            #expect(try await other.get(path).status != 200)

            try await store("second", 7.5, of: "42")
            try await other.wait("/fhir/Observation/second", for: "7.5 mmol")
            try await network.restart(ward.site)
            try await other.wait("/fhir/Observation/second", for: "7.5 mmol")
        }
    }

    @Test func aSignThatJoinsAnAcknowledgedCriticalSetAwaitsADoctor() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            let path = "/results/Observation/pulse"
            try await ward.write([("Observation/pulse", ward.result("8867-4", "160 /min"))])
            let seen = try await ward.doctor.get(path).value("seen")
            try await ward.doctor.save(path + "/acknowledge", ["seen": seen])
            #expect(try await !ward.doctor.get("/inbox").shows("/results/"))
            try await ward.write([("Observation/breath", ward.result("9279-1", "16 /min"))])
            #expect(try await ward.doctor.get("/inbox").shows("/results/Observation/breath"))
        }
    }

    @Test func onlyARepetitionThatIsValidAndReadableMakesAnOldValueHistory() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            let officer = try await ward.site.enrol(.privacyOfficer)
            func isListed() async throws -> Bool {
                try await ward.doctor.get("/inbox").shows("/results/Observation/old")
            }
            let old = ward.result("2823-3", "7.5 mmol/L", daysAgo: 33)
            try await ward.write([("Observation/old", old)])
            #expect(try await isListed())
            try await ward.write([("Observation/new", ward.potassium(4.1))])
            #expect(try await !isListed())
            try await ward.write([
                ("Observation/new", ward.potassium(4.1, status: "entered-in-error"))
            ])
            #expect(try await isListed())
            try await ward.site.put(
                "Observation", "hidden",
                #","subject":{"reference":"Patient/41"},"# + ward.potassium(4.1))
            #expect(try await !isListed())
            try await officer.setPolicy(restricting: .all)
            try await officer.label("Observation", "hidden", as: "sdv")
            #expect(try await isListed())
            try await ward.write([("Observation/open", ward.potassium(4.2))])
            #expect(try await !isListed())
            try await ward.expectNoticeOfAWithheldResult(officer)
        }
    }
}
