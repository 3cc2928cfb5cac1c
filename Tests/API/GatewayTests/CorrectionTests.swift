import Foundation
import LedgerCore
import Testing

/// Corrections by staff, notices to readers, and patients' requests.
@Suite(.serialized) struct CorrectionTests {
    private typealias User = CorrectionStage.User
    private let markup = CorrectionStage.markup
    private let escaped = CorrectionStage.escaped

    @Test func anAmendmentKeepsItsReasonAndReachesWhoReadTheOldVersion() async throws {
        try await CorrectionStage.with { stage in
            let doctor = stage.doctor
            let path = "/corrections/Observation/k/amend"
            try await stage.putResult("k", more: #","note":[{"text":"a"},{"text":"b"}]"#)
            let late = try await User(.nurse, at: stage.server)
            let clerk = try await User(.registrationClerk, at: stage.server)
            #expect(try await stage.nurse.get("/fhir/Observation/k").status == 200)
            let opened = try await stage.nurse.get(path).text
            let seen = try #require(opened.firstMatch(of: /name="form-seen" value="([^"]+)"/))
            var fields = [
                "valueQuantity-value": "6.50", "interpretation": "H", "note-0": "a", "note-1": "b",
                "reason": markup,
            ]
            // A clerk may not know of results.
            #expect(try await clerk.post(path, fields).status == 404)
            #expect(try await stage.ada.post(path, fields).status == 403)
            #expect(try await doctor.post(path, fields).text.contains("Change at least one"))
            fields["valueQuantity-value"] = "4,50"
            let refused = try await doctor.post(path, fields)
            #expect(refused.status == 422 && refused.text.contains("within the reference range"))
            #expect(refused.text.contains(escaped) && !refused.text.contains(markup))

            fields.merge(["interpretation": "N", "note-0": "", "new-note": "c"]) { $1 }
            let saved = try await doctor.post(path, fields)
            #expect(saved.headers["location"] == "/patients/ada#Observation/k", "\(saved.text)")
            let result = try await late.get("/fhir/Observation/k").text
            for part in [#""value":4.50"#, #""corrected""#, #"[{"text":"b"},{"text":"c"}]"#] {
                #expect(result.contains(part), "\(result)")
            }
            // A form that was opened before the amendment overwrites nothing.
            fields["valueQuantity-value"] = "3.9"
            fields["form-seen"] = String(seen.1)
            #expect(try await stage.nurse.post(path, fields).status == 409)
            let provenance = try await stage.text("Provenance?target=Observation/k")
            for part in [markup, "Lee Moss", "Observation/k/_history/2", #""total":1"#] {
                #expect(provenance.contains(part), "\(provenance)")
            }

            #expect(try await stage.nurse.notices("corrected") == ["Observation/k"])
            for user in [late, doctor, stage.ben] {
                #expect(try await user.notices("corrected") == [])
            }
            #expect(try await stage.nurse.get("/inbox").text.contains("/corrections#corrected"))
            #expect(try await stage.nurse.get("/corrections").text.contains("Potassium"))
            // Other systems correct by a plain update.
            try await stage.putResult("k", status: "entered-in-error")
            #expect(try await late.notices("corrected") == ["Observation/k"])
        }
    }

    @Test func aValueAmendedPastACriticalLimitMustBeFlagged() async throws {
        try await CorrectionStage.with { stage in
            try await stage.put(
                "Observation/k",
                #""status":"final","code":{"coding":[{"code":"2823-3"}]},"#
                    + #""subject":{"reference":"Patient/ada"},"#
                    + #""valueQuantity":{"value":5.5,"unit":"mmol/L"}"#)
            for (flag, status) in [("H", 422), ("HH", 204)] {
                let fields = [
                    "valueQuantity-value": "7.5", "interpretation": flag,
                    "reason": "Typing error",
                ]
                let answer = try await stage.doctor.post("/corrections/Observation/k/amend", fields)
                #expect(answer.status == status, "\(answer.text)")
            }
        }
    }

    @Test func eachTypeIsAmendedAndRetractedInItsOwnWay() async throws {
        let subject = #""subject":{"reference":"Patient/ada"}"#
        let cases: [(String, String, [String: String], has: [String], lacks: String)] = [
            (
                "Condition/c",
                subject + #","code":{"coding":[{"code":"195967001","display":"Asthma"}]},"#
                    + #""clinicalStatus":{"coding":[{"code":"active","system":"#
                    + #""http://terminology.hl7.org/CodeSystem/condition-clinical"}]},"#
                    + #""onsetDateTime":"2020-03-01T10:15:42+01:00""#,
                ["code": "Bronchitis", "onsetDateTime": "2020-03-01T09:15:00Z"],
                ["Bronchitis", "10:15:42+01:00"], "195967001"
            ),
            (
                "Observation/g",
                subject + #","status":"final","code":{"text":"Glucose"},"#
                    + #""valueQuantity":{"value":500,"comparator":">"}"#,
                ["valueQuantity-value": "90"], [#""value":90"#], "comparator"
            ),
            (
                "DocumentReference/d",
                subject + #","status":"current","docStatus":"final","content":[{"attachment":"#
                    + #"{"contentType":"text/plain","data":"bGVmdA==","hash":"AAAA"}}]"#,
                ["content-0-attachment": "right"], ["cmlnaHQ=", #""amended""#], "hash"
            ),
            (
                "MedicationRequest/m",
                subject + #","status":"active","intent":"order","medicationCodeableConcept":"#
                    + #"{"text":"Metformin"},"reasonCode":[{"text":"Gout"}]"#,
                ["reasonCode-0": "Diabetes"], ["Diabetes", #""active""#], "Gout"
            ),
            (
                "Patient/ada", "", ["name-0-given-0": "Ada", "name-0-family": "Ross"], ["Ross"],
                "Moss"
            ),
        ]
        try await CorrectionStage.with { stage in
            for (reference, members, fields, has, lacks) in cases {
                if !members.isEmpty { try await stage.put(reference, members) }
                let saved = try await stage.doctor.post(
                    "/corrections/\(reference)/amend",
                    fields.merging(["reason": "Typo"]) { $1 })
                #expect(saved.status == 204, "\(saved.text)")
                let amended = try await stage.text(reference)
                #expect(has.allSatisfy(amended.contains) && !amended.contains(lacks), "\(amended)")
                let retracted = try await stage.doctor.post(
                    "/corrections/\(reference)/error", ["reason": "Never so"])
                #expect(retracted.status == (members.isEmpty ? 422 : 204), "\(retracted.text)")
                guard !members.isEmpty else { continue }
                let text = try await stage.text(reference)
                #expect(text.contains("entered-in-error") && !text.contains("clinicalStatus"))
            }
        }
    }

    @Test func amendedScoreMustAddUpAndCriticalMoveNeedsConfirmation() async throws {
        try await CorrectionStage.with { stage in
            let part = #"{"code":{"text":"Part"},"valueInteger":4}"#
            try await stage.put(
                "Observation/s",
                #""status":"final","code":{"text":"Score"},"subject":{"reference":"Patient/ada"},"#
                    + #""interpretation":[{"coding":[{"code":"AA"}]}],"valueInteger":8,"#
                    + #""component":[\#(part),\#(part)]"#)
            var fields = [
                "component-0-valueInteger": "1", "component-1-valueInteger": "4",
                "valueInteger": "8", "interpretation": "AA", "reason": "Typo", "patient": "ben",
            ]
            for (action, name, value) in [
                ("amend", "valueInteger", "5"), ("move?q=ben", "told", "yes"),
            ] {
                let path = "/corrections/Observation/s/\(action)"
                #expect(try await stage.doctor.post(path, fields).status == 422)
                fields[name] = value
                #expect(try await stage.doctor.post(path, fields).status == 204)
            }
        }
    }

    @Test func aMovedReportLeavesNothingWithTheWrongPatient() async throws {
        try await CorrectionStage.with { stage in
            let doctor = stage.doctor
            let subject = #""subject":{"reference":"Patient/ada"}"#
            try await stage.put(
                "Encounter/visit", subject + #","status":"finished","class":{"code":"AMB"}"#)
            try await stage.putResult("k", more: #","encounter":{"reference":"Encounter/visit"}"#)
            try await stage.put(
                "DiagnosticReport/r",
                subject + #","status":"final","code":{"text":"Panel"},"#
                    + #""result":[{"reference":"Observation/k"}]"#)
            let patch = #""patch":[{"op":"replace","path":"/valueQuantity/value","value":6.4}]"#
            let target = #""record":"Observation/k","version":1,"reason":"Remeasured""#
            let report = target.replacing("Observation/k", with: "DiagnosticReport/r")
            let other = #""patch":[{"op":"add","path":"/subject/reference","value":"Patient/ben"}]"#
            for (members, status) in [
                (#""action":"amend",\#(target)"#, 400),
                (#""action":"amend",\#(target),\#(other)"#, 422),
                (#""action":"move",\#(target),"patient":"ben""#, 422),
                (#""action":"move",\#(report),"patient":"ada""#, 422),
                (#""action":"move",\#(report),"patient":"nobody""#, 404),
                (#""action":"amend",\#(target),\#(patch)"#, 201),
                (#""action":"error",\#(target)"#, 409),
            ] {
                let answer = try await doctor.correct(members)
                #expect(answer.status == status, "\(members): \(answer.text)")
            }
            #expect(try await stage.ada.get("/fhir/Patient/ada/$everything").text.contains("Panel"))
            let asked = try await stage.ada.post(
                "/corrections/Observation/k/request", ["text": "Not mine"])
            #expect(asked.status == 204)

            let path = "/corrections/DiagnosticReport/r/move?q=moss"
            let form = try await doctor.get(path).text
            #expect(form.contains(#"value="ben""#) && !form.contains(#"value="ada""#))
            #expect(form.contains("doctor of this critical result"))
            let moved = try await doctor.post(
                path, ["patient": "ben", "reason": "Swapped tubes", "told": "yes"])
            #expect(
                moved.headers["location"] == "/patients/ben#DiagnosticReport/r", "\(moved.text)")

            for hidden in ["Observation/k", "Observation/k/_history/1", "DiagnosticReport/r"] {
                #expect(try await stage.ada.get("/fhir/\(hidden)").status == 404)
            }
            var seen = try await stage.ada.get("/corrections").text
            #expect(seen.contains("Removed from your record") && seen.contains("another patient"))
            for path in ["Patient/ada/$everything", "Provenance", "_history", "Task"] {
                seen += try await stage.ada.get("/fhir/\(path)").text
            }
            for secret in ["Panel", "Potassium", "Remeasured", "Swapped", "Patient/ben", "Ben "] {
                #expect(!seen.contains(secret), "\(secret)")
            }
            #expect(try await stage.ada.notices("corrected").map { $0.contains("/") } == [false])
            let gained = try await stage.ben.get("/fhir/_history").text
            for part in ["Panel", "Potassium", "Remeasured", "Swapped"] {
                #expect(gained.contains(part), "\(part)")
            }
            for secret in ["Ada", "Patient/ada", "Encounter/visit", "Not mine"] {
                #expect(!gained.contains(secret), "\(secret)")
            }
        }
    }

    @Test func aPatientsRequestIsDeclinedOrCorrected() async throws {
        try await CorrectionStage.with { stage in
            let ada = stage.ada
            let doctor = stage.doctor
            let path = "/corrections/Observation/k/request"
            try await stage.putResult("k")
            let fields = ["text": markup, "form-key": String(repeating: "a", count: 32)]
            #expect(try await stage.ben.post(path, fields).status == 404)
            #expect(try await doctor.post(path, fields).status == 403)
            let long = try await ada.post(path, ["text": String(repeating: "x", count: 2_001)])
            #expect(long.status == 422)
            for _ in 0..<2 { #expect(try await ada.post(path, fields).status == 204) }
            #expect(try await ada.post(path, ["text": "Again"]).text.contains("already requested"))

            let ids = try await doctor.notices("correction-requested")
            try #require(ids.count == 1)
            let request = "/corrections/requests/\(ids[0])"
            #expect(try await stage.nurse.get("/home").text.contains(request))
            #expect(try await ada.get(request).status == 403)
            let clerk = try await User(.registrationClerk, at: stage.server)
            #expect(try await clerk.get(request).status == 404)
            #expect(try await doctor.get(request).text.contains(escaped))
            let answer = ["outcome": "declined", "reason": "Measured twice " + markup]
            #expect(try await doctor.post(request, answer).status == 204)
            #expect(try await stage.nurse.post(request, answer).status == 404)
            var page = try await ada.get("/corrections").text
            #expect(page.contains("Declined by Lee Moss") && page.contains("twice " + escaped))
            #expect(!page.contains(markup))

            #expect(try await ada.post(path, ["text": "No blood was taken"]).status == 204)
            let retracted = try await doctor.post(
                "/corrections/Observation/k/error", ["reason": "Test entry"])
            #expect(retracted.status == 204, "\(retracted.text)")
            page = try await ada.get("/corrections").text
            #expect(page.contains("Marked as entered in error by") && !page.contains("Waiting"))
            #expect(try await ada.notices("correction-answered").count == 2)
            #expect(try await doctor.notices("correction-requested") == [])
            #expect(try await stage.ben.get("/corrections").text.contains("made no requests"))
        }
    }

    @Test func requestsAndNoticesOutliveARestart() async throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kept-\(UUID())")
        defer { try? FileManager.default.removeItem(at: folder) }
        let ada = try await TestServer.withStop(in: folder) { server, _ in
            let stage = try await CorrectionStage(server)
            try await stage.putResult("k")
            _ = try await stage.ada.get("/fhir/Observation/k")
            try await stage.putResult("k", status: "corrected")
            _ = try await stage.ada.post("/corrections/Observation/k/request", ["text": "Too high"])
            return stage.ada.key
        }
        try await TestServer.withStop(in: folder) { server, _ in
            let page = try await server.send("GET", "/corrections", as: .wallet(ada)).text
            #expect(page.contains("Too high") && page.contains("Amended"), "\(page)")
        }
    }
}
