import CairnKit
@testable import NodeTestSupport
import Testing

/// One doctor's prescribing for a new patient, on `/prescribe` or in the consultation.
private struct Prescribing {
    let clinic: Clinic
    let isBasket: Bool
    let patient = "p\(Identifier.random())"

    var doctor: TestPerson { clinic.doctor }
    var chart: String { "/care/patients/\(patient)" }

    init(_ clinic: Clinic, isBasket: Bool) async throws {
        self.clinic = clinic
        self.isBasket = isBasket
        try await clinic.site.put("Patient", patient, #","birthDate":"1970-01-02""#)
    }

    func name(_ field: String) -> String { isBasket ? "medicine0." + field : field }

    /// The review, with the request that signs it.
    func review(_ more: [String: String], in visit: String? = nil) async throws -> (
        page: TestReply, path: String, form: [String: String]
    ) {
        var row = [
            "medication": "Amlodipine 5 mg tablets", "dose": "1", "doseUnit": "tablet",
            "route": "26643006", "frequency": "QD", "quantity": "30", "unit": "tablets",
        ].merging(more) { $1 }
        var path = (visit.map { "/care/visits/\($0)" } ?? chart) + "/consultation"
        if !isBasket {
            path = "/prescribe/\(patient)"
            for key in ["renew", "change"] {
                if let id = row.removeValue(forKey: key) { path += "?\(key)=\(id)" }
            }
        }
        var form = ["form-key": "\(Identifier.random())"]
        for (field, value) in row { form[name(field)] = value }
        let page = try await doctor.post(path, form: form)
        return (page, path, page.passingOn(form))
    }

    /// - Returns: the prescription's id.
    func sign(_ more: [String: String], showing words: String = "") async throws -> String {
        let (page, path, form) = try await review(more)
        #expect(words.isEmpty || page.shows(words), "\(page.text)")
        return String(try await doctor.save(path, form).trimmingPrefix("/prescriptions/"))
    }

    func stored(_ id: String) async throws -> JSONView {
        try await doctor.get("/fhir/MedicationRequest/\(id)").json
    }

    func list() async throws -> TestReply { try await doctor.get(chart + "/medicines") }

    func act(_ action: String, on id: String, as person: TestPerson) async throws {
        let form = ["medicines": "MedicationRequest/\(id)", "reason": "Surgery"]
        try await person.save("\(chart)/\(action)", form)
    }
}

@Suite(.features) struct RenewalTests {
    @Test func aTreatmentOutlivesItsPrescriptions() async throws {
        try await Clinic.with { clinic in
            let colleague = try await clinic.site.enrol(.practitioner, name: "Dr. Lund")
            let pharmacist = try await clinic.site.enrol(.pharmacist)
            for isBasket in [false, true] {
                try await kindAndValidity(clinic, isBasket: isBasket)
                try await holdAndStart(Prescribing(clinic, isBasket: isBasket), pharmacist)
                try await stoppedMeanwhile(Prescribing(clinic, isBasket: isBasket), colleague)
                try await prescribedMeanwhile(Prescribing(clinic, isBasket: isBasket))
                try await olderReplacesNothing(Prescribing(clinic, isBasket: isBasket))
            }
            try await changedAtTheCounter(Prescribing(clinic, isBasket: false), pharmacist)
            try await twoDesks(Prescribing(clinic, isBasket: false), pharmacist)
            try await aChangeKeepsTheEnd(Prescribing(clinic, isBasket: false))
            try await validityInTheClinicsDays(clinic)
        }
    }

    private func prescribedMeanwhile(_ desk: Prescribing) async throws {
        let (_, path, form) = try await desk.review([:])
        _ = try await desk.sign([:])
        let again = try await desk.doctor.post(path, form: form)
        #expect(again.status == 422 && again.shows("The alerts have changed", "Duplicate therapy"))
        #expect(try await desk.doctor.find("MedicationRequest?patient=\(desk.patient)").count == 1)
        let typed = form.filter { $0.key != desk.name("shownAlerts") }
        try await desk.doctor.save(path, again.passingOn(typed))
    }

    private func olderReplacesNothing(_ desk: Prescribing) async throws {
        let doctor = desk.doctor
        let id = try await desk.sign([:])
        var home = ["medicine": "Cetirizine 10 mg tablets"]
        try await doctor.save(desk.chart + "/medicine", home)
        let statement = try await doctor.id(of: "MedicationStatement?patient=\(desk.patient)")
        let start = FHIRTime.date(Int64(TestNode.clock()) - Duration.days(20).signedMs)
        try await doctor.save(
            desk.chart + "/visit",
            ["class": "AMB", "clinician": "\(doctor.id)", "time": start + "T10:00:00+00:00"])
        let visit = try await doctor.id(of: "Encounter?patient=\(desk.patient)")
        let change = ["change": id, "changeReason": "Still high", "dose": "2"]
        for row in [change, ["renew": id]] {
            let refused = try await desk.review(row, in: visit).page
            #expect(refused.status == 422 && refused.shows("cannot replace it"), "\(row)")
        }
        #expect(try await desk.stored(id).at("status") == "active")

        let path = desk.chart + "/medicine?change=\(statement)"
        home["reason"] = "Drowsy"
        #expect(try await doctor.post(path, form: home).shows("cannot replace it"))
        home["belongs"] = "today"
        try await doctor.save(path, home)
        try await aLaterStopAsks(desk, stopping: id, since: visit)
    }

    private func aLaterStopAsks(_ desk: Prescribing, stopping id: String, since visit: String)
        async throws
    {
        try await desk.act("stop", on: id, as: desk.doctor)
        let other = try await desk.review(["medication": "Ramipril 5 mg tablets"], in: visit)
        #expect(!other.page.shows("although it was stopped"))
        let row = ["medication": "Amlodipine 10 mg tablets"]
        let (page, path, form) = try await desk.review(row, in: visit)
        #expect(page.shows("Stopped by Dr. Osei", "Surgery", "although it was stopped"))
        #expect(try await desk.doctor.post(path, form: form).location == nil)
        try await desk.doctor.save(path, form.merging([desk.name("restart"): "yes"]) { $1 })
    }

    private func aChangeKeepsTheEnd(_ desk: Prescribing) async throws {
        let first = try await desk.sign(["days": "7", "quantity": "7"])
        let endMs = try await Regimen(desk.stored(first)).endMs
        let change = ["changeReason": "Still high", "dose": "2", "days": "7", "quantity": "14"]
        let second = try await desk.sign(change.merging(["change": first]) { $1 })
        let kept = try await desk.stored(second)
        #expect(endMs != nil && MedicationCourse(kept).endMs(after: []) == endMs.map { $0 + 999 })
        let entry = Dosage.entry(of: kept)
        #expect(entry.days == 7 && entry.dose == "2" && entry.directions == nil)
        let third = try await desk.sign(change.merging(["change": second, "days": "8"]) { $1 })
        let longer = try await Regimen(desk.stored(third)).endMs
        #expect((longer ?? 0) >= (endMs ?? 0) + Duration.days(1).signedMs)
    }

    /// At any hour, the date in one of these zones is not that of UTC.
    private func validityInTheClinicsDays(_ clinic: Clinic) async throws {
        for (zone, offset) in [("Pacific/Kiritimati", "+14:00"), ("Pacific/Pago_Pago", "-11:00")] {
            try await clinic.site.administrator.save(
                "/setup/profile", ["zone": zone, "address": "1 Quay Street"])
            let desk = try await Prescribing(clinic, isBasket: false)
            let id = try await desk.sign(["until": "2090-01-01"])
            let day = try await desk.stored(id).at("authoredOn")?.prefix(10) ?? ""
            let reply = try await desk.doctor.post(
                "/api/v1/prescriptions/token", json: #"{"prescription":"\#(id)"}"#)
            let first = try #require(Instant.parse("\(day)T00:00:00\(offset)"))
            let over = try #require(Instant.parse("2090-01-02T00:00:00\(offset)"))
            #expect(reply.shows(Instant.format(first), Instant.format(over - 1)), "\(reply.text)")
            try await boundsInTheClinicsDays(desk, offset: offset)
        }
    }

    private func boundsInTheClinicsDays(_ desk: Prescribing, offset: String) async throws {
        let clock = (offset.hasPrefix("+") ? "T08:00:00" : "T21:00:00") + offset
        let periods = [
            #""start":"2020-11-30\#(clock)","end":"2020-12-07\#(clock)""#,
            #""start":"2090-03-04\#(clock)""#, #""end":"2020-06-15""#,
        ]
        for period in periods {
            try await desk.clinic.site.put(
                "MedicationRequest", "m\(Identifier.random())",
                #","status":"active","intent":"order","#
                    + #""subject":{"reference":"Patient/\#(desk.patient)"},"#
                    + #""medicationCodeableConcept":{"text":"Cetirizine 10 mg tablets"},"#
                    + #""dosageInstruction":[{"timing":{"repeat":{"boundsPeriod":{\#(period)}}}}]"#)
        }
        let list = try await desk.list()
        #expect(list.shows("ended 7 December 2020", "ended 15 June 2020"), "\(list.text)")
        let all = try await desk.doctor.find("MedicationRequest?patient=\(desk.patient)")
        let hours = offset.hasPrefix("+") ? 14 : -11
        let zone = Local.Zone(name: offset) { _ in hours * 60 }
        let endings: [String] = Local.$zone.withValue(zone) {
            all.compactMap { Reading(resource: $0).ending(nowMs: Int64(TestNode.clock())) }
        }
        #expect(endings.contains("prescribed course ended 7 December 2020"))
        #expect(list.shows("starts 4 March 2090"))
    }

    private func twoDesks(_ desk: Prescribing, _ pharmacist: TestPerson) async throws {
        let id = try await desk.sign(["repeats": "2"])
        let path = "/pharmacy?prescription=\(id)"
        let typed = ["quantity": "30", "product": "Amlodipine 5 mg tablets"]
        let open = try await pharmacist.get(path)
        try await pharmacist.save(path, pharmacist.get(path).passingOn(typed))
        #expect(try await pharmacist.get("/pharmacy").shows("30 tablets, then 1 repeat"))
        let refusal = try await pharmacist.post(path, form: open.passingOn(typed))
        #expect(refusal.status == 409 && refusal.shows("A dispense was made"))
        try await pharmacist.save(path, refusal.passingOn(typed))
    }

    private func ms(_ path: String, in order: JSONView) throws -> Int64 {
        let text = order.at(path) ?? ""
        return try #require(Instant.parse(text), "\(path)")
    }

    private func kindAndValidity(_ clinic: Clinic, isBasket: Bool) async throws {
        let cases: [(row: [String: String], endDays: Int?, validDays: Int)] = [
            (["days": "30", "repeats": "5"], nil, 240),
            (["repeats": "5"], nil, 240),
            (["days": "30", "course": "continuous"], nil, 90),
            (["days": "7", "quantity": "7"], 7, 7),
            (["days": "7", "quantity": "7", "repeats": "1"], 7, 97),
            (["days": "180", "repeats": "5"], 180, 180),
        ]
        for (row, endDays, validDays) in cases {
            let desk = try await Prescribing(clinic, isBasket: isBasket)
            let words = endDays == nil ? "Long-term: it stays" : "A course: it ends"
            let order = try await desk.stored(desk.sign(row, showing: words))
            let startMs = try ms("authoredOn", in: order)
            let later = MedicationState(order, nowMs: startMs + Duration.days(400).signedMs)
            #expect(later.isCurrent == (endDays == nil), "\(row)")
            let endMs = MedicationCourse(order).endMs(after: [])
            let days = endMs.map { Duration.milliseconds($0 - startMs).wholeDays }
            #expect(days == endDays, "\(row)")
            let lastDay = FHIRTime.date(startMs + Duration.days(validDays).signedMs)
            #expect(order.at("dispenseRequest.validityPeriod.end") == lastDay, "\(row)")
        }
    }

    private func holdAndStart(_ desk: Prescribing, _ pharmacist: TestPerson) async throws {
        let first = try await desk.sign(["days": "30", "repeats": "5"])
        let startMs = try await ms("authoredOn", in: desk.stored(first))
        try await desk.act("hold", on: first, as: desk.doctor)
        let change = ["change": first, "changeReason": "Still high", "dose": "2"]
        let second = try await desk.sign(change, showing: "Reason: Surgery, Dr. Osei")
        let third = try await desk.sign(["renew": second], showing: "It stays on hold")
        let held = try await desk.stored(third)
        #expect(held.at("status") == "on-hold" && held.at("statusReason.text") == "Surgery")
        #expect(try ms("extension.valueDateTime", in: held) == startMs)
        #expect(try await desk.stored(second).at("status") == "stopped")
        #expect(try await desk.list().shows("on hold", "Taken since", "/resume?", "?renew="))
        #expect(try await desk.review(["renew": first]).page.shows("has ended", "Still high"))

        let token = try await desk.doctor.post(
            "/api/v1/prescriptions/token", json: #"{"prescription":"\#(third)"}"#
        ).json.at("token")
        let dispense = ["token": token ?? "", "quantity": "1"]
        #expect(try await pharmacist.post("/pharmacy", form: dispense).status == 409)
        try await desk.act("resume", on: third, as: desk.doctor)
        #expect(try await desk.stored(third)["statusReason"] == nil)
        try await pharmacist.save("/pharmacy", dispense)
    }

    private func stoppedMeanwhile(_ desk: Prescribing, _ colleague: TestPerson) async throws {
        let first = try await desk.sign([:])
        let all = "MedicationRequest?patient=\(desk.patient)"
        for action in ["hold", "resume", "stop"] {
            let (_, path, form) = try await desk.review(["renew": first])
            try await desk.act(action, on: first, as: colleague)
            let conflict = try await desk.doctor.post(path, form: form)
            #expect(conflict.status == 409 && conflict.shows("Dr. Lund"), "\(action)")
            // Accepting the difference signs nothing that no review has shown.
            let again = try await desk.doctor.post(
                path, form: form.filter { $0.key != "form-seen" })
            #expect(again.status == 422, "\(action)")
            #expect(try await desk.doctor.find(all).count == 1, "\(action)")
        }
        let (page, path, form) = try await desk.review(["renew": first])
        #expect(page.shows("Stopped by Dr. Lund", "Surgery"))
        #expect(try await desk.doctor.post(path, form: form).location == nil)
        try await desk.doctor.save(path, form.merging([desk.name("restart"): "yes"]) { $1 })
        #expect(try await desk.doctor.find(all + "&status=active").count == 1)
    }

    private func changedAtTheCounter(_ desk: Prescribing, _ pharmacist: TestPerson) async throws {
        let id = try await desk.sign([:])
        let token = try await desk.doctor.post(
            "/api/v1/prescriptions/token", json: #"{"prescription":"\#(id)"}"#
        ).json.at("token")
        let typed = ["token": token ?? "", "quantity": "7", "product": "Amlodipine 5 mg tablets"]
        let open = try await pharmacist.post("/pharmacy", form: ["token": token ?? ""])
        let record = "/fhir/MedicationRequest/\(id)"
        let text = try await desk.doctor.get(record).text
        _ = try await desk.doctor.put(
            record, json: text.replacing("once a day", with: "once a day; at night"))
        let refusal = try await pharmacist.post("/pharmacy", form: open.passingOn(typed))
        #expect(refusal.status == 409 && refusal.shows("changed since you opened", "at night"))
        #expect(try refusal.value("quantity") == "7")
        #expect(try await desk.doctor.find("MedicationDispense?patient=\(desk.patient)").isEmpty)
        try await pharmacist.save("/pharmacy", refusal.passingOn(typed))
    }
}
