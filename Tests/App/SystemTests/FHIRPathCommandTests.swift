import Foundation
import Testing

@Suite struct FHIRPathCommandTests {
    @Test func evaluatesOnJSONAndXML() async throws {
        let folder = try TempFolder("fhirpath")
        let json = "{\"resourceType\":\"Patient\",\"name\":[{\n  \"given\":[\"Ada\",\"B\"]\n}]}"
        let xml = """
            <Patient xmlns="http://hl7.org/fhir"><name><given value="Ada"/></name></Patient>
            """
        try folder.write(Data(json.utf8), to: "a.json")
        try folder.write(Data(xml.utf8), to: "a.xml")
        try folder.write(try #require(xml.data(using: .utf16)), to: "utf16.xml")
        try folder.write(Data("{}".utf8), to: "empty.json")
        let cases: [([String], Int32, String)] = [
            (["name.given", "a.json"], 0, "Ada\nB\n"),
            (["name.given", "utf16.xml"], 0, "Ada\n"),
            (["name", "a.json"], 0, "{\"given\":[\"Ada\",\"B\"]}\n"),
            (["name.given | 1.50 | @2020", "a.xml", "--json"], 0, "[\"Ada\",1.50,\"2020\"]\n"),
            (["-name.given.first().length()", "a.xml", "--json"], 0, "[-3]\n"),
            (["--json", "--", "-1", "a.xml"], 0, "[-1]\n"),
            (["nickname", "a.json", "--json", "--lenient"], 0, "[]\n"),
            (["nickname", "a.json"], 1, ""), (["name.", "a.json", "--json"], 1, ""),
            (["name.given.single()", "a.json"], 1, ""),
            (["name", "empty.json"], 2, ""), (["name", "missing"], 2, ""), (["name"], 2, ""),
        ]
        for (arguments, exit, output) in cases {
            let result = try await CairnBinary.run(["fhirpath"] + arguments, folder: folder.path)
            #expect(result.exit == exit && result.stdout == output, "\(result)")
        }
    }
}
