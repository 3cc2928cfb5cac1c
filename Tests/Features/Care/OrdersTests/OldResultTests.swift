import CairnKit
import Testing

@testable import NodeTestSupport
@testable import Orders

/// A critical result that may be imported history raises no alarm, but a doctor is asked about it.
@Suite(.features) struct OldResultTests {
    private func listed(_ page: TestReply) -> Set<String> {
        Set(page.text.matches(of: /href="\/results\/Observation\/(\w+)"/).map { String($0.1) })
    }

    @Test func anImportMakesOneLineAndIsReviewedPageByPage() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            let doctor = ward.doctor
            let old = ward.result("2823-3", "7.5 mmol/L", daysAgo: 400)
            let flag = #","interpretation":[{"coding":[{"code":"AA"}]}]"#
            let placed = Instant.format(Int64(network.nowMs) - Duration.days(401).signedMs)
            try await ward.write((0..<50).map { ("Observation/h\($0)", old) })
            try await network.pass(ms: 1_000)
            try await ward.write([
                ("Observation/normal", ward.result("2823-3", "4.1 mmol/L", daysAgo: 400)),
                ("Observation/flagged", ward.result("600-7", "Growth", daysAgo: 400) + flag),
                ("ServiceRequest/o", Ward.order("active") + #","authoredOn":"\#(placed)""#),
                ("Observation/ordered", old + "," + Ward.basedOn("o")),
                ("Observation/alarm", ward.potassium(7.5)),
            ])
            let inbox = try await doctor.get("/inbox")
            #expect(inbox.shows("await review: 52.", "/old-results") && !inbox.shows("/orders/o"))
            #expect(listed(inbox) == ["alarm"])
            #expect(try await !ward.technician.get("/inbox").shows("/old-results"))

            try await network.restart(ward.site)
            let first = try await doctor.get("/old-results")
            #expect(first.shows("1 to 50 of 52."))
            #expect(listed(first).isSuperset(of: ["flagged", "ordered"]))
            let changed = ward.result("600-7", "More growth", daysAgo: 400) + flag
            try await ward.write([("Observation/flagged", changed)])
            try await doctor.save("/old-results/acknowledge", ["seen": first.value("seen")])
            let rest = try await doctor.get("/old-results")
            #expect(listed(rest).count == 3 && listed(rest).contains("flagged"))
            try await doctor.save("/old-results/acknowledge", ["seen": rest.value("seen")])
            #expect(try await !doctor.get("/inbox").shows("/old-results"))
        }
    }

    private func coded(_ codes: String...) -> String {
        let codings = codes.map { #"{"system":"http://loinc.org","code":"\#($0)"}"# }
        return #""code":{"coding":[\#(codings.joined(separator: ","))]}"#
    }

    private func quantity(_ value: Double, _ unit: String, and more: String = "") -> String {
        #","valueQuantity":{"value":\#(value),"system":"http://unitsofmeasure.org","#
            + #""code":"\#(unit)"\#(more)}"#
    }

    /// By id, results that the index could mistake for harmless ones.
    private var criticalForms: [String: String] {
        let potassium = coded("2823-3")
        let glucose = coded("2345-7")
        let high = quantity(7.5, "mmol/L")
        let flag = #","interpretation":[{"coding":[{"code":"AA"}]}]"#
        var forms = [String: String]()
        forms["adult"] = potassium + quantity(6.3, "mmol/L")
        forms["above"] = potassium + quantity(6.2, "mmol/L", and: #","comparator":">""#)
        forms["below"] = potassium + quantity(2.8, "mmol/L", and: #","comparator":"<""#)
        forms["flagged"] = potassium + quantity(4.1, "mmol/L") + flag
        forms["text"] = potassium + #","valueString":"7.5 mmol/L""#
        forms["unitless"] = potassium + #","valueQuantity":{"value":7.5}"#
        forms["converted"] = coded("718-7") + quantity(15, "g/L")
        forms["twoUnits"] = glucose + quantity(100, "mmol/l", and: #","unit":"mg/dL""#)
        forms["otherCode"] = coded("600-7", "6298-4") + high
        forms["named"] = #""code":{"text":"Potassium"}"# + high
        forms["component"] = coded("24321-2") + #","component":[{\#(potassium)\#(high)}]"#
        return forms
    }

    @Test func normalOldResultsAreNotOpenedOnWriteOrAtARebuild() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            let node = ward.site.node
            let taken = Instant.format(Int64(network.nowMs) - Duration.days(400).signedMs)
            let old = #""status":"final","effectiveDateTime":"\#(taken)","#
            let critical = criticalForms
            let harmless: [String] = [
                coded("2823-3") + quantity(6.2, "mmol/L"),
                coded("2345-7") + quantity(5.5, "mmol/L"),
                coded("718-7") + #","valueQuantity":{"value":14,"unit":"g/dL"}"#,
                coded("2093-3") + quantity(900, "mg/dL"),
            ]
            var records = [(reference: String, elements: String)]()
            for (id, form) in critical { records.append(("Observation/\(id)", old + form)) }
            for number in 0..<200 {
                records.append(("Observation/n\(number)", old + harmless[number % harmless.count]))
            }
            try await ward.write(records)

            for isRebuild in [false, true] {
                let before = try node.workCounts()
                if isRebuild {
                    let changed = CatalogueStore.starterBytes + Array("\n# Reviewed\n".utf8)
                    let path = ward.site.directory.path + "/" + CatalogueStore.fileName
                    try FileSystem.write(changed, to: path, mode: 0o600)
                }
                let waiting = try await node.oldResults.all()
                #expect(Set(waiting.map(\.row.fhirID)) == Set(critical.keys))
                #expect(try (node.workCounts() - before).openedVersions < 100)
            }
            let candidates = try OldResultRule(results: node.criticalResults).candidates()
                .flatMap { try node.access.records.index.all($0.type, $0.clauses) }
            #expect(Set(candidates.map(\.row.fhirID)) == Set(critical.keys))
        }
    }

    private func pressure(_ systolic: Double, and more: String = "") -> String {
        let upper = coded("8480-6") + quantity(systolic, "mm[Hg]") + more
        let lower = coded("8462-4") + quantity(80, "mm[Hg]")
        return coded("85354-9") + #","component":[{\#(upper)},{\#(lower)}]"#
    }

    @Test func aChartsFirstOpeningJudgesOnlyWhatMayBeCritical() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            let flag = #","interpretation":[{"coding":[{"code":"AA"}]}]"#
            var critical = criticalForms
            critical["systolic"] = pressure(240)
            critical["flaggedPart"] = pressure(120, and: flag)
            critical["oneValue"] = coded("85354-9") + #","valueString":"240/80""#
            critical["fahrenheit"] = coded("8310-5") + quantity(37, "Cel", and: #","unit":"F""#)
            let pulse = coded("8867-4") + quantity(72, "/min")
            let harmless: [String] = [
                pressure(120), pulse, coded("2823-3") + quantity(4.1, "mmol/L"),
                coded("8310-5") + quantity(36.8, "Cel", and: #","unit":"°C""#),
            ]
            let taken = Instant.format(Int64(network.nowMs) - Duration.days(400).signedMs)
            let old = #""status":"final","effectiveDateTime":"\#(taken)","#
            let asInfant = #""status":"final","effectiveDateTime":"1970-06-01","# + pulse
            try await ward.write([("Observation/infant", asInfant)])
            try await ward.write(critical.map { ("Observation/\($0.key)", old + $0.value) })
            let normal = (0..<200).map { number -> (reference: String, elements: String) in
                ("Observation/n\(number)", old + harmless[number % harmless.count])
            }
            try await ward.write(normal, of: "42")
            try await network.restart(ward.site)

            let node = ward.site.node
            let index = node.access.records.index
            var judged = Set<String>()
            let rule = node.criticalResults.rule
            for id in ["41", "42"] {
                let patient = try #require(try index.found(type: "Patient", fhirID: id))
                let subject = try #require(patient.data.subject)
                var due = [Identifier]()
                try rule.follow(chartOf: subject) { due += $0 }
                judged.formUnion(try due.compactMap { try index.current(record: $0)?.fhirID })
            }
            #expect(judged == Set(critical.keys).union(["infant"]))

            try await network.restart(ward.site)
            #expect(try await ward.doctor.get("/patients/41").shows("unacknowledged critical"))
            let before = try ward.site.node.workCounts()
            #expect(try await ward.doctor.get("/patients/42").shows("4.1"))
            // The page shows the 50 laboratory results and the latest vital signs.
            #expect(try (ward.site.node.workCounts() - before).openedVersions < 150)
        }
    }

    @Test func onlyOnePageOfResultsOpensCharts() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = try await Ward(network)
            let officer = try await ward.site.enrol(.privacyOfficer)
            let other = try await ward.site.staff(.practitioner, "Dr. Okafor")
            let old = ward.result("2823-3", "7.5 mmol/L", daysAgo: 400)
            try await ward.write([("Observation/first", old)], of: "42")
            try await network.pass(ms: 1_000)
            try await ward.write((0..<50).map { ("Observation/h\($0)", old) })
            try await officer.setPolicy(treatingOnly: true)

            let page = try await other.get("/old-results")
            #expect(page.shows("Awaiting review: 51.", "Not shown to you: 1."))
            #expect(try await other.get("/fhir/Observation/first").status != 200)
            try await other.save("/old-results/acknowledge", ["seen": page.value("seen")])
            #expect(try await listed(other.get("/old-results")) == ["first"])
            #expect(try await other.get("/fhir/Observation/h0").status != 200)

            try await officer.setPolicy(restricting: .all)
            try await officer.label("Observation", "first", as: "sdv")
            #expect(try await listed(other.get("/old-results")).isEmpty)
            let hidden = try await officer.get("/old-results")
            #expect(hidden.shows("Hidden from every doctor") && !hidden.shows("7.5 mmol"))
        }
    }
}
