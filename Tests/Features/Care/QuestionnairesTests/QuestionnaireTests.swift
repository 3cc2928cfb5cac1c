import FHIR
import Foundation
import Testing

@testable import NodeTestSupport

@Suite(.features, .timeLimit(.minutes(5))) struct QuestionnaireTests {
    @Test func formsAreFilledInAndExtracted() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let stage = try await FormStage(network[0])
            try await stage.mistakesComeBack()
            let page = try await stage.answersBecomeObservations()
            try await stage.aPatientAnswersOnce()
            try await stage.correctionsReachTheObservations(page)
            try await stage.theOperationExtractsOnce()
            try await stage.aTaskWithFocusGivesDerivedValues()
            try await stage.eachTypeHasItsAnswer()
            try await stage.questionsComeOneAtATime()
            try await stage.whatCannotBeHonouredIsRefused()
            try await stage.aLongListOfFormsHasPages()
            try await stage.answersTakeTheTimeOfAPaperVisit()
        }
    }
}

extension FormStage {
    fileprivate func answersTakeTheTimeOfAPaperVisit() async throws {
        let start = "2024-05-01T08:00:00+14:00"
        try await hospital.put("Patient", "paper")
        try await doctor.save(
            "/care/patients/paper/visit",
            ["class": "AMB", "clinician": "\(doctor.id)", "time": start])
        try await store("weighing", measure("weight", "29463-7", "kg"))
        let path = "/care/patients/paper/questionnaires/weighing"
        #expect(try await doctor.get(path).shows("Today, outside that visit"))
        try await doctor.save(
            path, ["version": "1", "source": "staff", "q-weight": "70"])
        let response = try await doctor.find("QuestionnaireResponse?patient=paper").first
        #expect(response?.at("authored") == start && response?.at("encounter.reference") != nil)
        let weight = try await doctor.find("Observation?patient=paper&code=29463-7").first
        #expect(weight?.at("effectiveDateTime") == start)
    }

    fileprivate func aLongListOfFormsHasPages() async throws {
        for number in 10..<61 { try await store("z\(number)", #"{"linkId":"a","type":"string"}"#) }
        let path = "/care/patients/ada/questionnaires"
        #expect(try await doctor.get(path).shows("1 to 50 of", "page-offered=2"))
        #expect(try await doctor.get(path + "?page-offered=2").shows("Form z60"))
    }

    fileprivate func mistakesComeBack() async throws {
        #expect(try await doctor.get("/patients/ada").shows("/care/patients/ada/questionnaires"))
        #expect(try await doctor.get(form).shows("Left", "Right", "Add another"))
        for (typed, words) in [
            (["q-pain": ""], "Answer this question"), (["q-pain": "true"], "side: Answer this"),
            (["q-weight": "7o"], "Enter a number"), (["q-weight": "7000"], "is not possible"),
            (["q-high": "80", "q-low": "120"], "diastolic pressure must be below"),
            (["q-doses_1": "1"], "name: Answer this"), (["q-name_1": "Paracetamol"], "at most 9"),
            (["q-doses_1": "3", "q-at_1": "25:00"], "Enter a time"),
            (["q-a": "3"], "listed option"),
            (["time": "2999-01-01T10:00:00Z"], "future"),
            (["time": "1970-01-01T10:00:00Z"], "birth"),
        ] {
            let reply = try await doctor.post(form, form: answers(typed))
            #expect(reply.status == 422 && reply.shows(words), "\(typed): \(reply.status)")
        }
        #expect(try await doctor.post(form, form: answers(["version": "0"])).status == 409)
        let more = try await doctor.post(
            form, form: answers(["redraw": "yes", "q-drug.count": "2", "q-name_1": "A"]))
        #expect(try more.value("q-name_1") == "A" && more.value("q-name_2") == "")
        #expect(try await doctor.find("QuestionnaireResponse").isEmpty)
    }

    fileprivate func answersBecomeObservations() async throws -> String {
        let typed = answers([
            "form-key": try await doctor.get(form).value("form-key"),
            "q-weight": "70,50", "q-high": "120", "q-low": "80", "q-side": "urn:side|l", "q-a": "2",
            "q-b": "2",
            "q-drug.count": "3", "q-name_1": "A", "q-doses_1": "10", "q-at_1": "8:30",
            "q-name_2": "B", "q-doses_2": "1", "q-at_2": "9:00",
        ])
        let page = try await doctor.save(form, typed)
        #expect(try await doctor.save(form, typed) == page)
        let items = try await doctor.get("/fhir/" + response(page)).json.items("item")
        #expect(
            items.map { $0.at("linkId") } == [
                "weight", "bp", "pain", "drug", "drug", "scale", "sum",
            ])
        #expect(
            items[3...4].map { $0.items("item").last?.at("answer.valueTime") } == ["08:30:00", nil])
        let values = try await doctor.find("Observation?derived-from=" + response(page))
        try #require(values.map { $0.at("code.coding.code") } == ["29463-7", "85354-9", "sum"])
        #expect(
            values[0].at("valueQuantity.value") == "70.50"
                && values[0].at("valueQuantity.code") == "kg")
        #expect(
            values[0].at("effectiveDateTime") == usual["time"]
                && values[0].at("performer.display") == "Dr. Lee")
        #expect(values[1].items("component").map { $0.at("valueQuantity.value") } == ["120", "80"])
        #expect(
            values.map { $0.at("category.coding.code") } == [
                "vital-signs", "vital-signs", "survey",
            ])
        for id in values.compactMap({ $0.at("id") }) {
            #expect(
                try await !doctor.page("/fhir/Observation/\(id)/$validate").contains(#""error""#))
        }
        #expect(values[2].at("valueInteger") == "6")
        let outcome = try await doctor.page("/fhir/\(response(page))/$validate")
        #expect(!outcome.contains(#""error""#) && !outcome.contains("Not checked"), "\(outcome)")
        let again = try await doctor.page("/fhir/\(response(page))/$extract")
        #expect(try await doctor.post("/fhir", json: again).status == 200)
        #expect(try await doctor.find("Observation").count == 3)
        #expect(try await ada.get(page).shows("70.50 kg", "Dr. Lee"))
        for path in [page, "/fhir/\(response(page))/$extract"] {
            #expect(try await ben.get(path).status == 404)
        }
        return page
    }

    private func ask() async throws -> String {
        for _ in 1...2 { try await doctor.save(form + "/request") }
        let open = try await doctor.find("Task?status=requested")
        try #require(open.count == 1)
        #expect(open[0].at("input.valueCanonical") == "urn:review" && open[0]["focus"] == nil)
        return "/questionnaire-requests/\(open[0].at("id") ?? "")"
    }

    fileprivate func aPatientAnswersOnce() async throws {
        let request = try await ask()
        for path in ["/home", "/inbox", "/patients/ada"] {
            #expect(try await ada.get(path).shows(request), "\(path)")
        }
        var typed = answers([
            "q-weight": "155", "q-potassium": "6.9", "q-pain": "true", "q-side": "urn:side|r",
            "q-side.other": "Back",
        ])
        #expect(try await ben.post(request, form: typed).status == 404)
        #expect(try await ada.post(form, form: typed).status == 403)
        let doubted = try await ada.post(request, form: typed)
        #expect(doubted.status == 422 && doubted.shows("The weight was 70.5 kg"))
        typed["confirmed"] = try doubted.value("confirmed")
        try await ada.save(request, typed)
        #expect(try await ada.post(request, form: typed).status == 409)
        #expect(try await ada.get(request).shows("urgent care", "Right; Back", "Patient-reported"))
        let values = try await doctor.find(
            "Observation?_tag=patient-reported&performer=Patient/ada")
        try #require(
            values.map { $0.at("code.coding.code") } == ["29463-7", "2823-3", "side", "side"])
        #expect(values[1].at("interpretation.coding.code") == "HH")
        #expect(
            try await doctor.get("/inbox").shows("A patient reported a critical value", request))
        #expect(
            try await doctor.get("/patients/ada").shows(
                "unacknowledged critical", "155 kg (patient-reported)", "· patient-reported"))

        let declined = try await ask()
        try await ada.save(declined + "/close")
        #expect(try await doctor.get("/inbox").shows("declined"))
        let withdrawn = try await ask()
        try await doctor.save(withdrawn + "/close")
        for path in [declined, withdrawn] {
            #expect(try await ada.post(path, form: typed).status == 409)
        }
    }

    fileprivate func correctionsReachTheObservations(_ page: String) async throws {
        func correct(_ page: String, _ action: String) async throws -> [JSONView] {
            let reply = try await doctor.post(
                "/api/v1/corrections",
                json: #"{"action":\#(action),"record":"\#(response(page))","#
                    + #""version":1,"reason":"Typo"}"#)
            try #require(reply.status < 300, "\(reply.text)")
            return try await doctor.find("Observation?derived-from=" + response(page))
        }
        #expect(
            try await correct(page, #""error""#).count { $0.at("status") == "entered-in-error" }
                == 3)
        let again = "\(form)?from=\(page.split(separator: "/")[1])"
        #expect(try await doctor.get(page).shows(again))
        let filled = try await doctor.get(again)
        #expect(try filled.value("q-weight") == "70.50" && filled.value("q-name_2") == "B")
        #expect(filled.shows(#"name="q-a" value="2" checked"#))
        let misfiled = try await doctor.save(
            form, answers(["q-weight": "71", "source": "patient"]))
        let moved = try await correct(misfiled, #""move","patient":"ben""#)
        #expect(
            moved.flatMap { [$0.at("subject.reference"), $0.at("performer.reference")] } == [
                "Patient/ben", "Patient/ben",
            ])
        #expect(try await ada.get(misfiled).status == 404)
    }

    fileprivate func theOperationExtractsOnce() async throws {
        let members = """
            ,"status":"completed","questionnaire":"urn:review",
            "subject":{"reference":"Patient/ben"},
            "item":[{"linkId":"weight","answer":[{"valueDecimal":80}]},
              {"linkId":"pain","answer":[{"valueBoolean":false}]}]
            """
        func extract(_ members: String) async throws -> TestReply {
            try await doctor.post(
                "/fhir/QuestionnaireResponse/$extract",
                json: """
                    {"resourceType":"Parameters","parameter":[{"name":"questionnaire-response",
                    "resource":{"resourceType":"QuestionnaireResponse"\(members)}}]}
                    """)
        }
        #expect(try await extract(members).json.at("entry.resource.valueQuantity.value") == "80")
        for (right, wrong, words) in [
            ("weight", "wieght", "wieght"), ("80", "8000", "not possible"),
            ("completed", "in-progress", "status"),
            ("false", "true", "requires 1 answer [item side]"),
            ("urn:review", "urn:review|2", "no Questionnaire"),
            (#"Decimal":80"#, #"String":"80""#, "its type is"),
        ] {
            let reply = try await extract(members.replacing(right, with: wrong))
            #expect(reply.status == 422 && reply.shows(words), "\(reply.text)")
        }
        for (status, kg) in [("completed", "80"), ("amended", "81"), ("completed", "82")] {
            try await hospital.put(
                "QuestionnaireResponse", "r",
                members.replacing("completed", with: status).replacing("80", with: kg))
            let bundle = try await doctor.page("/fhir/QuestionnaireResponse/r/$extract")
            for _ in 1...2 { #expect(try await doctor.post("/fhir", json: bundle).status == 200) }
            let values = try await doctor.find("Observation?derived-from=QuestionnaireResponse/r")
            #expect(values.map { $0.at("valueQuantity.value") } == [kg])
        }
        let unanswered = members.replacing(#","answer":[{"valueDecimal":80}]"#, with: "")
        for (corrected, subjects) in [(members, ["Patient/ada"]), (unanswered, [])] {
            try await hospital.put(
                "QuestionnaireResponse", "r", corrected.replacing("/ben", with: "/ada"))
            let bundle = try await doctor.page("/fhir/QuestionnaireResponse/r/$extract")
            #expect(try await doctor.post("/fhir", json: bundle).status == 200)
            let values = try await doctor.find(
                "Observation?derived-from=QuestionnaireResponse/r&status=final")
            #expect(values.compactMap { $0.at("subject.reference") } == subjects)
        }
    }

    fileprivate func aTaskWithFocusGivesDerivedValues() async throws {
        try await store(
            "derived",
            """
            {"linkId":"a","type":"integer","code":[{"code":"a"}],"item":[
            {"linkId":"b","type":"integer","code":[{"code":"b"}],
              "extension":[{"url":"\(sdc)observationExtract","valueCode":"derived"}]}]}
            """)
        let task = """
            {"resourceType":"Task","id":"old","status":"requested","intent":"order","code":{"coding":
            [{"system":"http://hl7.org/fhir/uv/sdc/CodeSystem/temp","code":"complete-questionnaire"}]},
            "focus":{"reference":"Questionnaire/derived"},"for":{"reference":"Patient/ben"}}
            """
        #expect(try await doctor.put("/fhir/Task/old", json: task).status == 201)
        try await ben.save("/questionnaire-requests/old", answers(["q-a": "1", "q-b": "2"]))
        let parent = try await doctor.find("Observation?code=a").first?.at("id") ?? ""
        let children = try await doctor.find("Observation?derived-from=Observation/" + parent)
        #expect(children.map { $0.at("valueInteger") } == ["2"])
    }

    fileprivate func eachTypeHasItsAnswer() async throws {
        let units = ["cm", "m"].map {
            #"{"url":"\#(core)questionnaire-unitOption","valueCoding":{"code":"\#($0)"}}"#
        }
        try await store(
            "types",
            """
            {"linkId":"a","type":"date","item":[{"linkId":"b","type":"text"}]},
            {"linkId":"c","type":"dateTime"},{"linkId":"d","type":"url","repeats":true},
            {"linkId":"e","type":"quantity","extension":[\(units.joined(separator: ","))]},
            {"linkId":"f","type":"string","readOnly":true,"initial":[{"valueString":"fixed"}]},
            {"linkId":"g","type":"integer","code":[{"system":"http://loinc.org","code":"44261-6"}]}
            """)
        let path = "/care/patients/ben/questionnaires/types"
        #expect(try await doctor.post(path, form: usual).shows("at least one question"))
        #expect(try await doctor.post(path, form: answers(["q-e": "2"])).shows("Choose a unit"))
        let typed = answers([
            "q-a": "2020-02-29", "q-b": "Why", "q-c": "2020-01-01T08:00:00Z", "q-d.count": "2",
            "q-d_1": "https://a.example", "q-d_2": "https://b.example", "q-e": "2", "q-e.unit": "m",
            "q-f": "mine", "q-g": "12",
        ])
        let reply = try await doctor.get("/fhir/" + response(doctor.save(path, typed)))
        #expect(
            reply.shows(
                #""valueDate":"2020-02-29","item":[{"linkId":"b""#,
                #""valueDateTime":"2020-01-01T08"#,
                #"a.example"},{"valueUri":"https://b"#, #"{"value":2,"unit":"m"}"#,
                #""valueString":"fixed""#), "\(reply.text)")
        #expect(reply.header("cairn-sensitivity") == "psy")
    }

    fileprivate func questionsComeOneAtATime() async throws {
        for mode in ["sequential", "prior-edit"] {
            try await store(
                mode, mode: mode,
                """
                {"linkId":"a","text":"Postcode","type":"string","required":true,"extension":[
                  {"url":"\(core)regex","valueString":"[0-9]+"},{"url":"\(core)minLength","valueInteger":2}]},
                {"linkId":"b","text":"Skipped","type":"string","required":true,
                  "enableWhen":[{"question":"a","operator":"=","answerString":"00"}]},
                {"linkId":"c","text":"Length","type":"decimal","repeats":true,"extension":[
                  {"url":"\(core)maxDecimalPlaces","valueInteger":1},
                  {"url":"\(core)questionnaire-minOccurs","valueInteger":2}]}
                """)
            let path = "/care/patients/ben/questionnaires/" + mode
            var page = try await doctor.get(path)
            var typed = usual
            #expect(page.shows("Postcode", "Continue") && !page.shows("Length"))
            for (more, words) in [
                ([:], "Answer this"), (["q-a": "1x"], "Postcode: This answer does not have"),
                (["q-a": "1"], "at least 2 characters"), (["q-a": "12"], "Length"),
                (["q-c_1": "1"], "at least 2 answers"),
                (["q-c.count": "2", "q-c_2": "1.25"], "Length (2): Decimal places"),
                (["q-c_2": "1.5"], "Who gave the answers"),
            ] {
                typed.merge(more) { $1 }
                typed["step"] = try page.value("step")
                page = try await doctor.post(path, form: typed)
                #expect(page.shows(words), "\(mode) \(more)")
            }
            #expect(
                try page.shows("Postcode") == (mode == "prior-edit") && page.value("q-a") == "12")
            typed["step"] = try page.value("step")
            let changed = try await doctor.post(path, form: typed.merging(["q-a": "xx"]) { $1 })
            #expect(changed.status == 422 && changed.shows("required format", "Length"))
            #expect(try await doctor.get(doctor.save(path, typed)).shows("1; 1.5"))
        }
    }

    fileprivate func whatCannotBeHonouredIsRefused() async throws {
        let when = #""string","enableWhen":[{"operator":"=","question":"#
        for (item, words) in [
            (#""attachment""#, "attachment"), (#""choice""#, "no answerOption"),
            (#""choice","answerValueSet":"urn:none""#, "urn:none"), (#""quantity""#, "unitOption"),
            (when + #""nobody","answerString":"x"}]"#, "not asked before"),
            (when + #""first","answerString":"yes"}]"#, "cannot compare"),
            (#""string","extension":[{"url":"\#(core)regex","valueString":"(a+)+"}]"#, "regex"),
        ] {
            try await store(
                "bad", #"{"linkId":"first","type":"boolean"},{"linkId":"odd","type":\#(item)}"#)
            let reply = try await doctor.get("/care/patients/ada/questionnaires/bad")
            #expect(reply.status == 422 && reply.shows("odd", words), "\(item)")
        }
        #expect(
            try await doctor.get("/care/patients/ada/questionnaires").shows(
                "Not usable", "regex", form))
        #expect(
            try await doctor.post("/care/patients/ada/questionnaires/bad/request").status == 422)
    }
}
