import CairnKit
@testable import Formulary
import Foundation
@testable import NodeTestSupport
@testable import Terminology
import Testing

/// The check knows the patient, and holds on every path.
@Suite(.features) struct PatientContextTests {
    private static func result(_ code: String, _ value: String, _ unit: String) -> (String, String)
    {
        (
            "Observation",
            #""status":"final","code":{"coding":[{"code":"\#(code)"}]},"#
                + #""valueQuantity":{"value":\#(value),"unit":"\#(unit)"}"#
        )
    }

    private static func problem(_ text: String) -> (String, String) {
        ("Condition", #""code":{"text":"\#(text)"}"#)
    }

    private static func coded(_ system: String, _ code: String, _ text: String) -> (String, String)
    {
        (
            "Condition",
            #""code":{"text":"\#(text)","coding":[{"code":"\#(code)","#
                + #""system":"http://hl7.org/fhir/sid/\#(system)"}]}"#
        )
    }

    private static func gene(_ test: String, _ value: String) -> (String, String) {
        ("Observation", #""status":"final","code":{"text":"\#(test)"},"valueString":"\#(value)""#)
    }

    /// The age, the records, the order, and what a severe alert says; `nil` for none.
    private static let cases: [(Int, [(String, String)], String, String?)] = [
        (50, [result("2823-3", "6.9", "mEq/L")], "spironolactone", "6.9"),
        (
            50, [result("2823-3", "6.9", "mEq/L"), result("2823-3", "4", "mmol/L")],
            "spironolactone", nil
        ),
        (50, [problem("Chronic kidney disease stage 5")], "metformin", "stage 5"),
        (50, [result("14682-9", "265.2", "µmol/L")], "metformin", "eGFR 18"),
        (
            9, [result("2160-0", "2", "mg/dL"), result("8302-2", "130", "cm")], "ibuprofen",
            "eGFR 27"
        ),
        (30, [problem("Pregnant")], "methotrexate", "unborn"),
        (30, [problem("Normal pregnancy")], "valproate", "unborn"),
        (30, [problem("Pregnant, previous caesarean")], "ramipril", "unborn"),
        (30, [result("21198-7", "25000", "IU/L")], "isotretinoin", "unborn"),
        (50, [problem("Diabetes without complications and CKD 5")], "metformin", "CKD"),
        (50, [problem("Wolff-Parkinson-White syndrome")], "haloperidol", nil),
        (
            50, [("Condition", #""code":{"text":"Angioedema"},"abatementDateTime":"2001""#)],
            "ramipril", "recur"
        ),
        (50, [gene("HLA-B5701", "Positive - do not give")], "abacavir", "5701"),
        (30, [problem("Pregnancy test negative")], "ramipril", nil),
        (30, [problem("Pregnant"), problem("Postpartum care")], "ramipril", nil),
        (30, [problem("Postpartum care"), problem("Pregnant")], "ramipril", "unborn"),
        (30, [problem("Pregnant"), problem("Caesarean section")], "ramipril", "unborn"),
        (30, [problem("Pregnant"), problem("Threatened miscarriage")], "ramipril", "unborn"),
        (
            30,
            [
                problem("Pregnant"),
                (
                    "Procedure",
                    #""status":"completed","performedString":"today","code":{"text":"Delivery"}"#
                ),
            ], "ramipril", nil
        ),
        (50, [coded("icpc-2", "N17", "Vertigo")], "ibuprofen", nil),
        (50, [coded("icd-10", "N17.9", "Nierenversagen")], "ibuprofen", "kidney injury"),
        (30, [problem("Family history of asthma")], "propranolol", nil),
        (
            50,
            [
                (
                    "MedicationStatement",
                    #""status":"stopped","statusReason":[{"text":"Angioedema"}],"#
                        + #""medicationCodeableConcept":{"text":"Ramipril"}"#
                )
            ], "lisinopril", "Angioedema"
        ),
        (50, [("AllergyIntolerance", #""code":{"text":"Aspirin"}"#)], "mefenamic acid", "NSAID"),
        (
            50,
            [
                (
                    "AllergyIntolerance",
                    #""code":{"coding":[{"code":"372912004","#
                        + #""system":"http://snomed.info/sct"}]}"#
                )
            ], "simvastatin", "statins"
        ),
        (50, [gene("HLA-B*57:01", "Positive")], "abacavir", "57:01"),
        (50, [gene("HLA-B*57:01", "Not detected")], "abacavir", nil),
        (50, [gene("CYP2C19 genotype", "*2/*2")], "clopidogrel", "*2"),
        (50, [gene("CYP2C19 genotype", "*1/*17")], "clopidogrel", nil),
        (2, [result("29463-7", "12", "kg")], "diazepam 10 mg po qds", "above the limit"),
        (
            2, [result("29463-7", "28", "kg"), result("8302-2", "90", "cm")],
            "amoxicillin 250 mg po tds", "does not fit"
        ),
        (
            2, [result("29463-7", "13", "kg"), result("8302-2", "90", "cm")],
            "amoxicillin 250 mg po tds", nil
        ),
    ]

    @Test func eachHazardInterrupts() async throws {
        try await PrescriptionStage.with([]) { stage in
            let site = stage.net[0]
            func severe(_ medicine: String, _ patient: String) async throws -> String {
                let reply = try await stage.doctor.ask(
                    "check", ["patient": patient, "medicine": medicine])
                try #require(reply.status == 200, "\(reply.text)")
                return try reply.json.items("alerts").filter { $0.at("severity") == "severe" }
                    .compactMap { $0.at("text") }.joined()
            }
            try importSNOMED(at: site)
            for (id, (years, records, medicine, words)) in Self.cases.enumerated() {
                let born = FHIRTime.date(
                    Int64(stage.net.nowMs) - Int64(years * 366 + 30) * 86_400_000)
                try await site.put(
                    "Patient", "p\(id)", #","gender":"female","birthDate":"\#(born)""#)
                for (place, (type, members)) in records.enumerated() {
                    let key = type == "AllergyIntolerance" ? "patient" : "subject"
                    try await site.put(
                        type, "r\(id)-\(place)",
                        #","\#(key)":{"reference":"Patient/p\#(id)"},"# + members)
                    try await stage.net.pass(ms: 5)
                }
                let alerts = try await severe(medicine, "p\(id)")
                #expect(
                    words.map { alerts.contains($0) } ?? alerts.isEmpty,
                    "\(id) \(medicine): \(alerts)")
            }
            #expect(try await stage.doctor.prescribingPanel("p0").contains("potassium 6.9"))
            if ProcessInfo.processInfo.environment["CI"] != nil {
                let lines = [
                    "##fileformat=VCFv4.2", "##reference=GRCh38",
                    "#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT S",
                    "chr10 94781859 . G A . PASS . GT 1/1", "",
                ]
                _ = try await stage.doctor.send(
                    "POST", "/api/v1/patients/41/genomes",
                    body: Array(lines.joined(separator: "\n").replacing(" ", with: "\t").utf8),
                    type: "application/octet-stream")
                #expect(try await severe("clopidogrel", "41").contains("CYP2C19"))
            }
            try Data("caution,salbutamol,40+ years,Severe,our rule".utf8).write(
                to: URL(filePath: site.directory.path + "/formulary.csv"))
            #expect(try await severe("Ventolin", "41").contains("our rule"))
        }
    }

    private func importSNOMED(at site: TestMember) throws {
        let files = [
            "sct2_Concept_Snapshot": "moduleId\n372912004||1|1",
            "sct2_Description_Snapshot":
                "conceptId|typeId|term\n1||1|372912004|900000000000003001|Long (substance)\n"
                + "2||1|372912004|9|Statin\n3||1|372912004|9|Preferred",
            "der2_cRefset_LanguageSnapshot": "refsetId|referencedComponentId|acceptabilityId\n"
                + "a||1|900000000000509007|3|900000000000548007",
        ]
        let folder = try TestFolder()
        for (name, text) in files {
            try Data("id|effectiveTime|active|\(text)\n".replacing("|", with: "\t").utf8).write(
                to: URL(filePath: "\(folder.path)/\(name).txt"))
        }
        let release = try withExtendedLifetime(folder) { try TermRelease.all(at: folder.path) }
        _ = try site.node.terms.replace(.snomed, version: nil, lines: release[0].lines)
        #expect(
            try site.node.terms.term(system: "http://snomed.info/sct", code: "372912004")?.display
                == "Preferred")
    }

    private func order(_ id: String, _ dose: String, _ quantity: Int?) -> String {
        """
        {"resourceType":"MedicationRequest","id":"\(id)","status":"active","intent":"order",
        "subject":{"reference":"Patient/41"},"dosageInstruction":[{"text":"\(dose)"}],
        "medicationCodeableConcept":{"text":"Methotrexate 2.5 mg tablet"}
        \(quantity.map { #","dispenseRequest":{"quantity":{"value":\#($0)}}"# } ?? "")}
        """
    }

    @Test func aChangedDoseIsRefusedOrWaitsEverywhere() async throws {
        try await PrescriptionStage.with([]) { stage in
            let doctor = stage.doctor
            func write(_ id: String, _ dose: String, _ quantity: Int?) async throws {
                try #require(
                    await doctor.put(
                        "/fhir/MedicationRequest/\(id)", json: order(id, dose, quantity)
                    ).status < 300)
            }
            func waits() async throws -> Set<Bool> {
                #expect(try await !doctor.get("/fhir/MedicationRequest").shows("on-hold"))
                return try await [
                    stage.patient.get("/patients/41/medicines").shows("awaiting review"),
                    doctor.get("/patients/41").shows("awaiting review"),
                    doctor.get("/fhir/Patient/41/$summary").shows("awaits a prescriber"),
                ]
            }
            func override(_ id: String) async throws {
                try await doctor.save(
                    "/prescriptions/\(id)/override",
                    [
                        "alerts": doctor.get("/prescriptions/\(id)").value("alerts"),
                        "override": "Oncology",
                    ])
            }
            try await write("m", "10 mg weekly", 900)
            #expect(
                try await doctor.ask("token", ["prescription": "m"]).shows("enough for 1575 days"))
            try await write("m", "10 mg weekly", 16)
            let token = try #require(
                await doctor.ask("token", ["prescription": "m"]).json.at("token"))
            #expect(try await stage.pharmacists[0].dispense(token, "4").status < 300)
            #expect(try await waits() == [false])
            let form = try await doctor.get("/corrections/MedicationRequest/m/amend")
            #expect(form.shows("choose Change") && !form.shows("dosageInstruction-0"))
            let version = try #require(
                await doctor.get("/fhir/MedicationRequest/m").json.at("meta.versionId"))
            let coded = #","doseAndRate":[{"doseQuantity":{"value":10,"unit":"mg"}}]"#
            for (person, codes, words) in [
                (doctor, "", "choose Change"), (doctor, coded, "once a week"),
                (try await stage.net[0].enrol(.nurse), coded, "practitioner may"),
            ] {
                let reply = try await person.post(
                    "/api/v1/corrections",
                    json: """
                        {"action":"amend","record":"MedicationRequest/m","version":\(version),
                        "reason":"Typo","patch":[{"op":"replace","path":"/dosageInstruction/0",
                        "value":{"text":"10 mg daily"\(codes)}}]}
                        """)
                #expect(reply.shows(words), "\(reply.text)")
            }
            try await write("m", "10 mg daily", 16)
            #expect(try await waits() == [true])
            #expect(try await stage.pharmacists[0].dispense(token, "1").status == 409)
            try await doctor.wait("/inbox", for: "on hold for a safety alert")
            try await override("m")
            #expect(try await waits() == [false])
            #expect(try await stage.pharmacists[0].dispense(token, "1").status < 300)
            try await write("n", "5 mg daily", nil)
            #expect(try await waits() == [true])
            try await override("n")
            #expect(try await waits() == [false])
        }
    }

    @Test func aLiquidIsCalculatedAndAnUnknownMedicineConfirmed() async throws {
        try await PrescriptionStage.with([]) { stage in
            let doctor = stage.doctor
            let form = [
                "medication": "Zorblax 250 mg/5 mL syrup", "dose": "400", "doseUnit": "mg",
                "route": "26643006", "frequency": "TID", "days": "7",
            ]
            let review = try await doctor.post("/prescribe/41", form: form)
            #expect(review.shows(">8 mL", "168 mL", "I have checked"), "\(review.text)")
            var signed = try form.merging(["seed": review.value("seed"), "at": review.value("at")])
            { $1 }
            #expect(try await doctor.post("/prescribe/41", form: signed).location == nil)
            signed["checked"] = "yes"
            try await doctor.save("/prescribe/41", signed)
        }
    }

    @Test func everyViewAgreesOnCurrentMedicinesAndAllergies() async throws {
        try await PrescriptionStage.with([]) { stage in
            var all = [(type: String, members: String)]()
            for status in [
                "active", "on-hold", "stopped", "completed", "draft", "entered-in-error", "unknown",
            ] {
                for end in ["2002", "2090"] {
                    all.append(
                        (
                            "MedicationRequest",
                            #","status":"\#(status)","intent":"order","subject":WHO,"#
                                + #""medicationCodeableConcept":WHAT,"dosageInstruction":"#
                                + #"[{"timing":{"repeat":{"boundsPeriod":{"end":"\#(end)"}}}}]"#
                        ))
                }
            }
            func concept(_ system: String, _ code: String) -> String {
                #""\#(system)Status":{"coding":[{"code":"\#(code)","system":"#
                    + #""http://terminology.hl7.org/CodeSystem/allergyintolerance-\#(system)"}]}"#
            }
            for status in ["active", "inactive", "resolved"] {
                for doubt in ["unconfirmed", "refuted"] {
                    all.append(
                        (
                            "AllergyIntolerance",
                            #","patient":WHO,"code":WHAT,"# + concept("clinical", status) + ","
                                + concept("verification", doubt)
                        ))
                }
            }
            for (number, one) in all.enumerated() {
                try await stage.net[0].put(
                    one.type, "r\(number)",
                    one.members.replacing("WHO", with: #"{"reference":"Patient/41"}"#).replacing(
                        "WHAT", with: #"{"text":"zq\#(number)"}"#))
            }
            let chart = try await stage.doctor.page("/patients/41")
            let views = try await [
                chart, stage.doctor.page("/fhir/Patient/41/$summary"),
                stage.doctor.prescribingPanel("41"), stage.patient.page("/patients/41/summary"),
            ]
            for (place, text) in views.enumerated() {
                #expect(
                    Set(text.matches(of: /zq(\d+)/).map(\.1)) == ["1", "3", "13", "14"], "\(place)")
            }
        }
    }

    /// Every combination of the elements that decide whether a problem is current.
    @Test func everyViewAgreesOnWhatIsCurrent() async throws {
        func concept(_ name: String, _ system: String, _ codes: [String]) -> [String] {
            [""]
                + codes.map {
                    #","\#(name)":{"coding":[{"code":"\#($0)","system":"#
                        + #""http://terminology.hl7.org/CodeSystem/condition-\#(system)"}]}"#
                }
        }
        let ends = [
            "", #","abatementDateTime":"2002""#, #","abatementString":"as a child""#,
            #","abatementPeriod":{"end":"2003"}"#,
        ]
        try await PrescriptionStage.with([]) { stage in
            var current = Set<String>()
            var number = 100
            for status in concept(
                "clinicalStatus", "clinical", ["active", "relapse", "remission", "resolved"])
            {
                for more in concept("verificationStatus", "ver-status", ["provisional", "refuted"])
                    .flatMap({ doubt in ends.map { doubt + $0 } })
                {
                    number += 1
                    let members =
                        #","subject":{"reference":"Patient/41"},"onsetDateTime":"2001","#
                        + #""code":{"text":"Asthma zq\#(number)"}"# + status + more
                    try await stage.net[0].put("Condition", "c\(number)", members)
                    let json = try JSONDocument(parsing: Array("{\(members.dropFirst())}".utf8))
                        .root
                    if ClinicalState(json, nowMs: Int64(stage.net.nowMs)).isCurrent {
                        current.insert("zq\(number)")
                    }
                }
            }
            #expect(current.count == 12)
            let doctor = stage.doctor
            let chart = try await doctor.page("/patients/41").components(separatedBy: "<section")
                .first { $0.contains("h-problems") }
            let views = try await [
                chart ?? "",
                doctor.get("/fhir/Patient/41/$summary").json.at("entry.resource.section.text.div")
                    ?? "",
                doctor.page("/fhir/Patient/41/$everything?start=2020-01-01&_count=200"),
                doctor.prescribingPanel("41"),
                stage.patient.page("/patients/41/summary").components(separatedBy: "summary-1")[0],
            ]
            for (place, text) in views.enumerated() {
                #expect(Set(text.matches(of: /zq\d+/).map { String($0.0) }) == current, "\(place)")
            }
        }
    }

    @Test func noViewShowsAVoidResult() async throws {
        try await PrescriptionStage.with([]) { stage in
            for (place, status) in ["final", "entered-in-error", "cancelled"].enumerated() {
                try await stage.net[0].put(
                    "Observation", status,
                    #","subject":{"reference":"Patient/41"},"status":"\#(status)","#
                        + #""category":[{"coding":[{"code":"laboratory"}]}],"#
                        + #""code":{"coding":[{"system":"http://loinc.org","code":"2823-3"}]},"#
                        + #""effectiveDateTime":"\#(Instant.format(Int64(stage.net.nowMs)))","#
                        + #""valueQuantity":{"value":6.9\#(place)7,"unit":"mmol/L"}"#)
            }
            for (reader, path) in [
                (stage.doctor, "/patients/41"), (stage.doctor, "/patients/41?write=medicine"),
                (stage.doctor, "/fhir/Patient/41/$summary"),
                (stage.doctor, "/fhir/Observation/$lastn?patient=41"),
                (stage.patient, "/patients/41/summary"),
            ] {
                let values = try await reader.page(path).matches(of: /\b6\.9\d7/).map {
                    String($0.0)
                }
                #expect(Set(values) == ["6.907"], "\(path)")
            }
        }
    }
}
