import Foundation
import Testing

@Suite("Files load as people have them, or fail with the cause")
struct LoadInputTests {
    private static func patient(_ id: String) -> String {
        #"{"resourceType":"Patient","id":"\#(id)"}"#
    }

    private static func site(_ id: String, partOf parent: String? = nil) -> String {
        let partOf = parent.map {
            #","partOf":{"reference":"Organization?identifier=urn:s|\#($0)"}"#
        }
        return #"{"resourceType":"Organization","id":"\#(id)","name":"Site","#
            + #""identifier":[{"system":"urn:s","value":"\#(id)"}]\#(partOf ?? "")}"#
    }

    private static func visit(at site: String) -> String {
        #"{"resourceType":"Encounter","status":"finished","class":{"code":"AMB"},"#
            + #""subject":{"reference":"Patient/p"},"#
            + #""serviceProvider":{"reference":"Organization?identifier=urn:s|\#(site)"}}"#
    }

    @Test func oneRunResolvesReferencesInAnyOrder() async throws {
        let bench = try await Bench.start("load")
        let post = Sample.entry("POST", "Encounter", Self.visit(at: "ward"))
        let other = Sample.entry("POST", "Patient", Sample.patient(family: "Okafor"))
        let sites = [
            Self.site("ward", partOf: "wing"), Self.site("wing", partOf: "top"), Self.site("top"),
        ]
        let files = try [
            bench.file("a.ndjson", Self.visit(at: "ward")),
            bench.file("b.ndjson", sites.joined(separator: "\n")),
            bench.file("c.ndjson", Self.patient("p")),
            bench.file("d.json", Sample.bundle("transaction", [post, other])),
            bench.file("e.json", Sample.bundle("batch", [post, other])),
        ]
        let first = try await bench.server.run(["load", "--concurrency", "1"] + files)
        #expect(first.exit == 0 && first.stderr.isEmpty, "\(first)")
        #expect(first.stdout.hasPrefix("9 created, 0 updated, 0 already there, 0 failed"))
        let visits = try await bench.client.get("/fhir/Encounter?patient=p").resources
        let providers = visits.map { ($0["serviceProvider"] as? [String: String])?["reference"] }
        #expect(providers == Array(repeating: "Organization/ward", count: 3))
        #expect(try await bench.client.count("Patient") == 3)
        try await bench.unchanged {
            let again = try await bench.server.run(["load"] + files)
            #expect(again.stdout.hasPrefix("0 created, 0 updated, 9 already"), "\(again)")
        }
        let orphan = try bench.file("f.ndjson", Self.visit(at: "none") + "\n" + Self.patient("q"))
        let last = try await bench.server.run(["load", orphan])
        #expect(last.exit == 3 && last.stderr.contains("\(orphan):1: "), "\(last)")
        #expect(last.stdout.hasPrefix("1 created, 0 updated, 0 already there, 1 failed"))
    }

    /// A record that names its patient by identifier belongs to nobody if it is stored first.
    @Test func patientsAreStoredBeforeTheirRecords() async throws {
        let bench = try await Bench.start("load")
        let identifier = #"{"system":"urn:mrn","value":"1"}"#
        let finding =
            #"{"resourceType":"Observation","id":"o","status":"final","code":{"text":"x"},"#
            + #""subject":{"identifier":\#(identifier)}}"#
        let patient = #"{"resourceType":"Patient","id":"p","identifier":[\#(identifier)]}"#
        let file = try bench.file("all.ndjson", finding + "\n" + patient)
        let result = try await bench.server.run(["load", "--concurrency", "1", file])
        #expect(result.exit == 0, "\(result)")
        var times: [String] = []
        for path in ["Patient/p", "Observation/o"] {
            let object = try await bench.client.get("/fhir/\(path)").object
            let meta = object["meta"] as? [String: Any]
            times.append(try #require(meta?["lastUpdated"] as? String))
        }
        #expect(times[0] <= times[1])
    }

    @Test func aRetryRepeatsNoDeletion() async throws {
        let bench = try await Bench.start("load")
        let entries = [
            Sample.entry("DELETE", "Patient/p"),
            Sample.entry("POST", "Encounter", Self.visit(at: "ward")),
        ]
        let files = try [
            bench.file("a.json", Sample.bundle("batch", entries)),
            bench.file("b.ndjson", Self.patient("p") + "\n" + Self.site("ward")),
        ]
        let result = try await bench.server.run(["load"] + files)
        #expect(result.exit == 3 && result.stderr.contains("Bundle.entry[1]"), "\(result)")
        #expect(try await bench.client.get("/fhir/Patient/p").status == 200)
    }

    @Test func brokenFilesFailWithTheirCause() async throws {
        let bench = try await Bench.start("load")
        let good = Self.patient("p")
        let date = "{\n \"resourceType\": \"Patient\",\n \"birthDate\": \"03/02/1980\"\n}"
        let form = "Patient.birthDate: Not a valid date: expected YYYY-MM-DD, YYYY-MM or YYYY (422)"
        let cases = [
            ("comment.json", "// note\n" + good, "line 1, column 1: JSON does not allow comments"),
            ("empty.json", "", "the text is empty"),
            ("fenced.JSON", "```json\n\(good)\n```", "remove the Markdown code fence"),
            ("other.json", #"{"a":1}"#, "resourceType is missing; --as-document"),
            ("numbers.json", "[1]", "[0]: not a FHIR resource"),
            ("cut.json", "[" + good, "may be truncated"),
            ("comma.json", "{\r\n \"id\": \"é\",}", "line 2, column 12: trailing comma before `}`"),
            ("date.json", date, "\(form) (line 3, column 15)"),
            ("dates.json", "[\n\(date)]", "[0]: \(form) (line 4, column 15)"),
            (
                "lines.ndjson", "\r\r{'a':1}",
                "line 3, column 2: strings need straight double quotes"
            ),
            ("type.json", #"[{"resourceType":"Bundle"}]"#, "is a Bundle inside an array"),
            ("wide.json", "{\0}\0", "the text is UTF-16"),
            ("wide.ndjson", "{\0}\0\n\0", "is UTF-16"),
        ]
        let files = try cases.map { try bench.file($0.0, $0.1) }
        try await bench.unchanged {
            let result = try await bench.server.run(["load"] + files)
            #expect(result.exit == 3, "\(result)")
            #expect(result.stdout.hasSuffix("; 0 files stored as documents\n"), "\(result)")
            let lines = result.stderr.split(separator: "\n")
            #expect(lines.count == cases.count, "\(result)")
            for (name, _, cause) in cases {
                let line = lines.first { $0.contains("/\(name):") }
                #expect(line?.contains(cause) == true, "\(name): \(line ?? "")")
            }
        }
        let forced = try await bench.server.run(["load", "--as-document"] + files)
        #expect(forced.exit == 0, "\(forced)")
        #expect(forced.stdout.hasSuffix("; \(cases.count) files stored as documents\n"))
        #expect(try await bench.client.count("DocumentReference") == cases.count)
    }

    @Test func arraysLineEndsAndByteOrderMarksAreRead() async throws {
        let bench = try await Bench.start("load")
        let texts = [
            "array.json": "\u{feff}[\n \(Self.patient("a")),\n \(Self.patient("b"))\n]",
            "cr.ndjson": "\(Self.patient("c"))\r\(Self.patient("d"))\r",
            "mixed.ndjson": "\(Self.patient("e"))\r\r\n\(Self.patient("f"))\r\(Self.patient("g"))",
            "array.ndjson": "[\n \(Self.patient("h"))\n]",
            "indented.ndjson": "{\r\n" + Self.patient("i").dropFirst(),
        ]
        let result = try await bench.server.run(["load"] + texts.map { try bench.file($0, $1) })
        #expect(result.exit == 0 && result.stdout.hasPrefix("9 created"), "\(result)")
        _ = try await bench.create("Patient", "\u{feff}" + Sample.patient(family: "Okafor"))
        #expect(try await bench.client.count("Patient") == 10)
    }
}
