import ClinicalModel
import ConsoleKit
import FHIR
import Testing

/// Other systems' medicines. JSON is written with apostrophes.
@Suite struct MedicationStateTests {
    private func parsed(_ members: String) throws -> JSONView {
        try JSONDocument(parsing: Array("{\(members)}".replacing("'", with: "\"").utf8)).root
    }

    @Test func aMedicineIsCurrentUntilItHasSurelyEnded() throws {
        func order(_ steps: String..., status: String = "active") -> String {
            "'status':'\(status)','authoredOn':'2024-03-01','dosageInstruction':["
                + steps.map { "{\($0)}" }.joined(separator: ",") + "]"
        }
        func rule(_ members: String) -> String { "'timing':{'repeat':{\(members)}}" }
        let week = rule("'boundsDuration':{'value':1,'code':'wk'}")
        let ended = MedicationState.past("ended 8 March 2024")
        func kind(_ code: String) -> String {
            ",'courseOfTherapyType':{'coding':[{'code':'\(code)'}]}"
        }
        func supply(_ tablets: Int, repeats: Int) -> String {
            ",'dispenseRequest':{'numberOfRepeatsAllowed':\(repeats),"
                + "'quantity':{'value':\(tablets),'unit':'tablets'}}"
        }
        // As the form of 0.8.0 stored it.
        let month = order(
            "'text':'5 mg by mouth once a day for 30 days',"
                + rule(
                    "'frequency':1,'period':1,'periodUnit':'d','boundsPeriod':"
                        + "{'start':'2024-01-08T09:00:00.000Z','end':'2024-02-07T09:00:00.000Z'}"))
        let oneMonth = MedicationState.past("ended 7 February 2024")
        let first = week + ",'sequence':1"
        let cases: [(String, MedicationState)] = [
            (month + supply(30, repeats: 5), .current(nil)),
            (month + supply(30, repeats: 1), ended),
            (month + supply(10, repeats: 2), oneMonth),
            (month + supply(30, repeats: 5) + kind("acute"), oneMonth),
            (month + kind("continuous"), oneMonth),
            (order(week) + kind("continuous"), .current(nil)),
            (order(first, first), ended), (order(first, week + ",'sequence':2"), .current(nil)),
            ("'status':'active'", .current(nil)), ("'status':'stopped'", .past("stopped")),
            ("'status':'unknown'", .current("status unknown")), ("'status':'draft'", .void),
            ("'status':'not-taken'", .past("not taken")),
            ("'status':'active','intent':'proposal'", .void),
            ("'status':'active','doNotPerform':true", .past("not to be given")),
            ("'medicationCodeableConcept':{'coding':[{'code':'787481004'}]}", .absence),
            ("'status':'active','effectivePeriod':{'end':'2024-03-08'}", ended),
            ("'status':'active','effectivePeriod':{'end':'2024-03-10'}", .current(nil)),
            ("'status':'active','effectiveDateTime':'2020'", .current(nil)),
            ("'status':'active','effectiveDateTime':'2025'", .current("starts 1 January 2025")),
            (order(week), ended), (order(week, week), .current(nil)),
            (order(week, "'text':'then daily'"), .current(nil)),
            (order(week, status: "on-hold"), .current("on hold")),
            (order(week + ",'asNeededBoolean':true"), .current(nil)),
            (order(week) + ",'dispenseRequest':{'numberOfRepeatsAllowed':1}", .current(nil)),
            (order("") + ",'dispenseRequest':{'validityPeriod':{'end':'2020'}}", .current(nil)),
            (order(rule("'boundsPeriod':{'end':'2024-03-08'}")), ended),
            (order(rule("'count':21,'frequency':3,'period':1,'periodUnit':'d'")), ended),
            (order(rule("'boundsDuration':{'value':1e300,'code':'d'}")), .current(nil)),
            (order("'additionalInstruction':[{'text':'Duration: 7 d'}]"), ended),
            (order("'additionalInstruction':[{'text':'Duration: D7'}]"), ended),
            (order("'additionalInstruction':[{'text':'Duration: X7'}]"), .current(nil)),
        ]
        let nowMs = try #require(FHIRTime.range("2024-03-10T12:00:00Z")).lowMs
        for (json, state) in cases {
            #expect(MedicationState(try parsed(json), nowMs: nowMs) == state, "\(json)")
        }
    }

    @Test func aRepeatThatIsCollectedEarlyAddsItsLength() throws {
        let order = try parsed(
            "'dosageInstruction':[{'timing':{'repeat':{'boundsPeriod':"
                + "{'start':'1970-01-01T00:00:00.000Z','end':'1970-01-08T00:00:00.000Z'}}}}],"
                + "'dispenseRequest':{'numberOfRepeatsAllowed':1,"
                + "'expectedSupplyDuration':{'value':7,'code':'d'}}")
        let dayMs: Int64 = 86_400_000
        let dispenses = [dayMs, 6 * dayMs, 7 * dayMs]
        #expect(MedicationCourse(order).endMs(after: dispenses) == 15 * dayMs)
    }

    @Test func aDosageIsShownAndRenewedWhole() throws {
        let dose = "'doseAndRate':[{'doseQuantity':{'value':2,'unit':'tablet'}}]"
        let cases = [
            "'text':'Two tablets at night',\(dose)": "Two tablets at night",
            "'text':'with food','timing':{'code':{'text':'BID'}},\(dose)":
                "2 tablets BID; with food",
            "'timing':{'repeat':{'period':4,'periodMax':6,'periodUnit':'h'}},\(dose)":
                "2 tablets every 4 to 6 hours",
            "'timing':{'repeat':{'frequency':4,'period':1.0,'periodUnit':'d'}},"
                + "'doseAndRate':[{'doseQuantity':{'value':1.0}}]": "1 dose 4 times a day",
            "'text':'At night ','additionalInstruction':[{'text':'At night'}]": "At night ",
            "'text':'40 mg daily'},{'text':'20 mg daily'": "40 mg daily / 20 mg daily",
            "\(dose),'timing':{'repeat':{'boundsPeriod':{'end':'2024-03-08'}}}},{'text':'1 tablet'":
                "2 tablets until 8 March 2024 / 1 tablet",
        ]
        for (step, words) in cases {
            let fields = Dosage.fields(from: try parsed("'dosage':[{\(step)}]"))
            #expect(fields.map(\.initial).joined() == words)
        }
    }
}
