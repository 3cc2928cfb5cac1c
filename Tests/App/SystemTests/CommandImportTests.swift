import Foundation
import Testing

/// `cairn load` and `cairn intake` with files that are imported.
@Suite struct CommandImportTests {
    @Test func aFileThatEndsWithinACharacterIsRefused() async throws {
        let bench = try await Bench.start("cut")
        let texts = [
            "hl7":
                "MSH|^~\\&|A|B|||2026||ADT^A28|1|P|2.3\nPID|||7||Müller^Ada||19800203\nNTE|||5 €",
            "csv": "mrn,family,date,weight,note\n8,Müller,2024-02-01,61.5,5 €",
            "xml": #"<Patient xmlns="http://hl7.org/fhir"><name><family value="Müller €"#,
        ]
        for (ending, text) in texts {
            for encoding in [String.Encoding.utf8, .utf16LittleEndian] {
                let path = try bench.file("cut." + ending, "")
                let bytes = try #require(("\u{feff}" + text).data(using: encoding))
                try bytes.dropLast().write(to: URL(filePath: path))
                let result = try await bench.server.run(["load", path])
                let isNamed = (result.stdout + result.stderr).contains("middle of a character")
                #expect(result.exit != 0 && (isNamed || ending == "xml"), "\(result)")
            }
        }
        for type in ["Patient", "DocumentReference"] {
            #expect(try await bench.client.count(type) == 0)
        }
    }

    @Test func filesAreImportedQueuedOrRefused() async throws {
        let bench = try await Bench.start("import")
        func run(_ arguments: String..., exit: Int32 = 0) async throws -> String {
            let result = try await bench.server.run(arguments)
            #expect(result.exit == exit, "\(result)")
            return result.stdout + result.stderr
        }
        let message = try bench.file(
            "admission.txt", "MSH|^~\\&|A|B|||2026||ADT^A28|1|P|2.3\nPID|||7||Eze^Ada||19800203\n")
        let register = try bench.file("weights.csv", "mrn;Datum;Gewicht\n8;01.02.2024;61,5\n")

        #expect(try await run("load", "--dry-run", message).contains("1 new patient"))
        #expect(try await bench.client.count("Patient") == 0)
        let refused = try await run("load", message, register, exit: 3)
        #expect(refused.contains("--date-format") && refused.contains("--as-document"))
        let queued = try await run("load", "--date-format", "dmy", message, register, exit: 3)
        #expect(queued.contains("1 already there") && queued.contains("1 waiting"))
        let unknown = try bench.file("unknown.csv", "Nr,Kalium\n8,6.9\n")
        #expect(try await run("load", unknown, exit: 3).contains("--column"))

        let item = String(try await run("intake", "list").prefix { $0 != " " })
        let found = try await bench.client.get("/fhir/Patient?family=Eze").object["entry"]
        let patient = (found as? [[String: Any]])?.first?["resource"] as? [String: Any]
        let id = try #require(patient?["id"] as? String)
        _ = try await run("intake", "replay", item, "--patient", id)
        #expect(try await bench.client.count("Observation?patient=\(id)&date=2024-02-01") == 1)

        let genome = try bench.file(
            "large.vcf", "##fileformat=VCFv4.2\n" + String(repeating: "#", count: 33 << 20))
        #expect(try await run("load", "--patient", id, genome, exit: 3).contains("genome add"))

        // The second message is above the limit of a request, and those around it are not.
        let archive = try bench.file(
            "archive.hl7",
            ["", "NTE|||" + String(repeating: "x", count: 33 << 20) + "\r", ""].enumerated().map {
                "MSH|^~\\&|A|B|||2026||ADT^A28|a\($0)|P|2.3\rPID|||a\($0)||Roe^Al||195\($0)0203\r\($1)"
            }.joined())
        let pieces = try await run("load", archive, exit: 3)
        #expect(pieces.contains("(message 2): too large to import: the limit is 32 MiB; --as-doc"))
        #expect(pieces.contains("1 file imported: 2 records stored"))

        #expect(try await run("load", "--as-document", message).contains("1 file stored as"))
        #expect(try await bench.client.count("DocumentReference") == 1)

        let goals = String(repeating: "<entry><observation moodCode='GOL'/></entry>", count: 8)
        let plan = try bench.file(
            "plan.xml",
            """
            <ClinicalDocument xmlns="urn:hl7-org:v3"><effectiveTime value="20240301"/>\
            <recordTarget><patientRole><id root="1.2.3" extension="9"/></patientRole></recordTarget>\
            <component><structuredBody><component><section>\(goals)</section></component>\
            </structuredBody></component></ClinicalDocument>
            """)
        let brief = try await run("load", "--patient", id, plan)
        #expect(brief.contains("entry 5:") && !brief.contains("entry 6:"), "\(brief)")
        #expect(brief.contains("3 more; --dry-run lists all notes"))
        #expect(try await run("load", "--dry-run", "--patient", id, plan).contains("entry 8:"))
    }
}
