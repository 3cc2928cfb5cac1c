import CairnKit
import Testing

@testable import NodeTestSupport

extension TestPerson {
    /// Saves a form that must first bring a warning, and returns where it leads.
    @discardableResult
    func confirm(_ path: String, _ form: [String: String], _ warning: String) async throws -> String
    {
        let asked = try await post(path, form: form)
        try #require(asked.status == 422 && asked.shows(warning), "\(asked.text)")
        let box = try asked.value("confirmed")
        return try await save(path, form.merging(["confirmed": box]) { $1 })
    }
}

extension Clinic {
    fileprivate static let day = "2090-03-01"

    /// The fields for the doctor's time on that day.
    fileprivate func at(_ clock: String, minutes: Int = 20) -> [String: String] {
        [
            "clinician": "\(doctor.id)", "time": "\(Self.day)T\(clock):00+00:00",
            "minutes": "\(minutes)", "reason": "Rash", "mode": "in-person",
        ]
    }

    /// Gives the doctor two hours from nine, and Patient/41 the first 40 minutes.
    fileprivate func bookedMorning() async throws -> String {
        try await clerk.save(
            "/care/sessions", at("09:00").merging(["hours": "2", "weeks": "1"]) { $1 })
        try await doctor.save("/care/patients/41/appointment", at("09:00", minutes: 40))
        return try await doctor.id(of: "Appointment")
    }
}

@Suite(.features) struct CalendarTests {
    private static let book = "/care/patients/41/appointment"

    /// The text of each column in each row, as a browser lays the table out.
    private func layout(_ page: String, columns: Int) throws -> [[String]] {
        let body = try #require(page.split(separator: "<tbody>").last)
        let rows = body.split(separator: "<tr").filter { !$0.contains(#"class="break""#) }
        var table = Array(repeating: [String](), count: columns)
        for (place, row) in rows.enumerated() {
            for cell in row.matches(of: /<t[dh][^>]*rowspan="(\d+)"[^>]*>(.*?)<\/t[dh]>/) {
                let column = try #require(table.firstIndex { $0.count == place })
                let text = String(cell.2.replacing(/<[^>]*>/, with: ""))
                table[column] += Array(repeating: text, count: Int(cell.1) ?? 0)
            }
        }
        try #require(table.allSatisfy { $0.count == rows.count })
        return rows.indices.map { place in table.map { $0[place] } }
    }

    @Test func cliniciansShareOneTimeAxis() async throws {
        try await Clinic.with { clinic in
            _ = try await clinic.bookedMorning()
            let other = try await clinic.site.enrol(.practitioner, name: "Dr. Zhou")
            try await clinic.clerk.save(
                "/care/sessions",
                clinic.at("10:00", minutes: 15).merging([
                    "clinician": "\(other.id)", "hours": "1", "weeks": "1",
                ]) { $1 })
            try await clinic.clerk.confirm(Self.book, clinic.at("09:30"), "already has")
            try await clinic.clerk.confirm(Self.book, clinic.at("23:45", minutes: 30), "outside")
            let path = "/care/schedule?day=\(Clinic.day)"
            let rows = try layout(try await clinic.clerk.page(path), columns: 3)
            #expect(rows.count == 30)
            #expect(rows.count { $0[1].contains("Double booked") } == 10)
            #expect(rows[0][1].contains("09:00 Reed") && rows[0][1].contains("09:30 Reed"))
            #expect(rows[11] == ["09:30", "", ""])
            #expect(rows[12] == ["10:00", "10:00 Free", "10:00 Free"])
            #expect(rows[15] == ["10:00", "10:00 Free", "10:15 Free"])
            #expect(rows[29][0] == "23:30" && rows[29][1].contains("23:45 Reed"))

            let week = try await clinic.clerk.page(path + "&week=\(other.id)")
            #expect(
                try layout(week, columns: 8)[0] == ["10:00", "", "", "10:00 Free", "", "", "", ""])
        }
    }

    @Test func aFullWeekShowsTheDaysThatFitAndLinksToTheOthers() async throws {
        try await Clinic.with { clinic in
            let days = ["2090-02-27", "2090-02-28", Clinic.day, "2090-03-02", "2090-03-15"]
            let all = (0..<311).map { number -> (type: String, id: String, more: String) in
                let hour = "\(days[min(number / 40, 4)])T\(10 + number % 10)"
                let elements = """
                    ,"status":"booked","start":"\(hour):00:00Z","end":"\(hour):20:00Z",
                    "participant":[{"status":"accepted","actor":{"reference":"Patient/41"}},
                    {"status":"accepted","actor":{"identifier":
                    {"system":"\(Records.personSystem)","value":"\(clinic.doctor.id)"}}}]
                    """
                return ("Appointment", "a\(number)", elements)
            }
            try await clinic.putAll(Array(all[..<160]))
            try await clinic.putAll(Array(all[160...]))
            let path = "/care/schedule?week=\(clinic.doctor.id)&day="
            func listed(on page: TestReply) -> [Int] {
                page.text.matches(of: /href="\/care\/appointments\/a(\d+)"/)
                    .compactMap { Int($0.1) }.sorted()
            }
            for (day, numbers, other) in [
                (days[0], 0..<120, days[3]), (days[3], 40..<160, days[0]),
            ] {
                let page = try await clinic.clerk.get(path + day)
                #expect(listed(on: page) == Array(numbers))
                #expect(page.shows("too full", "day=\(other)&amp;week=", "&amp;whole=1"))
            }
            let whole = try await clinic.clerk.get(path + days[3] + "&whole=1")
            #expect(listed(on: whole) == Array(0..<160))
            #expect(whole.shows("&amp;whole=1") && !whole.shows("too full"))
            #expect(try await !clinic.clerk.get(path + "2090-03-08").shows("too full"))
            // Its Wednesday alone is too full, and no earlier day has an appointment.
            let monday = try await clinic.clerk.get(path + "2090-03-13")
            #expect(listed(on: monday) == Array(160..<311))
        }
    }

    @Test func aDayOpensOfOtherDaysOnlyWhatMayOverlapItsOwn() async throws {
        try await Clinic.with { clinic in
            func booked(_ id: String, _ start: String, _ end: String)
                -> (type: String, id: String, more: String)
            {
                let elements = """
                    ,"status":"booked","start":"2090-\(start)","end":"2090-\(end)",
                    "participant":[{"status":"accepted","actor":{"reference":"Patient/41"}},
                    {"status":"accepted","actor":{"identifier":
                    {"system":"\(Records.personSystem)","value":"\(clinic.doctor.id)"}}}]
                    """
                return ("Appointment", id, elements)
            }
            var all = [
                booked("night", "02-28T23:45:00Z", "03-01T00:15:00Z"),
                booked("early", "03-01T00:00:00Z", "03-01T00:20:00Z"),
                booked("west", "03-01T20:00:00-08:00", "03-01T20:20:00-08:00"),
            ]
            for number in 0..<40 {
                all.append(booked("b\(number)", "02-28T09:00:00Z", "02-28T09:20:00Z"))
                all.append(booked("l\(number)", "03-02T09:00:00Z", "03-02T09:20:00Z"))
            }
            try await clinic.putAll(all)
            let path = "/care/schedule?day=\(Clinic.day)"
            let page = try await clinic.clerk.get(path)
            #expect(page.shows("appointments/early", "appointments/west", "Double booked"))
            #expect(!page.shows("appointments/night"))
            try await clinic.requireOpens(atMost: 30, clinic.clerk, path)
        }
    }

    @Test func aMoveTakesAFreeSlotAndThePatientIsTold() async throws {
        try await Clinic.with { clinic in
            let clerk = clinic.clerk
            let id = try await clinic.bookedMorning()
            let commented = try await clinic.doctor.get("/fhir/Appointment/\(id)").text
                .replacing("Rash", with: "Itch")
            _ = try await clinic.doctor.put("/fhir/Appointment/\(id)", json: commented)
            #expect(try await !clinic.patient.get("/inbox").shows("was moved"))
            #expect(try await clerk.get("/patients/41").shows("/care/appointments/\(id)"))

            let week = try await clerk.page("/care/schedule?move=\(id)")
            #expect(week.contains("The week of Dr. Osei") && !week.contains("Itch"))
            let link = try #require(week.firstMatch(of: /href="([^"]+)">10:20 Free/))
            let path = String(link.1).replacing("&amp;", with: "&")
            let form = try await clerk.get(path)
            #expect(form.shows("\(Clinic.day)T10:20:00") && !form.shows("no account"))
            #expect(try form.value("minutes") == "40")
            try await clerk.save(path, form.passingOn(clinic.at("10:20", minutes: 40)))
            #expect(try await clinic.doctor.get("/fhir/Appointment/\(id)").shows("T11:00", "Itch"))
            #expect(try await clinic.patient.get("/inbox").shows("An appointment was moved"))

            try await clerk.save("/care/appointments/\(id)", ["reason": "Doctor ill"])
            let inbox = try await clinic.patient.get("/inbox")
            #expect(inbox.shows("An appointment was cancelled") && !inbox.shows("was moved"))
            #expect(try await clerk.get("/care/schedule?move=\(id)").status == 409)
        }
    }

    @Test func aChangeFromAnOldPageIsQuestioned() async throws {
        try await Clinic.with { clinic in
            let clerk = clinic.clerk
            let id = try await clinic.bookedMorning()
            let move = "/care/patients/41/move?appointment=\(id)"
            let cancel = "/care/appointments/\(id)"
            let moving = try await clerk.get(move).passingOn(clinic.at("10:40"))
            let cancelling = try await clerk.get(cancel).passingOn(["reason": "Called"])
            try await clinic.doctor.save(move, clinic.at("10:00"))
            let asked = try await clerk.post(move, form: moving)
            #expect(asked.status == 409 && asked.shows("changed by Dr. Osei", "10:00", "T10:40"))
            try await clerk.save(move, asked.passingOn(clinic.at("10:40")))
            let again = try await clerk.post(cancel, form: cancelling)
            #expect(again.status == 409 && again.shows("10:40", "Called") && !again.shows("Rash"))
            try await clerk.save(cancel, again.passingOn(["reason": "Called"]))
            #expect(try await clinic.doctor.id(of: "Appointment?status=cancelled") == id)
        }
    }

    @Test func theDeskIsWarnedOfAnOverrunAndOfADeath() async throws {
        try await Clinic.with { clinic in
            let clerk = clinic.clerk
            let id = try await clinic.bookedMorning()
            #expect(try await clerk.post(Self.book, form: clinic.at("10:50")).shows("outside"))
            try await clinic.site.put(
                "Patient", "41", #","telecom":[{"system":"phone","value":"555 0101"}]"#)
            #expect(try await clerk.get("/care/appointments/\(id)").shows("no account", "555 0101"))
            try await clinic.site.put("Patient", "41", #","deceasedBoolean":true"#)
            #expect(try await clerk.get("/care/appointments/\(id)").shows("has died"))
            #expect(try await clerk.get("/care/schedule?day=\(Clinic.day)").shows("Deceased"))
            #expect(try await clerk.post(Self.book, form: clinic.at("10:00")).shows("has died"))
            try await clerk.confirm(
                "/care/patients/41/visit",
                ["class": "AMB", "clinician": "\(clinic.doctor.id)", "time": moment()], "has died")
        }
    }

    @Test func bookingUsesTheOneSearch() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.put(
                "Patient", "7",
                #","name":[{"family":"Okafor","given":["Imani"]}],"birthDate":"1990-05-17","#
                    + #""telecom":[{"system":"phone","value":"+1 555 010 1234"}]"#)
            for words in ["Okafor,%20Imani", "5550101234", "17%20May%201990", "Okafro"] {
                let page = try await clinic.clerk.get("/care/book?slot=s&q=\(words)")
                #expect(page.shows("/care/patients/7/appointment?slot=s"), "\(words)")
                #expect(page.shows("similar") == (words == "Okafro") && !page.shows("Reed"))
            }
        }
    }

    @Test func aWalkInLeavesALaterAppointmentBooked() async throws {
        try await Clinic.with { clinic in
            let id = try await clinic.bookedMorning()
            let path = "/care/patients/41/visit?appointment=\(id)"
            #expect(try await clinic.clerk.get(path).shows("stays booked"))
            try await clinic.clerk.save(
                path, ["class": "AMB", "clinician": "\(clinic.doctor.id)", "time": moment()])
            #expect(try await clinic.doctor.id(of: "Appointment?status=booked") == id)
            #expect(try await !clinic.doctor.get("/fhir/Encounter").shows(id))
        }
    }

    @Test func aCheckInIsUndoneUntilSomethingIsRecorded() async throws {
        try await Clinic.with { clinic in
            let clerk = clinic.clerk
            let doctor = clinic.doctor
            try await doctor.save(
                Self.book, clinic.at("").merging(["time": moment(inMinutes: 5)]) { $1 })
            let id = try await doctor.id(of: "Appointment")
            #expect(try await clerk.get("/care/patients/41/visit").shows("\(id)/check-in"))
            func checkIn() async throws -> String {
                try await clerk.save("/care/appointments/\(id)/check-in")
                return "/care/visits/\(try await doctor.id(of: "Encounter?status=arrived"))"
            }
            let undo = try await checkIn() + "/undo"
            #expect(try await clerk.get("/care/queue").shows(undo))
            try await clerk.save(undo)
            #expect(try await clerk.post(undo).status == 409)
            #expect(try await clerk.get("/care/queue").shows("Nobody is waiting"))
            #expect(try await doctor.get("/fhir/Appointment/\(id)").shows(#""booked""#, "Rash"))
            #expect(try await !clinic.patient.get("/inbox").shows("was moved"))

            let visit = try await checkIn()
            try await clinic.nurse.save("/care/patients/41/allergy", ["substance": "Latex"])
            #expect(try await clerk.post(visit + "/undo").shows("already has records"))
            #expect(try await clinic.nurse.post(visit + "/undo").shows("Wrong patient"))
            try await doctor.save(visit + "/start")
            #expect(try await clerk.post(visit + "/undo").shows("no longer waiting"))
        }
    }

    @Test func theQueueNamesAVisitThatHasOnlyACode() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.put(
                "Encounter", "e",
                #","status":"arrived","class":{"code":"EMER"},"subject":{"reference":"Patient/41"}"#
            )
            for path in ["/care/queue", "/care/visits/e"] {
                let page = try await clinic.nurse.get(path)
                #expect(page.shows("Emergency visit") && !page.shows("EMER"), "\(path)")
            }
        }
    }
}
