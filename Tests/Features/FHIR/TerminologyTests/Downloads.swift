import CLIKit
import ClientKit
import FHIR
import Foundation
import HTTPKit
import Testing

@testable import NodeTestSupport
@testable import Terminology

/// Small releases in the layout of their publishers' downloads. Not all their codes are real.
struct Downloads {
    let root = FileManager.default.temporaryDirectory.path + "/terms-\(UUID())"

    static let rxNorm = "RxNorm_full_01052026"
    static let loincHeader = #""LOINC_NUM","COMPONENT","STATUS","LONG_COMMON_NAME""#

    init() throws {
        try writeRxNorm()
        try writeSNOMED()
        try write(
            "Loinc_2.80/LoincTable/Loinc.csv",
            [
                "\u{feff}" + Self.loincHeader,
                #""2823-3","K, ""ion""","ACTIVE","Potassium"#, #"in Serum""#,
                #""1-8","","DEPRECATED","Potassium, old""#, "718-7,,ACTIVE,Hemoglobin in Blood",
            ])
        try write("Loinc_2.80/AccessoryFiles/PanelsAndForms/Loinc.csv", [Self.loincHeader])
        let answers = [
            "AnswerListId,AnswerListName,AnswerStringId,DisplayText,SequenceNumber",
            "LL1-1,Result,LA6576-8,Positive,1",
            "LL2-2,Screen,LA6576-8,Pos,10", "LL2-2,Screen,LA6577-6,Not seen,9", "LL3-3,External,,,",
        ]
        for folder in ["AnswerFile", "PanelsAndForms"] {
            try write("Loinc_2.80/AccessoryFiles/\(folder)/AnswerList.csv", answers)
        }
    }

    func remove() { try? FileManager.default.removeItem(atPath: root) }

    @discardableResult
    func write(_ name: String, _ lines: [String]) throws -> String {
        let file = URL(filePath: "\(root)/\(name)")
        try FileManager.default.createDirectory(
            at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(lines.map { $0 + "\r\n" }.joined().utf8).write(to: file)
        return file.path
    }

    private func writeRxNorm() throws {
        let atoms = [
            (723, "IN", "amoxicillin"), (2, "IN", "clavulanate"), (3, "PIN", "clavulanate K"),
            (4, "BN", "Amoxil"), (5, "BN", "Augmentin"), (6, "SCDC", "amoxicillin 500 MG"),
            (7, "SY", "AMOX 500"), (7, "SCD", "amoxicillin 500 MG Oral Capsule"),
            (8, "SBD", "amoxicillin 500 MG Oral Capsule [Amoxil]"), (9, "BN", "Trimox"),
            (10, "MIN", "amoxicillin / clavulanate"), (11, "BPCK", "Some Pack"),
        ].map { "\($0)|ENG||||||1||||RXNORM|\($1)|\($0)|\($2)||\($0 == 9 ? "O" : "N")|4096|" }
        let relations = [
            (2, "form_of", 3), (723, "tradename_of", 4), (5, "has_tradename", 723),
            (2, "tradename_of", 5), (723, "has_ingredient", 6), (6, "consists_of", 7),
            (7, "tradename_of", 8), (5, "has_ingredient", 8), (723, "tradename_of", 9),
            (723, "has_part", 10), (2, "has_part", 10), (8, "contains", 11),
            (5, "reformulation_of", 4),
        ].map { "\($0)||CUI|RO|\($2)||CUI|\($1)|1||RXNORM||||||" }
        try write(Self.rxNorm + "/rrf/RXNCONSO.RRF", atoms + ["99|ENG||||||1||||MMSL|BN|9|X||N||"])
        try write(Self.rxNorm + "/rrf/RXNREL.RRF", relations)
        try write(Self.rxNorm + "/prescribe/rrf/RXNCONSO.RRF", [atoms[0]])
    }

    private func writeSNOMED() throws {
        func table(_ name: String, _ rows: [String]) throws {
            let columns = [
                "Concept": "definitionStatusId",
                "Description": "conceptId|languageCode|typeId|term|caseSignificanceId",
                "Relationship": "sourceId|destinationId|relationshipGroup|typeId|"
                    + "characteristicTypeId|modifierId",
            ]
            let header = "id|effectiveTime|active|moduleId|" + columns[name, default: ""]
            try write(
                "SnomedCT/Full/Terminology/sct2_\(name)_Full_INT.txt",
                ([header] + rows).map { $0.replacing("|", with: "\t") })
        }
        try table(
            "Concept",
            ["100001|20260101|0|1|1"]
                + [73_211_009, 44_054_006, 100_001, 100_002].map { "\($0)|20020131|1|1|1" })
        let full = "900000000000003001"
        let synonym = "900000000000013009"
        try table(
            "Description",
            [
                "1|20020131|1|1|73211009|en|\(full)|Diabetes mellitus (disorder)|1",
                "2|20020131|1|1|44054006|en|\(synonym)|NIDDM|1",
                "3|20020131|1|1|44054006|en|\(full)|Diabetes mellitus type 2 (disorder)|1",
                "4|20020131|0|1|44054006|en|\(synonym)|Withdrawn|1",
                "5|20020131|1|1|100001|en|\(full)|Withdrawn (disorder)|1",
                "6|20020131|1|1|100002|en|\(full)|Açaí \"berry\" (substance)|1",
            ])
        try table(
            "Relationship",
            [
                "1|20020131|1|1|44054006|73211009|0|116680003|1|1",
                "2|20020131|0|1|100001|73211009|0|116680003|1|1",
                "3|20020131|1|1|100002|73211009|0|363698007|1|1",
            ])
    }

    /// Packs a folder with Python. A low limit makes it write Zip64.
    func zip(_ folder: String, limit: Int = 1 << 30) throws -> String {
        let script = """
            import shutil, sys, zipfile
            zipfile.ZIP64_LIMIT = \(limit)
            print(shutil.make_archive(sys.argv[1], "zip", sys.argv[1]))
            """
        return try #require(Self.output("python3", "-c", script, "\(root)/\(folder)"))
    }

    /// The real tabular list.
    static let icd = output(
        URL(filePath: #filePath).appending(path: "../../../../../Scripts/icd-10-cm.sh").standardized
            .path)

    private static func output(_ command: String...) -> String? {
        let process = Process()
        let pipe = Pipe()
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = command
        process.standardOutput = pipe
        guard (try? process.run()) != nil else { return nil }
        return String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
            .split(separator: "\n").last.map(String.init)
    }
}

extension TestPerson {
    /// Sends the command's request, and gives the status.
    func upload(_ release: TermRelease) async throws -> Int {
        let request = try release.upload().request
        guard case .bytes(let body, _) = request.body else { return 0 }
        return try await send("PUT", request.target, body: body, type: TermRoutes.uploadType).status
    }

    /// Checks the first suggestion for each text.
    func expectFirst(_ cases: [(text: String, kind: TermKind, code: String?)]) async throws {
        for (text, kind, code) in cases {
            let body = JSONObject(["text": text, "kind": kind.rawValue]).bytes
            let reply = try await send(
                "POST", "/api/v1/terms/search", body: body, type: "application/json")
            let found = try JSONDecoder().decode(TermSuggestions.self, from: Data(reply.text.utf8))
            #expect(found.terms.first?.code == code, "\(text)")
        }
    }
}
