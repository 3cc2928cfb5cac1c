import FHIR
import FHIRSearch
import SearchIndex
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

    private func clause(_ text: String) throws -> IndexClause? {
        try query(text).criteria.first?.clause
    }

    @Test func readsTerms() throws {
        let tokens: [(String, [TokenMatch])] = [
            ("a", [.anySystem(code: "a")]), ("|a", [.noSystem(code: "a")]), ("s|", [.system("s")]),
            ("s|a,b", [.exact(system: "s", code: "a"), .anySystem(code: "b")]),
            (#"a\,b\|c\$d\\"#, [.anySystem(code: #"a,b|c$d\"#)]),
        ]
        for (text, matches) in tokens {
            #expect(try clause("code=" + text) == .token(parameter: "code", anyOf: matches))
        }
        let references: [(String, String?, String)] = [
            ("patient=1", "Patient", "1"), ("patient=Patient/1", "Patient", "1"),
            ("subject=1", nil, "1"),
            ("subject:Patient=1", "Patient", "1"), ("subject:Patient=Patient/1", "Patient", "1"),
            ("subject=http://x/Patient/1", nil, "http://x/Patient/1"),
        ]
        for (text, type, id) in references {
            let parameter = String(text.prefix(7))
            #expect(
                try clause(text)
                    == .reference(parameter: parameter, anyOf: [.init(type: type, id: id)]))
        }
        #expect(try clause("_id=a,b") == .fhirId(anyOf: ["a", "b"]))
        let minute = DateMatch(.equal, lowMs: 1_577_836_800_000, highMs: 1_577_836_859_999)
        for text in ["2020-01-01T00:00Z", "2020-01-01T01:00%2B01:00", "2020-01-01T01:00+01:00"] {
            #expect(try clause("date=" + text) == .date(parameter: "date", anyOf: [minute]))
        }
    }

    @Test func ownAddressesAreReferences() throws {
        let base = ServerBase("http://Localhost:8080/fhir")
        let own = "http://localhost:8080/fhir/Patient/1"
        let query = try SearchQuery(
            type: "Observation",
            parameters: [("patient", own + ",https://x.org/fhir/Patient/1"), ("code", own + "|x")],
            base: base)
        let targets = [
            ReferenceMatch(type: "Patient", id: "1"),
            ReferenceMatch(type: nil, id: "https://x.org/fhir/Patient/1"),
        ]
        #expect(
            query.indexQuery.clauses == [
                .reference(parameter: "patient", anyOf: targets),
                .token(parameter: "code", anyOf: [.exact(system: own, code: "x")]),
            ])
        #expect(query.canonicalCriteria.hasSuffix("patient=Patient/1,https://x.org/fhir/Patient/1"))
    }

    @Test func canonicalCriteriaReadAsTheQueryTheyCameFrom() throws {
        let query = try SearchQuery(
            type: "Patient", parameters: [("identifier", "http://x.org/a+b|1&2%3 4")])
        let again = try SearchQuery(
            type: "Patient", parameters: try QueryString.pairs(query.canonicalCriteria))
        #expect(again.indexQuery == query.indexQuery)
    }

    @Test func readsTheAnswersControls() throws {
        let found = try query(
            "_count=10&_total=accurate&_sort=-_lastUpdated&_cursor=abc&_format=json&_summary=count")
        #expect(found.count == 10)
        #expect(found.total == "accurate")
        #expect(found.sort == .lastUpdatedDescending)
        #expect(found.cursor == "abc")
        #expect(found.isCountOnly)
        #expect(found.criteria.isEmpty)
        #expect(try query("").count == SearchQuery.countDefault)
        let names = try query("name:exact=É&name:contains=x", "Patient")
        #expect(names.criteria.map(\.modifier) == ["exact", "contains"])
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
        "foo=1", "name=x", "code:exact=a", "date:text=a", "code:=a", "subject:Foo=1",
        "code.name=x", "patient:Device.name=x", "subject.foo=x", "value-quantity=5|mg",
        "value-quantity=1e", "value-quantity=nan", "code-value-quantity=a", "_text=(a",
        "_has:Foo:subject:code=a", "_revinclude=Patient:link", "_include=Observation:code",
        "_include=Patient:link", "_filter=a", "date=xx2020",
        "date=2020-13", "date=", "date=ge", "code=", "code=a,", "code=|", "code=a|b|c",
        "patient=Group/", "patient=a_b", "subject:Patient=Group/1", "code:missing=maybe",
        "_count=-1", "_count=x", "_count=+5", "_sort=foo", "_sort=code-value-date", "_summary=some",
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
