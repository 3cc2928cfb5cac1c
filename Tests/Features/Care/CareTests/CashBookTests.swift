import CairnKit
import Testing

@testable import NodeTestSupport

extension Clinic {
    fileprivate static let invoiceForm = "/care/patients/41/invoice"

    /// The path of a new invoice of 30 euros.
    fileprivate func invoice() async throws -> String {
        try await clerk.save(
            "/care/prices", ["title": "Dressing", "price": "30", "currency": "EUR"])
        let item = "item-\(try await clerk.id(of: "ChargeItemDefinition"))"
        // A browser sends an empty field for every other price.
        let others = (0..<300).map { ("item-\($0)", "") }
        return try await clerk.save(Self.invoiceForm, fields: others + [(item, "1")])
    }
}

@Suite(.features) struct CashBookTests {
    private static let book = "/care/cash-book"
    private static let refund = ["refund-method": "Cash", "refund-reason": "Half was unused"]

    @Test func aRefundLeavesThePaymentInTheBook() async throws {
        try await Clinic.with { clinic in
            let clerk = clinic.clerk
            let invoice = try await clinic.invoice()
            try await clerk.save(invoice, ["seen": "0", "amount": "10", "method": "Card"])
            #expect(try await clinic.patient.get("/home").shows("To pay: 20.00 EUR"))
            #expect(try await clinic.patient.get("/patients/41").shows("INV-1", "Dressing"))
            let tooMuch = ["seen": "1", "amount": "25", "method": "Cash"]
            #expect(try await clerk.post(invoice, form: tooMuch).shows("at most 20.00 EUR"))
            try await clerk.save(invoice, tooMuch.merging(["amount": "20"]) { $1 })
            var refund = Self.refund.merging(["seen": "2", "refund": "31"]) { $1 }
            #expect(try await clerk.post(invoice, form: refund).shows("at most 30.00 EUR"))
            refund["refund"] = "12.50"
            try await clinic.doctor.save(invoice, refund)
            #expect(try await clerk.post(invoice, form: refund).status == 409)
            #expect(
                try await clerk.get(Self.book).shows(
                    "10.00 EUR", "20.00 EUR", "-12.50 EUR", "Dr. Osei", "Takings: 17.50 EUR"))
            #expect(try await clerk.get(invoice).shows("Half was unused", "To pay: 0.00 EUR"))
            #expect(try await !clinic.patient.get("/home").shows("To pay"))
            #expect(try await clerk.get(Self.book + "?day=2020-01-01").shows("No payments"))
            #expect(try await clerk.get(Self.book + "?day=2020-13-01").status == 400)
        }
    }

    @Test func oneClerkCannotCancelWhatAnotherWasJustPaid() async throws {
        try await Clinic.with { clinic in
            let invoice = try await clinic.invoice()
            try await clinic.clerk.save(invoice, ["seen": "0", "amount": "5", "method": "Cash"])
            let cancelling = ["seen": "0", "reason": "Left without treatment"]
            #expect(try await clinic.nurse.post(invoice, form: cancelling).status == 409)
            try await clinic.nurse.save(invoice, cancelling.merging(["seen": "1"]) { $1 })
            #expect(try await clinic.clerk.get(Self.book).shows("Takings: 5.00 EUR"))
            #expect(try await clinic.clerk.get("/care/invoices").shows("No invoice is waiting"))
        }
    }

    @Test func noFHIRWriteRemovesAnEntry() async throws {
        try await Clinic.with { clinic in
            let path = try await clinic.invoice()
            try await clinic.clerk.save(path, ["method": "Cash"])
            let doctor = clinic.doctor
            let record = "/fhir/Invoice/\(try await doctor.id(of: "Invoice"))"
            let altered = try await doctor.get(record).text.replacing("Cash", with: "Card")
            #expect(try await doctor.put(record, json: altered).shows("part of the cash book"))
            try #require(try await doctor.send("DELETE", record).status < 300)
            #expect(
                try await clinic.clerk.get(Self.book).shows(
                    "Takings: 30.00 EUR", "Dr. Osei deleted or altered invoice INV-1"))
        }
    }

    @Test func theChargesComeFromAVisitOfAnyAge() async throws {
        try await Clinic.with { clinic in
            let clerk = clinic.clerk
            let subject = #","subject":{"reference":"Patient/41"}"#
            for status in ["in-progress", "finished"] {
                try await clinic.site.put(
                    "Encounter", "old",
                    subject + #","status":"\#(status)","class":{"code":"AMB"},"#
                        + #""period":{"start":"2021-03-02T09:00:00Z"}"#)
            }
            let order =
                subject + #","status":"active","intent":"order","#
                + #""encounter":{"reference":"Encounter/old"},"#
            try await clinic.site.put("ServiceRequest", "a", order + #""code":{"text":"CRP"}"#)
            try await clinic.site.put(
                "Condition", "c",
                subject + #","encounter":{"reference":"Encounter/old"},"code":{"text":"=Cough"}"#)
            try await clerk.save(
                "/care/prices", ["title": "Consultation", "price": "20", "currency": "EUR"])
            let path = Clinic.invoiceForm + "?visit=old"
            #expect(try await clerk.get("/care/invoices").shows(path))
            let unpriced = try await clerk.get(path)
            #expect(unpriced.shows("A confidential item has no price") && !unpriced.shows("CRP"))
            let offered = try await clinic.nurse.get(path)
            let item = "item-\(try await clerk.id(of: "ChargeItemDefinition"))"
            #expect(try offered.value(item) == "1" && offered.shows("CRP", "no price yet"))
            let form = offered.passingOn([item: "1"])
            #expect(try await clinic.nurse.post(path, form: form).shows("will not be charged"))
            try await clerk.save(
                "/care/prices", ["title": "CRP", "price": "7.50", "currency": "EUR"])
            #expect(try await clinic.nurse.post(path, form: form).status == 409)
            let officer = try await clinic.site.enrol(.privacyOfficer)
            try await officer.setPolicy(treatingOnly: true)
            let filled = TestReply.inputs(in: try await clerk.page(path)).filter { $0.0 != "q" }
            #expect(
                try await clerk.get(clerk.save(path, fields: filled)).shows(
                    "INV-1", "CRP", "Total: 27.50 EUR"))
            #expect(try await clerk.get("/care/invoices").shows("No closed visit is waiting"))

            let report = Self.book + ".csv?month=2021-03"
            #expect(
                try await clinic.doctor.get(report).shows(
                    #"visits,2021-03,"Outpatient visit",,1"#, #"diagnoses,2021-03,"'=Cough",,1"#))
            let limited = try await clerk.get(report)
            #expect(limited.shows("Withheld") && !limited.shows("Cough"))
        }
    }

    @Test func aMonthIsCountedWithoutOpeningItsVisits() async throws {
        try await Clinic.with { clinic in
            let subject = #","subject":{"reference":"Patient/41"}"#
            func visit(_ id: String, _ kind: String, _ start: String, _ more: String = "")
                -> (String, String, String)
            {
                let elements =
                    #","status":"finished","class":{"code":"\#(kind)"},"#
                    + #""period":{"start":"\#(start)"}"#
                return ("Encounter", id, subject + elements + more)
            }
            func diagnosis(_ id: String, _ name: String, in visit: String) -> (
                String, String, String
            ) {
                let elements =
                    #","code":{"text":"\#(name)"},"encounter":{"reference":"Encounter/\#(visit)"}"#
                return ("Condition", id, subject + elements)
            }
            var all = [(String, String, String)]()
            for number in 0..<40 {
                all.append(visit("v\(number)", "AMB", "2021-01-10T09:00:00Z"))
                all.append(
                    diagnosis("c\(number)", number < 30 ? "Cough" : "Rash", in: "v\(number)"))
            }
            let naming = #","diagnosis":[{"condition":{"reference":"Condition/c0"}}]"#
            all += [
                diagnosis("again", "cough", in: "v1"), visit("first", "HH", "2021-01-01", naming),
                visit("last", "OBSENC", "2021-01-31"), visit("year", "AMB", "2021"),
                visit("after", "AMB", "2021-02-01"), visit("before", "AMB", "2020-12-31"),
            ]
            try await clinic.putAll(all)
            let path = Self.book + ".csv?month=2021-01"
            let report = try await clinic.doctor.get(path)
            #expect(report.shows(#""Outpatient visit",,40,"#, #""Home visit",,1,"#))
            #expect(report.shows(#""Other visit",,1,"#, #"ough",,31,"#, #""Rash",,10,"#))
            try await clinic.requireOpens(atMost: 15, clinic.doctor, path)
        }
    }

    @Test func earlierVisitsAddNothingToThisMonthsReport() async throws {
        try await Clinic.with { clinic in
            let visit =
                #","subject":{"reference":"Patient/41"},"status":"finished","#
                + #""class":{"code":"AMB"},"period":"#
            let old = #"{"start":"2021-01-10","end":"2021-01-10"}"#
            try await clinic.putAll([
                ("Encounter", "now", visit + #"{"start":"\#(moment())"}"#),
                ("Encounter", "endless", visit + #"{"start":"2021-01-10"}"#),
                ("Encounter", "ahead", visit + #"{"start":"2090-01-10"}"#),
            ])
            let path = Self.book + ".csv"
            try await clinic.requireFlatCost(of: path) {
                try await clinic.putAll((0..<200).map { ("Encounter", "old\($0)", visit + old) })
            }
            #expect(try await clinic.clerk.get(path).shows(#""Outpatient visit",,1,"#))
        }
    }

    @Test func aCloseNeedsAReasonForADifferenceAndNoticesLaterMoney() async throws {
        try await Clinic.with { clinic in
            let clerk = clinic.clerk
            let invoice = try await clinic.invoice()
            try await clerk.save(invoice, ["method": "Cash"])
            var count = ["seen": "1", "float-EUR": "50", "counted-EUR": "79"]
            #expect(try await clerk.post(Self.book, form: count).shows("differs by -1.00 EUR"))
            count["counted-EUR"] = "80"
            let day = try await clerk.save(Self.book, count)
            #expect(try await !clerk.get(day).shows("after the close"))
            try await clerk.save(
                invoice, Self.refund.merging(["seen": "1", "refund": "30"]) { $1 })
            #expect(try await clerk.get(day).shows("after the close", "Takings: 0.00 EUR"))
            #expect(try await clerk.post(Self.book, form: count).status == 409)
            #expect(try await clerk.get(Self.book + "?month=").shows("Changed after the close"))
            #expect(try await clerk.get(Self.book + ".csv").shows(#""EUR",30.00,30.00,0.00"#))
        }
    }

    @Test func erasingAPatientLeavesHerMoneyInAClosedDay() async throws {
        try await Clinic.with { clinic in
            let clerk = clinic.clerk
            let invoice = try await clinic.invoice()
            try await clerk.save(invoice, ["method": "Card"])
            try await clerk.save(invoice, Self.refund.merging(["seen": "1", "refund": "5"]) { $1 })
            let day = try await clerk.save(
                Self.book, ["seen": "2", "float-EUR": "5", "counted-EUR": "0"])
            let report = try await clerk.get(Self.book + ".csv").text
            try await clinic.site.erase(patient: "41")
            let book = try await clerk.get(day)
            #expect(book.shows("Takings: 25.00 EUR", "INV-1", "An erased patient"), "\(book.text)")
            #expect(!book.shows("add up") && !book.shows(invoice))
            #expect(try await clerk.get(Self.book + ".csv").text == report)
        }
    }

    @Test func anotherZoneMovesNoEntryToAnotherDay() async throws {
        try await Clinic.with { clinic in
            let administrator = clinic.site.administrator
            let profile = ["address": "Quay Street", "zone": "Pacific/Kiritimati"]
            try await administrator.save("/setup/profile", profile)
            try await clinic.clerk.save(clinic.invoice(), ["method": "Card"])
            let day = try await clinic.clerk.save(Self.book, ["seen": "1"])
            try await administrator.save(
                "/setup/profile", profile.merging(["zone": "Pacific/Pago_Pago"]) { $1 })
            let book = try await clinic.clerk.get(day)
            #expect(book.shows("Takings: 30.00 EUR", "Day closed") && !book.shows("erased"))
            #expect(try await clinic.clerk.get(Self.book).shows("No payments"))
        }
    }

    @Test func aRefundOfTheLastReleaseShowsWithItsPayment() async throws {
        try await Clinic.with { clinic in
            let base =
                #","subject":{"reference":"Patient/41"},"#
                + #""totalGross":{"value":9,"currency":"EUR"},"status":"#
            let paid =
                #","extension":[{"url":"urn:cairn:paid","valueDateTime":"\#(moment())"},"#
                + #"{"url":"urn:cairn:payment-method","valueString":"Cash"}]"#
            for version in [#""issued""#, #""balanced""# + paid, #""cancelled""# + paid] {
                try await clinic.site.put("Invoice", "old", base + version)
            }
            #expect(
                try await clinic.clerk.get("/care/invoices/old").shows(
                    ">9.00 EUR", "-9.00 EUR", "Refund"))
        }
    }
}
