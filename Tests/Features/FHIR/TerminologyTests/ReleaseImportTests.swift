import CLIKit
import FeatureKit
import Foundation
import NodeSupport
import Testing

@testable import NodeTestSupport
@testable import Terminology

@Suite(.features) struct ReleaseImportTests {
    @Test func releasesAreImportedSearchedAndReplaced() async throws {
        let files = try Downloads()
        defer { files.remove() }
        try await TestNetwork.with(["Hospital"]) { network in
            let site = network[0]
            let admin = network[0].administrator
            for release in try TermRelease.all(at: files.root) {
                #expect(try await admin.upload(release) == 200 && release.warning == nil)
            }
            #expect(
                site.node.terms.indexes.map(\.summary.title) == [
                    "RxNorm 01052026", "LOINC 2.80", "SNOMED CT 20260101",
                ])
            try await admin.expectFirst([
                ("Augmentin", .medicine, "5"), ("amoxicilin 500mg oral caps", .medicine, "7"),
                ("amoxicillin 600 mg oral", .medicine, nil), ("potasium in serum", .test, "2823-3"),
                ("potassium old", .test, nil), ("haemoglobin blood", .test, "718-7"),
                ("niddm", .diagnosis, "44054006"), ("withdrawn", .diagnosis, nil),
                ("100001", .diagnosis, nil), ("acai “berry", .allergen, "100002"),
                ("acai berry", .diagnosis, nil), (#"" NEAR( * ^"#, .allergen, nil),
            ])
            for (name, codes) in [
                "AMOXIL": "723", "Augmentin": "2 723", "amoxicillin": "723", "clavulanate K": "2",
                "amox 500": "723", "Some Pack": "723", "Trimox": "723", "X": "",
                "amoxicillin / clavulanate": "2 723",
            ] {
                let found = try site.node.terms.ingredients(named: name).compactMap(\.code)
                #expect(found.joined(separator: " ") == codes, "\(name)")
            }
            try await operations(site)
            try await replace(site, files)
        }
    }

    private func operations(_ site: TestMember) async throws {
        let sct = TermSystem.snomed.rawValue
        let filter = #"{"property":"concept","op":"is-a","value":"73211009"}"#
        _ = try await site.put(
            "ValueSet", "v",
            #","status":"active","compose":{"include":[{"system":"\#(sct)","filter":[\#(filter)]}]}"#
        )
        _ = try await site.put("Patient", "p")
        _ = try await site.put(
            "Condition", "c",
            #","subject":{"reference":"Patient/p"},"#
                + #""code":{"coding":[{"system":"\#(sct)","code":"44054006"}]}"#)
        let check = "CodeSystem/$validate-code?url="
        let edition = sct + "/900000000000207008"
        let lists = "http://loinc.org/vs/"
        for (query, part) in [
            "\(check)http://loinc.org&code=LA6576-8&display=Pos": ":true",
            "\(check)http://loinc.org&code=LA1-1": ":false",
            "\(check)http://loinc.org&code=LP1-1": "there is no CodeSystem",
            "\(check)\(sct)&code=73211009&display=Diabetes%20mellitus%20(disorder)": ":true",
            "\(check)\(sct)&code=73211009&version=\(edition)/version/20260101": ":true",
            "\(check)\(sct)&code=73211009&version=\(edition)/version/20250101": "there is no",
            "\(check)\(sct)&code=73211009&version=\(sct)/731000124108": "there is no",
            "ValueSet/$expand?url=\(edition)?fhir_vs=isa/73211009": #""total":2"#,
            "ValueSet/$validate-code?url=\(sct)?fhir_vs&system=\(sct)&code=100002": ":true",
            "CodeSystem/$lookup?system=http://loinc.org&code=2823-3": #"K, \"ion\""#,
            "CodeSystem/$lookup?system=\(sct)&code=100001": #""valueBoolean":true"#,
            "CodeSystem/$lookup?system=\(sct)&code=100001&version=1": "there is no CodeSystem",
            "CodeSystem/$validate-code?url=\(sct)&code=44054006&display=NIDDM": ":true",
            "CodeSystem/$validate-code?url=\(sct)&code=1": ":false",
            "CodeSystem/$subsumes?system=\(sct)&codeA=44054006&codeB=73211009": "subsumed-by",
            "ValueSet/$expand?url=\(lists)LL2-2&count=1": #""LA6577-6","display":"Not seen""#,
            "ValueSet/$expand?url=\(lists)LL2-2": #""LA6576-8","display":"Pos""#,
            "ValueSet/$expand?url=\(lists)LL3-3": "OperationOutcome",
            "ValueSet/$validate-code?url=\(lists)LL1-1&system=http://loinc.org&code=LA6577-6":
                ":false",
            "ValueSet/v/$expand": #""total":2"#,
            "ValueSet/v/$validate-code?system=\(sct)&code=44054006": ":true",
            "ValueSet/v/$validate-code?system=\(sct)&code=100002": ":false",
            "Condition?code:below=\(sct)%7C73211009": "Condition/c",
        ] {
            #expect(
                try await site.administrator.get("/fhir/" + query).text.contains(part), "\(query)")
        }
        for (code, isValid) in ["2823-3": true, "LA6576-8": true, "LP1-1": true, "8867-4": false] {
            let coding = #"{"system":"http://loinc.org","code":"\#(code)"}"#
            let reply = try await site.administrator.post(
                "/fhir/Basic/$validate",
                json: #"{"resourceType":"Basic","code":{"coding":[\#(coding)]}}"#)
            #expect(reply.shows("not in code system") != isValid, "\(code)")
        }
        let inactive = try DiagnosisCheck(code: "100001", text: "Withdrawn", site.node.terms)
        #expect("\(inactive.verdict)".contains("is inactive"))
    }

    private func replace(_ site: TestMember, _ files: Downloads) async throws {
        let row = "2-6,,ACTIVE,Zirconium"
        for (rows, status) in [([row, row], 400), ([], 400), ([row], 200)] {
            try await site.administrator.expectFirst([("K ion", .test, "2823-3")])
            let path = try files.write("next.csv", [Downloads.loincHeader] + rows)
            #expect(try await site.administrator.upload(TermRelease.all(at: path)[0]) == status)
        }
        try await site.stop()
        try FileSystem.writePrivate([1, 2], to: site.directory.path + "/terminology/rxnorm.sqlite")
        try await site.start()
        try await site.administrator.expectFirst([("K ion", .test, nil), ("zirc", .test, "2-6")])
        #expect(site.node.terms.healthWarnings.count == 1 && site.node.terms.indexes.count == 2)
    }

    @Test func editedRF2GivesTheSameConceptsOrNamesTheCause() throws {
        let files = try Downloads()
        defer { files.remove() }
        let name = "SnomedCT/Full/Terminology/sct2_Description_Full_INT.txt"
        let text = try String(contentsOfFile: "\(files.root)/\(name)", encoding: .utf8)
        let clean = try TermRelease.all(at: files.root + "/SnomedCT")[0].lines
        for (old, new, cause) in [
            ("\t", " \t ", nil), ("\r\n", "\r\n\t\t\r\n", nil), ("typeId", "TYPEID", nil),
            ("\n1\t20020131", "\n1\t", nil), ("\t", ";", "RF2 uses tabs"),
            ("term", "name", "term is missing"), ("20020131", "37287", "YYYYMMDD"),
            ("03001", "03000", "rounded"), ("0131\t1", "0131\tTRUE", "not 0 or 1"),
        ] as [(String, String, String?)] {
            let edited = Array(text.utf8).replacing(old.utf8, with: new.utf8)
            let path = try files.write(name, [String(decoding: edited, as: UTF8.self)])
            do {
                let lines = try TermRelease.all(at: path)[0].lines
                #expect(lines == clean && cause == nil, "\(new)")
            } catch let error as CommandFailure {
                #expect(cause.map { error.message.contains($0) } == true, "\(error.message)")
            }
        }
    }

    @Test func eachPackagingGivesTheSameConceptsOrAClearError() throws {
        let files = try Downloads()
        defer { files.remove() }
        let folder = "\(files.root)/\(Downloads.rxNorm)"
        let zip = try files.zip(Downloads.rxNorm)
        let table = [Downloads.loincHeader] + (1...400).map { "\($0)-1,,ACTIVE,K" }
        for (path, same) in [
            (
                try files.write("cr", [table.joined(separator: "\r")]),
                try files.write("crlf", table)
            ),
            (zip, folder), (folder + "/rrf/RXNCONSO.RRF", folder),
            (try files.zip("SnomedCT", limit: 10), files.root + "/SnomedCT"),
        ] {
            #expect(try TermRelease.all(at: path)[0].lines == TermRelease.all(at: same)[0].lines)
        }
        try Data(contentsOf: URL(filePath: zip)).dropLast(30).write(to: URL(filePath: zip))
        let header = Downloads.loincHeader
        for (path, words) in try [
            (zip, "incomplete or damaged"), (folder + "/none", "does not exist"),
            (files.write("empty", []), "holds no terminology"),
            (files.write("a.csv", [header, "Mar-23,,,K"]), "line 2: \"Mar-23\" is not a LOINC"),
            (files.write("b.csv", [header, "1-8,,,\"K"]), "ends inside a quoted cell"),
            (files.write("c.rrf", ["1|ENG||"]), "line 1: expected 18 columns"),
            (files.write("d.xml", ["<ICD10CM.tabular><chapter>"]), "d.xml: "),
            (files.write("sct2_Concept_Delta.txt", ["id"]), "no sct2_Concept snapshot"),
        ] {
            let error = #expect(throws: CommandFailure.self) { try TermRelease.all(at: path) }
            #expect(error?.message.contains(words) == true, "\(path): \(error?.message ?? "")")
        }
    }
}
