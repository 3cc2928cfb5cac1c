import FHIR
import FeatureKit
import Foundation
import LedgerCore
import Testing

@testable import NodeTestSupport
@testable import Terminology

@Suite(.features) struct DiagnosisCodingTests {
    private static let form = "/care/patients/p/problem"
    private static let cm = TermSystem.icd10CM.rawValue

    @Test(
        .enabled(
            if: Downloads.icd != nil || ProcessInfo.processInfo.environment["CI"] != nil,
            "Scripts/icd-10-cm.sh cannot install the tabular list"))
    func aCodeIsCheckedOrSaidNotToBe() async throws {
        let release = try realRelease()
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = network[0].administrator
            _ = try await network[0].put("Patient", "p")
            try await withNothingImported(doctor)
            #expect(try await doctor.upload(release) == 200)
            try await withICD10CM(doctor)
            let codes = try network[0].node.terms.codes(for: "e11*", .diagnosis, atMost: 256)
            #expect(Set(codes).isSuperset(of: ["E11", "E11.7", "E11.3211"]))
        }
    }

    /// Compares its codes with the package's own list, which also has chapters and sections.
    private func realRelease() throws -> TermRelease {
        let path = try #require(Downloads.icd)
        let release = try TermRelease.all(at: path)[0]
        let list = URL(filePath: path).appending(path: "../code-list-April-2026.txt").standardized
        let listed = try String(contentsOf: list, encoding: .utf8).split(
            whereSeparator: \.isNewline)
        let read = Set(release.codes)
        let expected = Set(listed.map { ICD10CM.dotted(String($0)) }.filter(ICD10CM.isCode))
        #expect(Array(read.symmetricDifference(expected).prefix(20)) == [])
        let starters = Set(StarterTerm.all(.diagnosis).compactMap(\.term.code))
        #expect(starters.subtracting(read) == [])
        return try release.subset(
            "C5", "D8", "E1", "E2", "H8", "I9", "J4", "K9", "R0", "S5", "W1", "Z8")
    }

    private func withNothingImported(_ doctor: TestPerson) async throws {
        try await doctor.expectFirst([
            ("astma", .diagnosis, "J45"), ("t2dm", .diagnosis, "E11"), ("asma", .diagnosis, "J45"),
            ("skizofrenia", .diagnosis, "F20"),
        ])
        for (text, first) in [
            ("metfromin 500", "metformin 500"), ("ramipirl 2.5mg", "ramipril 2.5mg"),
        ] {
            let reply = try await doctor.post(
                "/api/v1/terms/search", json: #"{"text":"\#(text)","kind":"medicine"}"#)
            #expect(try reply.json.at("terms.display")?.lowercased() == first)
        }
        try await enter(
            doctor,
            [
                ("Asthma", "C50.9", "Breast cancer"), ("Severe asthma", "Q90", "usually coded J45"),
                ("Type 1 diabetes", "E11.9", "was not checked"), ("Vertigo", "44054006", "Type 2"),
                ("Diabetes", "E23.2", "usually coded"),
                ("Radius fracture", "S52.501A", nil), ("Asthma", "J45.9", nil),
            ])
        #expect(
            try await doctor.page(Self.form).contains("ICD-10 and SNOMED CT codes are not checked"))
    }

    private func withICD10CM(_ doctor: TestPerson) async throws {
        try await doctor.expectFirst([
            ("s52501a", .diagnosis, "S52.501A"), ("W19.XXXA", .diagnosis, "W19.XXXA"),
            ("sarcodosis", .diagnosis, "D86.9"), ("Meniere’s disease", .diagnosis, "H81.0"),
            ("coeliac disease", .diagnosis, "K90.0"), ("chest pain", .diagnosis, "R07.9"),
            ("haed ct", .test, "24725-4"), ("type II diabetes", .diagnosis, "E11"),
            ("hypotension orthostatc", .diagnosis, "I95.1"), ("asma", .diagnosis, "J45"),
            ("emfisema", .diagnosis, "J43.9"),
        ])
        try await enter(
            doctor,
            [
                ("Asthma", "C50.9", "Malignant neoplasm of breast"),
                ("Asthma", "J45.7", "not a code of"),
                ("Asthma", "Z82.5", "Family history"), ("Stroke", "Z82.3", "Family history"),
                ("r07.9", "", nil), ("Diabetes", "E23.2", "insipidus"),
                ("Diabetes insipidus", "E23.2", nil), ("Diabetes", "E11.9", nil),
                ("Fracture of left radius", "S52.501A", "right radius"),
                ("Type 1 diabetes", "E11.9", "Type 2"), ("Lung cancer", "C50.9", "breast"),
                ("Fracture", "S52.501Z", "not a code of"),
                ("Right wrist fracture", "s52501a", "Radius fracture is already on"),
                ("Diabetes", "E11.9", "Diabetes is already on"),
                ("Celiac disease", "", nil), ("Feels odd", "", nil),
            ])
        var values = [
            "problem": "Asthma", "problem.code": Self.cm + "|C50.9", "certainty": "confirmed",
        ]
        #expect(try await doctor.post(Self.form, form: values).text.contains("does not match"))
        values["problem.code"] = Self.cm + "|J45"
        try await doctor.save(Self.form, values)
        let saved = try await doctor.find("Condition?patient=p").map {
            $0.at("code.coding.code") ?? ""
        }
        #expect(
            saved.sorted() == [
                "", "E11.9", "E23.2", "J45", "J45.9", "K90.0", "R07.9", "S52.501A",
            ])
    }

    /// Each entry is saved, or comes back with these words.
    private func enter(_ doctor: TestPerson, _ cases: [(String, String, String?)]) async throws {
        for (text, code, words) in cases {
            let reply = try await doctor.post(
                Self.form, form: ["problem": text, "code": code, "certainty": "confirmed"])
            let fits = words.map { reply.status == 422 && reply.text.contains($0) }
            #expect(fits ?? (reply.status == 204), "\(text) as \(code)")
        }
    }
}

extension TermRelease {
    /// The codes with these first two characters. Indexing all of them takes seconds.
    fileprivate func subset(_ starts: String...) throws -> TermRelease {
        var subset = TermRelease(system, version: version)
        let file = ReleaseFile(path: "") { _ = try lines.withUnsafeBytes($0) }
        let wanted = Set(starts)
        try file.lines { line in
            guard wanted.contains(String(decoding: line.prefix(2), as: UTF8.self)),
                let entry = TermEntry(line: ArraySlice(line))
            else { return }
            subset.add(entry)
        }
        return subset
    }

    /// Found with `memchr`: a loop over all bytes takes seconds without optimisation.
    fileprivate var codes: [String] {
        var codes: [String] = []
        let file = ReleaseFile(path: "") { _ = try lines.withUnsafeBytes($0) }
        try? file.rows(separator: "\t", columns: 1) { codes.append(try $0[0].text()) }
        return codes
    }
}
