import Testing

@testable import NodeTestSupport

extension TestMember {
    /// Neither organism is the latest of its test, and both were tested with the same drug.
    func expectOrganismsOfAnOldCulture(of patient: TestPerson, id: String) async throws {
        func result(_ name: String, _ year: Int, _ more: String) async throws {
            try await put(
                "Observation", name,
                #","subject":{"reference":"Patient/\#(id)"},"status":"final","#
                    + #""effectiveDateTime":"\#(year)-03-04",\#(more)"#)
        }
        let organism = #""code":{"text":"Organism"},"valueString":"#
        let drug = """
            "code":{"coding":[{"system":"http://loinc.org","code":"28-1"}],"text":"Ampicillin"},
            "valueInteger":8,"interpretation":[{"coding":[{"code":"R"}]}]
            """
        let member = #","hasMember":[{"reference":"Observation/a2"}]"#
        try await result("g1", 2000, organism + #""Escherichia""#)
        try await result("a1", 2000, drug + #","derivedFrom":[{"reference":"Observation/g1"}]"#)
        try await result("a2", 2000, drug)
        try await result("g2", 2000, organism + #""Klebsiella""# + member)
        for year in 2001...2020 { try await result("g\(year)", year, organism + #""Proteus""#) }
        let path = "/patients/\(id)/test-results"
        let list = try await patient.get(path)
        #expect(list.shows("Ampicillin (Escherichia)", "Ampicillin (Klebsiella)"))
        #expect(try await patient.get(path + "/Observation/a1").shows("Ampicillin (Escherichia)"))
    }
}
