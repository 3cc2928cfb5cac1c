import Foundation
import Testing

@Suite struct LoadFormatTests {
    private static func xml(_ type: String, _ content: String) -> String {
        "<\(type) xmlns='http://hl7.org/fhir'>\(content)</\(type)>"
    }

    @Test func xmlAndLinesNamedJSONAreRead() async throws {
        let bench = try await Bench.start("load")
        func bundle(_ type: String, _ id: String, _ request: String = "") -> String {
            let resource = "<resource><Patient><id value='\(id)'/></Patient></resource>"
            return Self.xml("Bundle", "<type value='\(type)'/><entry>\(resource)\(request)</entry>")
        }
        let put = "<request><method value='PUT'/><url value='Patient/c'/></request>"
        let long = String(repeating: " ", count: 9_000)
        let files = try [
            "a.xml": "\u{feff}<!--\(long)-->" + Self.xml("Patient", "<id value='a'/>"),
            "b.xml": bundle("collection", "b"), "c.xml": bundle("transaction", "c", put),
            "d.json": ["d", "e"].map { #"{"id":"\#($0)",\#(long)"resourceType":"Patient"}"# }
                .joined(separator: "\r\n"),
        ].map { try bench.file($0, $1) }
        for start in ["5 created", "0 created, 0 updated, 5 already"] {
            let result = try await bench.server.run(["load"] + files)
            #expect(result.exit == 0 && result.stdout.hasPrefix(start), "\(result)")
        }
        #expect(try await bench.client.count("Patient") == 5)

        let broken = try bench.file("f.xml", Self.xml("Patient", "\n<nme/>"))
        let failure = try await bench.server.run(["load", broken, files[0]])
        #expect(failure.exit == 3 && failure.stderr.contains("line 2"), "\(failure)")

        let register = try bench.file("g.csv", "mrn,name,dob\n1,Ann Lee,01/02/1980")
        let result = try await bench.server.run(["load", "--option", "date-format=mdy", register])
        #expect(result.exit == 0, "\(result)")
        #expect(
            try await bench.client.get("/fhir/Patient?birthdate=1980-01-02").resources.count == 1)
        try await package(bench, patient: bench.folder.path + "/a.xml")
    }

    private func package(_ bench: Bench, patient: String) async throws {
        let folder = bench.folder.path
        try FileManager.default.createDirectory(
            atPath: folder + "/package", withIntermediateDirectories: true)
        _ = try bench.file("package/package.json", #"{"name":"x","version":"1"}"#)
        _ = try bench.file(
            "package/p.json",
            #"{"resourceType":"StructureDefinition","url":"http://x/p","type":"Patient","#
                + #""differential":{"element":[{"path":"Patient.gender","min":1}]}}"#)
        let package = folder + "/x.tgz"
        let other = folder + "/other.tgz"
        for (archive, content) in [(package, "package"), (other, "a.xml")] {
            _ = try await ChildProcess(
                "/usr/bin/env", ["tar", "czf", archive, "-C", folder, content]
            )
            .result(timeoutSeconds: 60)
        }
        let new = try bench.file("h.json", #"{"resourceType":"Patient"}"#)
        let steps: [([String], Int, String)] = [
            (["load", package], 0, "package x#1 installed: 1 structure definition,"),
            (["load", other], 0, "1 file stored as documents"),
            (["load", try bench.file("page.tgz", "<html>")], 3, "not a valid FHIR package"),
            (["validate", patient, "--package", package], 0, "use --profile"),
            (["validate", patient, "--package", package, "--profile", "p"], 1, "Patient.gender"),
            (["profile", "require", "p"], 0, "Patient must conform to http://x/p"),
            (["load", new], 3, "Patient.gender"),
        ]
        for (arguments, exit, words) in steps {
            let result = try await bench.server.run(arguments)
            #expect(result.exit == exit, "\(result)")
            #expect((result.stdout + result.stderr).contains(words), "\(result)")
        }
    }
}
