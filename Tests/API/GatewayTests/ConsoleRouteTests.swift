import Foundation
import Identity
import LedgerCore
import NodeSupport
import Testing

/// What the console's routes give, and to whom.
@Suite(.serialized, .sharedServer) struct ConsoleRouteTests {
    /// Stores a resource and gives its id.
    private func store(_ type: String, _ json: String) async throws -> String {
        let answer = try await SharedServer.server.send("POST", "/fhir/\(type)", json: json)
        #expect(answer.status == 201, "\(answer.text)")
        return try #require(answer.json["id"] as? String)
    }

    private func patient(_ family: String, person: Identifier? = nil) async throws -> String {
        let own = person.map { #"{"system":"urn:cairn:person","value":"\#($0)"},"# } ?? ""
        return try await store(
            "Patient",
            #"{"resourceType":"Patient","name":[{"family":"\#(family)"}],"birthDate":"1980-05-17","#
                + #""identifier":[\#(own){"system":"urn:x","value":"\#(family)-1"}]}"#)
    }

    private func weight(of patient: String) async throws -> String {
        try await store(
            "Observation",
            #"{"resourceType":"Observation","status":"final","code":{"text":"Weight"},"#
                + #""subject":{"reference":"Patient/\#(patient)"},"valueQuantity":{"value":70.50}}"#
        )
    }

    @Test func aPatientSeesTheirOwnRecordAndNoOther() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.patient])
        let own = try await patient("Own", person: person)
        let other = try await patient("Other")
        let ownWeight = try await weight(of: own)
        let otherWeight = try await weight(of: other)
        let browser = try await SessionTests.browser(server, as: .wallet(key))
        let start = try await browser.send("GET", "/")
        #expect(start.status == 303 && start.headers["location"] == "/home")
        #expect(try await browser.send("GET", "/home").text.contains("/patients/\(own)\""))
        for path in [
            "", "/timeline", "/records/Observation/\(ownWeight)",
            "/records/Observation/\(ownWeight)/proof", "/records/Patient/\(own)",
        ] {
            #expect(
                try await browser.send("GET", "/patients/\(own)\(path)").status == 200, "\(path)")
            let foreign = path.replacingOccurrences(of: ownWeight, with: otherWeight)
            let there = try await browser.send("GET", "/patients/\(other)\(foreign)")
            #expect(there.status == 403, "\(path)")
        }
        // Nor by way of their own page.
        for path in ["/records/Observation/\(otherWeight)", "/records/Patient/\(other)"] {
            #expect(try await browser.send("GET", "/patients/\(own)\(path)").status == 404)
            #expect(try await browser.send("GET", "/patients/\(own)\(path)/proof").status == 404)
        }
        #expect(try await browser.send("GET", "/patients").status == 403)
        // Other programs read the same for them.
        #expect(try await browser.send("GET", "/fhir/Patient/\(own)").status == 200)
        #expect(try await browser.send("GET", "/fhir/Patient/\(other)").status == 404)
        let found = try await browser.send("GET", "/fhir/Observation")
        #expect(found.json["total"] as? Int == 1 && found.text.contains(ownWeight))
    }

    /// People marry, get other numbers, and are registered twice.
    @Test func patientPageShowsCurrentNameIdentifierAndLink() async throws {
        let first = try await patient("Twice")
        let second = try await store(
            "Patient",
            #"{"resourceType":"Patient","name":[{"use":"maiden","family":"Before"},"#
                + #"{"family":"After"}],"identifier":[{"use":"old","value":"N-1"},"#
                + #"{"value":"N-2"},{"value":"N-3"}],"link":[{"type":"replaced-by","#
                + #""other":{"reference":"Patient/\#(first)"}}]}"#)
        let page = try await SharedServer.server.send("GET", "/patients/\(second)")
        #expect(page.text.contains("After") && !page.text.contains("Before"), "\(page.text)")
        #expect(page.text.contains("N-2") && !page.text.contains("N-1"), "\(page.text)")
        #expect(page.text.contains(#"href="/patients/\#(first)">another record"#), "\(page.text)")
    }

    @Test func patientRegisteredTwiceSeesBothRecords() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.patient])
        let one = try await patient("Once", person: person)
        let other = try await patient("Again", person: person)
        let browser = try await SessionTests.browser(server, as: .wallet(key))
        let start = try await browser.send("GET", "/home")
        for own in [one, other] {
            #expect(start.text.contains("/patients/\(own)\""), "\(start.text)")
        }
    }

    /// Nobody has told them an address.
    @Test func aGuardianFindsForWhomTheyAct() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.guardian])
        let children = [try await patient("Ann"), try await patient("Ben")]
        let browser = try await SessionTests.browser(server, as: .wallet(key))
        let empty = try await browser.send("GET", "/home")
        #expect(empty.status == 200 && !empty.text.contains("/patients/"))
        for child in children {
            _ = try await store(
                "RelatedPerson",
                #"{"resourceType":"RelatedPerson","patient":{"reference":"Patient/\#(child)"},"#
                    + #""period":{"end":"2099"},"relationship":[{"coding":[{"code":"GUARD"}]}],"#
                    + #""identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]}"#)
            guard child == children[0] else { continue }
            let start = try await browser.send("GET", "/home")
            #expect(start.text.contains("/patients/\(child)\""), "\(start.text)")
        }
        let start = try await browser.send("GET", "/home")
        for child in children {
            #expect(start.text.contains("/patients/\(child)\""), "\(start.text)")
            let page = try await browser.send("GET", "/patients/\(child)")
            #expect(page.text.contains("/patients/\(child)/sharing"), "\(page.text)")
        }
    }

    @Test func anAdministratorSeesNoClinicalData() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        _ = try await server.enrol(key, roles: [.administrator])
        let someone = try await patient("Someone")
        let browser = try await SessionTests.browser(server, as: .wallet(key))
        let home = try await browser.send("GET", "/home")
        #expect(home.status == 200 && !home.text.contains("Someone"))
        for path in ["/patients", "/patients/\(someone)", "/patients/\(someone)/timeline"] {
            #expect(try await browser.send("GET", path).status == 403, "\(path)")
        }
        let network = try await browser.send("GET", "/network")
        #expect(network.status == 200 && !network.text.contains("Someone"))
    }

    /// Many systems keep medicines as records of their own.
    @Test func prescriptionsShowTheReferencedMedicationsName() async throws {
        let server = try SharedServer.server
        let patient = try await patient("Medicines")
        for name in ["Warfarin", "Digoxin"] {
            let medicine = try await store(
                "Medication", #"{"resourceType":"Medication","code":{"text":"\#(name)"}}"#)
            _ = try await store(
                "MedicationRequest",
                #"{"resourceType":"MedicationRequest","status":"active","intent":"order","#
                    + #""subject":{"reference":"Patient/\#(patient)"},"#
                    + #""medicationReference":{"reference":"Medication/\#(medicine)"}}"#)
        }
        let page = try await server.send("GET", "/patients/\(patient)").text
        let timeline = try await server.send("GET", "/patients/\(patient)/timeline").text
        for name in ["Warfarin", "Digoxin"] {
            #expect(page.contains(">\(name)<") && timeline.contains("\"\(name)\""), "\(page)")
        }
    }

    /// Counting can take seconds, so other users cannot trigger it.
    @Test func fragmentCountsAreShownOnlyToAdministrators() async throws {
        let server = try SharedServer.server
        let nurse = WalletKey.generate()
        _ = try await server.enrol(nurse, roles: [.nurse])
        for (credential, isCounted) in [
            (server.own, true), (TestServer.Credential.wallet(nurse), false),
        ] {
            let page = try await server.send("GET", "/network", as: credential)
            #expect(page.status == 200)
            #expect(page.text.contains("<td class=\"figures\">–</td>") != isCounted)
        }
    }

    @Test func timelineListsARecordWithItsDecimalPrecision() async throws {
        let server = try SharedServer.server
        let patient = try await patient("Digits")
        _ = try await weight(of: patient)
        let answer = try await server.send("GET", "/patients/\(patient)/timeline")
        #expect(answer.status == 200)
        #expect(answer.text.contains(",70.50,null,"))
        #expect((answer.json["items"] as? [Any])?.count == 1)
    }

    /// What somebody takes may be the first of many prescriptions, or the last.
    @Test func currentMedicationIsFoundAmongManyRecords() async throws {
        let server = try SharedServer.server
        let patient = try await patient("Many")
        func prescription(_ status: String, _ name: String) -> String {
            #"{"resourceType":"MedicationRequest","intent":"order","status":"\#(status)","#
                + #""subject":{"reference":"Patient/\#(patient)"},"#
                + #""medicationCodeableConcept":{"text":"\#(name)"}}"#
        }
        _ = try await store("MedicationRequest", prescription("active", "Insulin"))
        let past = (1...400).map { number in
            #"{"request":{"method":"POST","url":"MedicationRequest"},"resource":"#
                + prescription("completed", "Past \(number)") + "}"
        }
        let entries = past.joined(separator: ",")
        let batch = #"{"resourceType":"Bundle","type":"batch","entry":[\#(entries)]}"#
        #expect(try await server.send("POST", "/fhir", json: batch).status == 200)
        _ = try await store("MedicationRequest", prescription("active", "Warfarin"))
        let page = try await server.send("GET", "/patients/\(patient)")
        let medication = try #require(
            page.text.components(separatedBy: "id=\"h-").first { $0.hasPrefix("medication") })
        #expect(medication.contains("Warfarin") && medication.contains("Insulin"), "\(medication)")
    }

    /// Of a document that is in its record, and of long texts, it has no more than is drawn.
    @Test func theTimelineIsSmallHoweverLargeTheRecordsAre() async throws {
        let server = try SharedServer.server
        let patient = try await patient("Large")
        let long = String(repeating: "A", count: 400_000)
        _ = try await store(
            "DocumentReference",
            #"{"resourceType":"DocumentReference","status":"current","description":"\#(long)","#
                + #""subject":{"reference":"Patient/\#(patient)"},"#
                + #""content":[{"attachment":{"data":"\#(long)"}}]}"#)
        let answer = try await server.send("GET", "/patients/\(patient)/timeline")
        #expect((answer.json["items"] as? [Any])?.count == 1)
        #expect(answer.body.count < 4_096)
    }

    /// However a medicine is named, and also where it is taken in two doses.
    @Test func medicationListKeepsDistinctPrescriptionsApart() async throws {
        let patient = try await patient("Medicines")
        for medicine in [
            #""medicationReference":{"display":"Warfarin"}"#,
            #""medicationReference":{"display":"Digoxin"}"#,
            ##""medicationReference":{"reference":"#m"},"contained":[{"resourceType":"Medication","##
                + #""id":"m","code":{"text":"Lithium"}}]"#,
            #""medicationCodeableConcept":{"text":"Zinc"},"dosageInstruction":[{"text":"4 mg"}]"#,
            #""medicationCodeableConcept":{"text":"Zinc"},"dosageInstruction":[{"text":"9 mg"}]"#,
        ] {
            _ = try await store(
                "MedicationRequest",
                #"{"resourceType":"MedicationRequest","status":"active","intent":"order","#
                    + #""category":[{"text":"Community"}],\#(medicine),"#
                    + #""subject":{"reference":"Patient/\#(patient)"}}"#)
        }
        let page = try await SharedServer.server.send("GET", "/patients/\(patient)")
        let medication = try #require(
            page.text.components(separatedBy: "id=\"h-").first { $0.hasPrefix("medication") })
        for words in ["Warfarin", "Digoxin", "Lithium", "4 mg", "9 mg"] {
            #expect(medication.contains(words), "\(words): \(medication)")
        }
        #expect(!medication.contains("Community"))
    }

    @Test func findingTakesNamesIdentifiersAndBirthDates() async throws {
        let server = try SharedServer.server
        _ = try await patient("Findable")
        for query in ["findab", "Findable-1", "1980-05-17", "NDABL"] {
            let page = try await server.send("GET", "/patients?q=\(query)")
            #expect(page.text.contains(">Findable<"), "\(query)")
        }
        // As it stands on a card.
        _ = try await patient("943476")
        let page = try await server.send("GET", "/patients?q=943%20476-1")
        #expect(page.text.contains(">943476<"))
        let none = try await server.send("GET", "/patients?q=%2C%7C%24%5C%22%3Cb%3E")
        #expect(none.status == 200 && none.text.contains("&quot;&lt;b&gt;"))
    }

    /// A result filed under the wrong patient is retracted by its status.
    @Test func enteredInErrorResultShowsNoValue() async throws {
        let server = try SharedServer.server
        let patient = try await patient("Mistake")
        for (status, value) in [("final", "4.1"), ("entered-in-error", "7.9")] {
            _ = try await store(
                "Observation",
                #"{"resourceType":"Observation","status":"\#(status)","code":{"text":"Potassium"},"#
                    + #""subject":{"reference":"Patient/\#(patient)"},"#
                    + #""interpretation":[{"coding":[{"code":"HH"}]}],"#
                    + #""valueQuantity":{"value":\#(value),"unit":"mmol/L"}}"#)
        }
        let page = try await server.send("GET", "/patients/\(patient)")
        #expect(page.text.contains("4.1 mmol/L") && !page.text.contains("7.9"))
        let timeline = try await server.send("GET", "/patients/\(patient)/timeline")
        #expect(timeline.text.contains(#",4.1,null,"",2]"#), "\(timeline.text)")
        #expect(timeline.text.contains(#",null,null,"entered in error",0]"#))
    }

    /// Patient search fails if no audit event can be stored, but the break-glass form is shown.
    @Test func breakGlassIsOfferedWhenTheAccessLogIsUnavailable() async throws {
        try await TestServer.withStop(
            prepare: { directory in
                try FileSystem.makeDirectory(directory.access, mode: 0o700)
                try FileSystem.write(Array("lost".utf8), to: directory.accessLog, mode: 0o600)
            }
        ) { server, _ in
            for query in ["", "?q=4711"] {
                let page = try await server.send("GET", "/patients\(query)")
                #expect(page.status == 503 && page.text.contains("only break-glass reads"))
                #expect(page.text.contains(#"<details id="emergency" open="">"#), "\(page.text)")
            }
        }
    }

    /// Less than 20 copies is not 20, and a laboratory's new range counts for its new results.
    @Test func resultsKeepTheirSignAndTheNewestRange() async throws {
        let patient = try await patient("Ranges")
        for (year, high) in [(2020, 150), (2024, 100), (2022, 120)] {
            _ = try await store(
                "Observation",
                #"{"resourceType":"Observation","status":"final","code":{"text":"Copies"},"#
                    + #""subject":{"reference":"Patient/\#(patient)"},"#
                    + #""effectiveDateTime":"\#(year)-05-01T08:00:00Z","#
                    + #""referenceRange":[{"high":{"value":\#(high)}}],"#
                    + #""valueQuantity":{"value":20,"comparator":"<","unit":"/mL"}}"#)
        }
        let timeline = try await SharedServer.server.send("GET", "/patients/\(patient)/timeline")
        #expect(timeline.text.contains(#",20,null,"<",0]"#), "\(timeline.text)")
        #expect(timeline.text.contains(#""unit":"/mL","high":100}"#), "\(timeline.text)")
    }

    @Test func pagesAllowNothingFromElsewhere() async throws {
        let server = try SharedServer.server
        for path in ["/", "/network", "/patients", "/assets/console.css"] {
            let answer = try await server.send("GET", path, headers: [("accept", "text/html")])
            let policy = try #require(answer.headers["content-security-policy"], "\(path)")
            #expect(policy.hasPrefix("default-src 'none'; "))
            #expect(!policy.contains("unsafe") && !policy.contains("*") && !policy.contains("http"))
            #expect(policy.contains("frame-ancestors 'none'") && policy.contains("base-uri 'none'"))
            #expect(answer.headers["x-content-type-options"] == "nosniff" || path == "/")
            #expect(answer.headers["referrer-policy"] == "no-referrer")
        }
    }

    /// A troponin of 0.004 is not 0, nor is one of 0.0145 the same as 0.01.
    @Test func smallNumbersKeepTheirDigits() async throws {
        let patient = try await patient("Small")
        for value in ["0.004", "0.0145", "0.0002", "71.23456"] {
            _ = try await store(
                "Observation",
                #"{"resourceType":"Observation","status":"final","code":{"text":"Marker"},"#
                    + #""subject":{"reference":"Patient/\#(patient)"},"#
                    + #""valueQuantity":{"value":\#(value),"unit":"ng/mL"}}"#)
        }
        let page = try await SharedServer.server.send("GET", "/patients/\(patient)")
        for value in ["0.004", "0.0145", "0.0002", "71.23456"] {
            #expect(page.text.contains(">\(value)<"), "\(value): \(page.text)")
        }
    }

    /// What a medicine did to somebody is no allergy yet, and must be seen.
    @Test func adverseEventsStandAmongTheProblems() async throws {
        let patient = try await patient("Event")
        _ = try await store(
            "AdverseEvent",
            #"{"resourceType":"AdverseEvent","actuality":"actual","#
                + #""category":[{"text":"Medicine"}],"event":{"text":"Shock after contrast"},"#
                + #""subject":{"reference":"Patient/\#(patient)"}}"#)
        let timeline = try await SharedServer.server.send("GET", "/patients/\(patient)/timeline")
        #expect(timeline.text.contains(#""lane":3,"label":"Shock after contrast","#))
    }

    /// A client that reconnects gets all missed blocks, or only the newest ones if it asks.
    @Test func blockStreamResumesFromLastEventID() async throws {
        let server = try SharedServer.server
        while try server.height <= 130 { _ = try await patient("Stream") }
        let height = try server.height
        let newest = try #require(try await server.events(after: nil, blocks: 1).first)
        #expect(newest >= height)
        #expect(try await server.events(after: "\(height - 2)", blocks: 2) == [height - 1, height])
        #expect(try await server.events(after: "0", blocks: height) == Array(1...height))
        let few = try await server.events(after: "0", blocks: 2, more: "&missed=2")
        #expect(few.count == 2 && few[0] >= height - 1 && few[1] == few[0] + 1, "\(few)")
        for query in ["blocks=0", "blocks=x", "missed=-1", "a=1"] {
            let answer = try await server.send("GET", "/api/v1/ledger/main/events?\(query)")
            #expect(answer.status == 400, "\(query)")
        }
        let wrong = try await server.send(
            "GET", "/api/v1/ledger/main/events?blocks=1", headers: [("last-event-id", "x")])
        #expect(wrong.status == 400)
        let other = try await server.send("GET", "/api/v1/ledger/other/events?blocks=1")
        #expect(other.status == 404)
    }
}
