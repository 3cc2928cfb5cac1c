import CairnKit
import ClientKit
import Contracts
import Testing

@testable import NodeTestSupport

@Suite(.features) struct DischargeTests {
    /// One patient's stay, which began an hour ago. Her id is also that of the stay.
    private struct Stay {
        let clinic: Clinic
        let id: String

        var path: String { "/care/stays/\(id)" }
        var encounter: String { #","encounter":{"reference":"Encounter/\#(id)"}"# }

        init(_ id: String, _ clinic: Clinic) async throws {
            self.clinic = clinic
            self.id = id
            try await clinic.site.put("Patient", id, #","birthDate":"1950-02-03""#)
            try await put(
                "Encounter", id,
                #","status":"in-progress","class":{"code":"IMP"},"#
                    + #""period":{"start":"\#(moment(inMinutes: -60))"}"#)
        }

        func put(_ type: String, _ name: String, _ elements: String) async throws {
            try await clinic.site.put(
                type, name, #","subject":{"reference":"Patient/\#(id)"}"# + elements)
        }

        func takes(_ name: String, _ more: String = "") async throws {
            try await put(
                "MedicationStatement", name,
                #","status":"active","medicationCodeableConcept":{"text":"\#(name)"}"# + more)
        }

        func order(_ id: String, _ name: String, _ status: String, _ more: String) async throws {
            try await put(
                "MedicationRequest", id,
                #","status":"\#(status)","intent":"order","#
                    + #""medicationCodeableConcept":{"text":"\#(name)"}"# + more)
        }

        /// The stored text of her letter.
        func letter() async throws -> String {
            let found = try await clinic.doctor.find("DocumentReference?patient=\(id)&type=18842-5")
            let data = try #require(found.first?.at("content.attachment.data"))
            return String(decoding: try #require(Base64.decode(data)), as: UTF8.self)
        }
    }

    @Test func aDischargeTellsAndDoesWhatWasDecided() async throws {
        try await Clinic.with { clinic in
            try await letterAndSummaryAgree(Stay("told", clinic))
            try await whatContinuesIsCheckedTogether(Stay("checked", clinic))
            try await aTreatmentHasOneLine(Stay("twice", clinic))
            try await aNurseDecidesNothing(Stay("nursed", clinic))
            try await aDeathIsRecorded(Stay("died", clinic))
            try await coursesAreDatedOrCompleted(Stay("course", clinic))
            try await aStopThatIsOverruledIsFlagged(Stay("overruled", clinic))
            try await aRestrictedMedicineIsSaidToBeWithheld(Stay("restricted", clinic))
        }
    }

    private func treat(_ stay: Stay) async throws {
        try await stay.takes("Ramipril")
        try await stay.takes("Levothyroxine")
        let earlier = #","authoredOn":"2020-01-01""#
        try await stay.order("old", "Amlodipine 5 mg", "active", earlier)
        try await stay.order(
            "old", "Amlodipine 5 mg", "stopped",
            earlier + #","statusReason":{"text":"Changed: Still high"}"#)
        try await stay.order(
            "new", "Amlodipine 10 mg", "active",
            stay.encounter + #","priorPrescription":{"reference":"MedicationRequest/old"}"#)
        try await stay.order(
            "held", "Apixaban", "on-hold", earlier + #","statusReason":{"text":"Surgery"}"#)
        try await stay.order("begun", "Amoxicillin", "active", stay.encounter)
        try await stay.order("history", "Cetirizine", "stopped", earlier)
        for (value, minutes) in [("6.9", Int64(-50)), ("4.0", -10)] {
            try await stay.put(
                "Observation", "k\(value)",
                #","status":"final","effectiveDateTime":"\#(moment(inMinutes: minutes))","#
                    + #""code":{"text":"Potassium","#
                    + #""coding":[{"system":"http://loinc.org","code":"2823-3"}]},"#
                    + #""valueQuantity":{"value":\#(value),"unit":"mmol/L"}"#)
        }
        try await stay.put(
            "DiagnosticReport", "culture",
            stay.encounter + #","status":"preliminary","code":{"text":"Blood culture"}"#)
        try await stay.put(
            "ServiceRequest", "urine",
            stay.encounter + #","status":"active","intent":"order","code":{"text":"Urine culture"}"#
        )
    }

    private func letterAndSummaryAgree(_ stay: Stay) async throws {
        let doctor = stay.clinic.doctor
        try await treat(stay)
        #expect(try await doctor.get(stay.path).shows("Urine culture", "preliminary", "Surgery"))
        var form = ["outcome": "home", "time": moment(), "override": "Known and monitored"]
        #expect(try await doctor.post(stay.path, form: form).shows("Choose an option"))
        for name in ["Statement-Levothyroxine", "Request-new", "Request-held", "Request-begun"] {
            form["Medication\(name).decision"] = "continue"
        }
        form["MedicationStatement-Ramipril.decision"] = "stop"
        form["MedicationStatement-Ramipril.reason"] = "Kidney injury"
        let page = try await doctor.confirm(stay.path, form, "Unresolved: Urine culture")
        #expect(try await doctor.get("/fhir/MedicationStatement/Ramipril").shows("stopped"))

        let letter = try await stay.letter()
        let summary = try await doctor.get("/care/visits/\(stay.id)/summary").text
        let expected = [
            "Medicines started": ["Amoxicillin"],
            "Medicines changed": ["Amlodipine 10 mg", "Before: Amlodipine 5 mg", "Still high"],
            "Medicines on hold": ["Apixaban", "Surgery"], "Medicines continued": ["Levothyroxine"],
            "Medicines stopped": ["Ramipril", "Reason: Kidney injury"],
            "Pending or preliminary": ["Urine culture", "Blood culture"],
            "Results": ["6.9 mmol/L · Critical high", "4.0 mmol/L", " UTC"],
        ]
        for (heading, texts) in expected {
            let parts = [
                letter.split(separator: "\n\n").first { $0.hasPrefix(heading + "\n") },
                summary.split(separator: "<h3>").first { $0.hasPrefix(heading + "<") },
            ]
            for part in parts {
                #expect(texts.allSatisfy { part?.contains($0) == true }, "\(heading): \(letter)")
            }
        }
        #expect(!letter.contains("Cetirizine") && !summary.contains("Cetirizine"))
        try await stay.takes("Loratadine")
        let later = try await doctor.get(page)
        #expect(later.shows("Kidney injury") && !later.shows("Loratadine"))
    }

    private func whatContinuesIsCheckedTogether(_ stay: Stay) async throws {
        let doctor = stay.clinic.doctor
        let path = "/care/patients/\(stay.id)/reconcile"
        var form = [String: String]()
        for name in ["Simvastatin", "Clarithromycin"] {
            try await stay.takes(name)
            form["MedicationStatement-\(name).decision"] = "continue"
        }
        #expect(try await stay.clinic.nurse.post(path, form: form).shows("Not saved"))
        #expect(try await doctor.post(path, form: form).shows("Give a reason"))
        form["override"] = "Last dose tomorrow"
        try await doctor.confirm(path, form, "Severe")
        #expect(try await doctor.get("/fhir/DetectedIssue?patient=\(stay.id)").shows("Last dose"))
        let reviews = "Procedure?code=430193006&encounter=Encounter/\(stay.id)"
        #expect(try await doctor.find(reviews).count == 1)

        try await stay.takes("Tablets", Self.labelled)
        form = [
            "outcome": "home", "time": moment(), "sensitive": "yes",
            "MedicationStatement-Tablets.decision": "continue",
            "MedicationStatement-Clarithromycin.decision": "continue",
            "MedicationStatement-Simvastatin.decision": "stop",
            "MedicationStatement-Simvastatin.reason": "Interaction",
        ]
        try await doctor.confirm(stay.path, form, "Not checked")
        #expect(try await stay.letter().contains("Tablets"))
        #expect(try await doctor.get("/fhir/DocumentReference?patient=\(stay.id)").shows(#""PSY""#))
    }

    private func aTreatmentHasOneLine(_ stay: Stay) async throws {
        let doctor = stay.clinic.doctor
        let wardOrders = [
            ("Apixaban", "5 mg", "active"), ("Amlodipine", "2.5 mg", "active"),
            ("Atenolol", "5 mg", "on-hold"),
        ]
        var form = [String: String]()
        for (name, _, _) in wardOrders {
            try await stay.takes(name, #","dosage":[{"text":"5 mg by mouth once a day"}]"#)
            form["MedicationStatement-\(name).decision"] = "continue"
        }
        try await doctor.confirm("/care/patients/\(stay.id)/reconcile", form, "Not checked")
        for (name, dose, status) in wardOrders {
            let dosage = #","dosageInstruction":[{"text":"\#(dose) once daily"}]"#
            try await stay.order("ward\(name)", name, status, stay.encounter + dosage)
            form["MedicationRequest-ward\(name).decision"] = "continue"
        }
        form["outcome"] = "home"
        form["time"] = moment()
        let asked = try await doctor.post(stay.path, form: form)
        #expect(asked.shows("Two entries for one medicine differ") && !asked.shows("Give a reason"))

        try await stay.order("second", "Apixaban 5 mg tablet", "active", stay.encounter)
        form["MedicationRequest-second.decision"] = "continue"
        #expect(try await doctor.post(stay.path, form: form).shows("Give a reason", "Duplicate"))
        try await stay.order("second", "Apixaban 5 mg tablet", "entered-in-error", stay.encounter)
        form["MedicationRequest-second.decision"] = nil

        form["MedicationStatement-Amlodipine.decision"] = "stop"
        form["MedicationStatement-Amlodipine.reason"] = "Dose lowered"
        let page = try await doctor.confirm(stay.path, form, "is stopped: Dose lowered")
        let letter = try await stay.letter()
        let lines = letter.split(separator: "\n")
        let outcomes = ["Apixaban": "continued", "Amlodipine": "changed", "Atenolol": "on hold"]
        for (name, outcome) in outcomes {
            let flag = name == "Atenolol" ? Self.conflict : ""
            #expect(letter.contains("Medicines \(outcome)\n- \(flag)\(name)"), "\(letter)")
            #expect(lines.filter { $0.contains(name) }.count == 1, "\(letter)")
        }
        #expect(try await doctor.get(page).text.contains("<h3>Medicines changed</h3>"))
    }

    private static let conflict = "Conflicting entries, ask the prescriber: "

    private func aStopThatIsOverruledIsFlagged(_ stay: Stay) async throws {
        var form = ["outcome": "home", "time": moment(), "override": "Known and monitored"]
        for (name, dose) in [("Metoprolol", "5 mg"), ("Lisinopril", "2.5 mg")] {
            try await stay.takes(name, #","dosage":[{"text":"5 mg once daily"}]"#)
            let dosage = #","dosageInstruction":[{"text":"\#(dose) once daily"}]"#
            try await stay.order("ward\(name)", name, "active", stay.encounter + dosage)
            form["MedicationStatement-\(name).decision"] = "continue"
            form["MedicationRequest-ward\(name).decision"] = "continue"
        }
        form["MedicationRequest-wardMetoprolol.decision"] = "stop"
        form["MedicationRequest-wardMetoprolol.reason"] = "Heart block"
        try await stay.clinic.doctor.confirm(stay.path, form, "is stopped: Heart block")
        let letter = try await stay.letter()
        for name in ["Metoprolol", "Lisinopril"] {
            #expect(letter.contains("\n- \(Self.conflict)\(name)"), "\(letter)")
        }
    }

    private func coursesAreDatedOrCompleted(_ stay: Stay) async throws {
        func step(_ number: Int, _ dose: Int, _ length: String) -> String {
            #"{"sequence":\#(number),"doseAndRate":[{"doseQuantity":{"value":\#(dose),"#
                + #""unit":"mg"}}],"timing":{"repeat":{"frequency":1,"period":1,"#
                + #""periodUnit":"d",\#(length)}}}"#
        }
        let days = #""boundsDuration":{"value":3,"unit":"d"}"#
        let courses = [
            "Gentamicin": step(1, 240, #""count":1"#), "Doxycycline": step(1, 100, days),
            "Prednisolone": step(1, 40, days) + "," + step(2, 30, days),
        ]
        let start = #","authoredOn":"\#(moment(inMinutes: -30))""#
        for (name, steps) in courses {
            let dosage = #","dosageInstruction":[\#(steps)]"#
            try await stay.order(name, name, "active", stay.encounter + start + dosage)
            try await stay.put(
                "MedicationAdministration", name,
                #","status":"completed","medicationCodeableConcept":{"text":"\#(name)"},"#
                    + #""request":{"reference":"MedicationRequest/\#(name)"},"#
                    + #""effectiveDateTime":"\#(moment(inMinutes: -20))""#)
        }
        let form = [
            "outcome": "home", "time": moment(), "override": "Known and monitored",
            "MedicationRequest-Doxycycline.decision": "continue",
            "MedicationRequest-Prednisolone.decision": "continue",
        ]
        try await stay.clinic.doctor.confirm(stay.path, form, "Not checked")
        let letter = try await stay.letter()
        #expect(letter.contains("Medicines completed\n- Gentamicin"), "\(letter)")
        for (name, ends) in [("Gentamicin", 0), ("Doxycycline", 1), ("Prednisolone", 2)] {
            let line = try #require(letter.split(separator: "\n").first { $0.contains(name) })
            #expect(line.ranges(of: " until ").count == ends, "\(letter)")
            #expect(line.contains("Last dose given: ") && !line.contains("Now:"), "\(letter)")
        }
    }

    /// It changes the member's policy, so it comes last.
    private func aRestrictedMedicineIsSaidToBeWithheld(_ stay: Stay) async throws {
        let doctor = stay.clinic.doctor
        let label = Self.labelled.replacing("PSY", with: "HIV")
        // A home medicine, since those who treat an inpatient may read her prescriptions.
        try await stay.takes("Dolutegravir", label)
        var policy = WireAccessPolicy()
        policy.restricted = Sensitivity.hiv.bit
        let officer = try await stay.clinic.site.enrol(.privacyOfficer)
        _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)
        let form = ["outcome": "home", "time": moment()]
        try await doctor.confirm(stay.path, form, "Not in the letter: medicines that you may not")
        let summary = try await doctor.get("/care/visits/\(stay.id)/summary").text
        for text in [try await stay.letter(), summary] {
            #expect(text.contains("Some are withheld") && !text.contains("Dolutegravir"), "\(text)")
        }
    }

    private static let labelled =
        #","meta":{"security":[{"code":"PSY","#
        + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#

    private func aNurseDecidesNothing(_ stay: Stay) async throws {
        let nurse = stay.clinic.nurse
        try await stay.takes("Metformin")
        try await stay.takes("Drops", Self.labelled)
        var form = ["outcome": "exp", "time": moment()]
        for person in [nurse, stay.clinic.doctor, stay.clinic.clerk] {
            #expect(try await person.post("/care/visits/\(stay.id)", form: form).status == 422)
        }
        #expect(try await nurse.post(stay.path, form: form).shows("must record the death"))
        form["outcome"] = "home"
        form["MedicationStatement-Metformin.decision"] = "stop"
        form["MedicationStatement-Metformin.reason"] = "Not mine to say"
        try await nurse.confirm(stay.path, form, "Not in the letter: Drops")
        let letter = try await stay.letter()
        #expect(letter.contains("Medicines continued\n- Metformin\nSome are withheld"), "\(letter)")
        #expect(letter.contains("No doctor reconciled") && !letter.contains("Drops"))
        #expect(try await nurse.get("/fhir/MedicationStatement/Metformin").shows("active"))
    }

    private func aDeathIsRecorded(_ stay: Stay) async throws {
        let doctor = stay.clinic.doctor
        // Only their numbers tell these apart.
        for name in ["Bisoprolol", "MK-3475", "MK-7684"] { try await stay.takes(name) }
        let summary = try await doctor.get("/care/visits/\(stay.id)/summary")
        #expect(summary.shows("MK-3475", "MK-7684"))
        let time = moment(inMinutes: -5)
        try await doctor.confirm(stay.path, ["outcome": "exp", "time": time], "died on")
        #expect(
            try await doctor.get("/fhir/Patient/\(stay.id)").json.at("deceasedDateTime") == time)
        #expect(try await !stay.letter().contains("Medicines continued"))
    }
}
