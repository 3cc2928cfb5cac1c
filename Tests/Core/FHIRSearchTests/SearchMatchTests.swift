import FHIR
import FHIRSearch
import Testing

/// A criterion asked of one resource, which is in no index yet.
@Suite struct SearchMatchTests {
    private func query(_ text: String) throws -> SearchQuery {
        try SearchQuery(type: "Patient", parameters: QueryString.pairs(text))
    }

    @Test func matchesWhatTheSpecificationSays() throws {
        let json = #"""
            {"resourceType":"Patient","identifier":[{"system":"s","value":"1"}],
            "name":[{"family":"Müller","given":["Jørn"]}],"gender":"male","birthDate":"1980-02-10"}
            """#
        let entries = SearchIndexer.entries(of: try JSONDocument(parsing: json).root)
        let hits = [
            "identifier=1", "identifier=s|1", "identifier=s|", "identifier=2,1", "name=mul",
            "name=MÜLL", "name:contains=ller", "name:exact=Müller", "name=jorn",
            "gender=male", "gender=http://hl7.org/fhir/administrative-gender|male",
            "gender:not=female",
            "birthdate=1980", "birthdate=1980-02-10", "birthdate=ge1980-02-10",
            "birthdate=lt1981", "birthdate=ne1981", "birthdate=eb1981", "birthdate=sa1979",
            "birthdate=le1980-02-10", "birthdate=ap1980", "name:missing=false",
        ]
        let misses = [
            "identifier=s|2", "identifier=|1", "name=ller", "name:exact=müller", "gender=female",
            "gender:not=male", "birthdate=1981", "birthdate=gt1980-02-10", "birthdate=lt1980",
            "birthdate=sa1980", "birthdate=ne1980", "name:missing=true",
        ]
        for text in hits {
            #expect(try query(text).matches(entries), "\(text)")
        }
        for text in misses {
            #expect(try !query(text).matches(entries), "\(text)")
        }
    }
}
