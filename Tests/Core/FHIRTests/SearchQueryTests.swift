import FHIR
import Testing

@Suite struct SearchQueryTests {
    private func query(_ text: String, _ type: String = "Observation") throws -> SearchQuery {
        try SearchQuery(type: type, parameters: QueryString.pairs(text))
    }

    @Test func decodesQueryStrings() throws {
        let pairs = try QueryString.pairs("a=b%20c+d&e&&f=%C3%A9%3D=&g=")
        #expect(pairs.map(\.name) == ["a", "e", "f", "g"])
        #expect(pairs.map(\.value) == ["b c d", "", "é==", ""])
        for bad in ["a=%", "a=%1", "a=%zz", "%g=1"] {
            #expect(throws: QueryString.Failure.badEscape) { try QueryString.pairs(bad) }
        }
        #expect(throws: QueryString.Failure.invalidUTF8) { try QueryString.pairs("a=%FF") }
        let many = Array(repeating: "a=1", count: 201).joined(separator: "&")
        #expect(throws: QueryString.Failure.tooManyPairs) { try QueryString.pairs(many) }
    }

    @Test(
        arguments: [
            ("code=a", [SearchTerm.code("a")]),
            ("code=s|a,b", [.systemAndCode(system: "s", code: "a"), .code("b")]),
            ("code=|a", [.codeWithoutSystem("a")]),
            ("code=s|", [.system("s")]),
            (#"code=a\,b\|c\$d\\"#, [.code(#"a,b|c$d\"#)]),
            ("code:not=a", [.code("a")]),
            ("code:missing=true", [.missing(true)]),
            ("patient=1", [.reference(type: "Patient", id: "1")]),
            ("patient=Patient/1", [.reference(type: "Patient", id: "1")]),
            ("subject=1", [.reference(type: nil, id: "1")]),
            ("subject:Patient=1", [.reference(type: "Patient", id: "1")]),
            ("subject:Patient=Patient/1", [.reference(type: "Patient", id: "1")]),
            ("subject=http://x/Patient/1", [.referenceURL("http://x/Patient/1")]),
            ("_id=a,b", [.id("a"), .id("b")]),
            ("date=ge2020", [.date(.ge, lowMs: 1_577_836_800_000, highMs: 1_609_459_199_999)]),
            (
                "date=2020-01-01T00:00Z",
                [.date(.eq, lowMs: 1_577_836_800_000, highMs: 1_577_836_859_999)]
            ),
            (
                "_lastUpdated=gt2020-01-01",
                [.date(.gt, lowMs: 1_577_836_800_000, highMs: 1_577_923_199_999)]
            ),
        ] as [(String, [SearchTerm])])
    func readsTerms(_ text: String, _ terms: [SearchTerm]) throws {
        #expect(try query(text).criteria.map(\.terms) == [terms])
    }

    @Test func readsTheAnswersControls() throws {
        let found = try query(
            "_count=10&_total=accurate&_sort=-_lastUpdated&_cursor=abc&_format=json&_summary=count")
        #expect(found.count == 10)
        #expect(found.total == "accurate")
        #expect(found.sort == .lastUpdatedDescending)
        #expect(found.cursor == "abc")
        #expect(found.summaryCount)
        #expect(found.criteria == [])
        #expect(try query("").count == SearchQuery.countDefault)
        let names = try query("name:exact=É&name:contains=x", "Patient")
        #expect(names.criteria.map(\.modifier) == [.exact, .contains])
        #expect(names.canonicalCriteria == "name:contains=x&name:exact=É")
    }

    @Test func capsThePageSize() throws {
        #expect(try query("_count=5000").count == SearchQuery.countMax)
    }

    @Test func refusesALongTextThatMayStandAnywhere() throws {
        let long = String(repeating: "a", count: SearchCriterion.partBytesMax + 1)
        #expect(throws: SearchError.self) { try query("name:contains=\(long)", "Patient") }
        #expect(try query("name:contains=\(long.dropFirst())", "Patient").criteria.count == 1)
        #expect(try query("name=\(long)", "Patient").criteria.count == 1)
    }

    @Test(arguments: [
        "foo=1", "name=x", "code:exact=a", "code:text=a", "code:=a", "subject:Foo=1",
        "subject:identifier=a", "patient:Patient.name=x", "_id:missing=true", "date=xx2020",
        "date=2020-13", "date=", "date=ge", "code=", "code=a,", "code=|", "code=a|b|c",
        "patient=Group/", "patient=a_b", "subject:Patient=Group/1", "code:missing=maybe",
        "_count=-1", "_count=x", "_count=+5", "_sort=date", "_summary=text",
        "_format=xml", "_total=maybe", "_count=1&_count=2", "_include=x", "_id=a b", "_has:x=1",
    ])
    func refuses(_ text: String) throws {
        let name = String(text.prefix { $0 != "=" })
        #expect {
            try query(text)
        } throws: { error in
            guard let error = error as? SearchError else { return false }
            return error.parameter == name && error.diagnostics.contains(name)
                && error.issue.isError
        }
    }

    @Test func neverQuotesValuesOrOddNames() throws {
        for text in ["date=secret", "secret%20name=1", "_count=secret"] {
            #expect {
                try query(text)
            } throws: { error in
                !((error as? SearchError)?.diagnostics ?? "secret").contains("secret")
            }
        }
        #expect(throws: SearchError.self) { try query("", "Patent") }
    }

    @Test func canonicalCriteriaTellQueriesApart() throws {
        let two = try query("code=1&date=2020")
        #expect(two.canonicalCriteria == (try query("date=2020&code=1&_count=3")).canonicalCriteria)
        #expect(two.canonicalCriteria != (try query("code=1%26date=2020")).canonicalCriteria)
    }
}
