import FHIR
import FHIRPath
import Testing

@Suite struct ExpressionTests {
    private static let bundle = """
        {"resourceType":"Bundle","type":"collection","entry":[
        {"fullUrl":"http://a.example/Observation/o","resource":{"resourceType":"Observation",
         "contained":[{"resourceType":"Device","id":"d"}],"status":"final","_issued":{"id":"i"},
         "subject":{"reference":"Patient/p"},"device":{"reference":"#d"},
         "performer":[{"reference":"Practitioner/x"},{"reference":"urn:uuid:1"}],
         "valueQuantity":{"value":37.50,"system":"http://unitsofmeasure.org","code":"Cel"}}},
        {"fullUrl":"http://a.example/Patient/p","resource":{"resourceType":"Patient","id":"p",
         "name":[{"given":["Ada",null],"_given":[null,{"id":"g"}]}],"birthDate":"1980-02-29"}},
        {"fullUrl":"urn:uuid:1","resource":{"resourceType":"Organization","name":"Lab"}}]}
        """

    private func evaluate(
        _ text: String, _ options: FHIRPathOptions = FHIRPathOptions(nowMs: 1_700_000_000_123)
    ) throws -> [FHIRPathValue] {
        let expression = try FHIRPathExpression(text)
        try expression.check(contextType: "Bundle")
        return try expression.evaluate(
            on: JSONDocument(parsing: Self.bundle).root, options: options)
    }

    /// Each line is an expression, `=>` and its items.
    private func expect(_ table: String) {
        for line in table.split(separator: "\n") {
            let parts = line.split(separator: " =>", omittingEmptySubsequences: false)
            let result = Result { try evaluate(String(parts[0])).map { " " + ($0.text ?? "?") } }
            #expect(
                (try? result.get().joined(separator: ",")) == String(parts[1]), "\(line): \(result)"
            )
        }
    }

    @Test func digitsArePartOfWords() {
        expect(
            #"""
            '11/30/72'.replaceMatches('\\b(?<m>\\d+)/(?<d>\\d+)\\b', '${d}-${m}') => 30-11/72
            'a1'.matches('a\\b') => false
            '1_é'.matches('^\\w+$') => true
            """#)
    }

    @Test func numbersAreExact() {
        expect(
            """
            0.1 + 0.2 | 1.50 * 2.0 | 1234567890987654321.5 - 1 => 0.3, 3.000, 1234567890987654320.5
            99999999999999999999999999999999999999.0 mod 0.0000007 =>
            2 / 3 => 0.6666666666666666666666666667
            1 / 0 | 5 div 0 | 5 mod 0 | 2147483647 + 1 | (-1).sqrt() | 0.ln() | 9.power(9999.0) =>
            -7 div 2 | -7 mod 2 | -2147483648 | 1 + 2 * 3 => -3, -1, -2147483648, 7
            3.14159.round(3) | (-2.5).round() | (-1.56).truncate() => 3.142, -3, -1
            1.58700.precision() => 5
            2.sqrt() | 1.exp() => 1.41421356237309504880169, 2.71828182845904523536029
            16.log(2) | 2.power(-2) | 8.power(1 / 3) | 0.001.log(10) => 4, 0.25, 2, -3
            '1e3'.toDecimal() | '99999999999'.toInteger() | 1.5.toInteger() =>
            """)
    }

    @Test func datesKeepTheirPrecision() {
        expect(
            """
            now() | today() | timeOfDay() => 2023-11-14T22:13:20.123Z, 2023-11-14, 22:13:20.123
            @2020-01-31 + 1 month | @2020-02-29 - 1 year => 2020-02-29, 2019-02-28
            @2014 + 23 months | @2016 + 365 days | @2020-01-01 + 47 hours => 2015, 2017, 2020-01-02
            @T23:30 + 1 hour | @T00:30:00 - 1 hour => 00:30, 23:30:00
            @9999-12-31 + 1 day | @0001 - 1 year | @2020 + 2000000000 years =>
            @2012-04-15T15:00:00Z = @2012-04-15T10:00:00 =>
            @2012-04-17T15:00:00Z > @2012-04-15T10:00:00 => true
            (@2012-04-15T23:00:00-02:00 | @2012-04-16T01:00:00.0Z).count() => 1
            @2024.highBoundary(6) | @2024-02.highBoundary() => 2024-12, 2024-02-29
            @2014-01-05T10:30:00.000.precision() | @T10:30:00.000.precision() => 17, 9
            '2023-02-29'.toDate() | '25:00'.toTime() =>
            """)
    }

    @Test func quantitiesConvert() {
        expect(
            """
            2.0 'cm' * 2.0 'm' = 0.040 'm2' and 4.0 'g' / 2.0 'm' = 2 'g/m' => true
            1 'm' + 5 'cm' | (-5.5 'mg').abs() | 2 * 3 'kg' => 105 'cm', 5.5 'mg', 6 'kg'
            (1 year = 1 'a') | (1 'cm' < 1 's') | 1 'Cel' + 1 'K' =>
            1 year ~ 1 'a' and 1 year = 12 months and 1 'cm'.comparable(1 '[in_i]') => true
            (1 'kg' | 1000 'g').count() => 1
            entry[0].resource.value.toQuantity('[degF]') => 99.5 '[degF]'
            """)
    }

    @Test func stringsAndCollections() {
        expect(
            #"""
            '\u002a\'\ud83d\ude00'.toChars() => *, ', 😀
            'abc'.replace('', 'x') | 'abc'.replaceMatches('', 'x') => xaxbxcx, abc
            '11/30'.replaceMatches('(?<m>\\d+)/(\\d+)', '$2.${m}') => 30.11
            'abcabc'.lastIndexOf('bc') | 'é😀x'.indexOf('x') => 4, 2
            '&lt;&#x41;&x'.unescape('html') | '\\"a'.unescape('json') => <A&x, "a
            'a'.encode('base64') | 'zz'.decode('hex') | 'ff'.decode('hex') => YQ==
            (3 | 1 | 2).aggregate(iif($total.empty() or $this < $total, $this, $total)) => 1
            (1 | 2) ~ (2 | 1) and ((1 | 2) = (2 | 1)).not() and (1 in {}).not() => true
            1.combine(1).intersect(1).count() | 1.combine(1).exclude(2).count() => 1, 2
            ({} implies true) | ({} implies false) | ({} and false) => true, false
            """#)
    }

    @Test func referencesResolveInTheirResource() {
        expect(
            """
            entry[0].resource.subject.resolve().name.given.first() => Ada
            entry[0].resource.device.resolve().type().name => Device
            entry[0].resource.performer.resolve().name => Lab
            entry[0].resource.performer.where(resolve() is Practitioner).reference => Practitioner/x
            entry[0].resource.performer.where(resolve() is Organization).reference => urn:uuid:1
            entry[0].resource.issued.select(id | hasValue()) => i, false
            entry.resource.select(conformsTo(%`ext-Organization`)) => false, false, true
            entry[0].resource.conformsTo(%`ext-Observation`) => false
            """)
    }

    @Test func callbackResolvesTheRest() throws {
        var options = FHIRPathOptions()
        var asked: [String] = []
        options.resolve = {
            asked.append($0)
            return try JSONDocument(parsing: #"{"resourceType":"Practitioner","id":"x"}"#).root
        }
        _ = try evaluate("entry.resource.performer.where(resolve() is Patient)", options)
        #expect(asked.isEmpty)
        #expect(try evaluate("entry.resource.performer.resolve().id", options).map(\.text) == ["x"])
        #expect(asked == ["Practitioner/x"])
    }

    @Test func resultsKnowTypeAndLocation() throws {
        let found = try evaluate("entry.resource.select(value.value | name.given[1])")
        #expect(found.map(\.typeName) == ["decimal", "string"])
        #expect(found.map(\.text) == ["37.50", nil])
        #expect(
            found.map(\.node?.location) == [
                "Bundle.entry[0].resource.value.ofType(Quantity).value",
                "Bundle.entry[1].resource.name[0].given[1]",
            ])
    }

    @Test func errorsHaveKindAndPosition() {
        let cases: [(String, FHIRPathError.Kind, Int?)] = [
            ("entry.", .syntax, 7), ("1 /* open", .syntax, 3), ("'open", .syntax, 1),
            ("@2023-02-30", .syntax, 1), ("@T14:34:28Z", .syntax, 11), ("", .syntax, 1),
            ("entry.nothing()", .semantic, 7), ("entry.where()", .semantic, 7),
            ("entry.fulUrl", .semantic, 7), ("'a' - 'b'", .semantic, 5),
            ("Patient.id", .semantic, 1),
            ("entry.single()", .evaluation, 7), ("1 < 'a'", .evaluation, 3), ("%x", .evaluation, 1),
            ("(true | 'a').allTrue()", .evaluation, 14), ("'a'.matches('(')", .evaluation, 5),
            ("conformsTo('http://a.example')", .evaluation, 1),
            (String(repeating: "(", count: 5000), .limit, 101),
            (String(repeating: "-", count: 5000), .limit, 101),
            ("1" + String(repeating: "+1", count: 200), .limit, 200),
            (String(repeating: " ", count: 20_000), .limit, nil),
        ]
        for (text, kind, position) in cases {
            let error = #expect(throws: FHIRPathError.self, "\(text.prefix(30))") {
                try evaluate(text)
            }
            #expect(error?.kind == kind && error?.position == position, "\(text.prefix(30))")
        }
    }

    @Test(arguments: [
        "1.repeat($this + 1)", "'ab'.repeat($this + $this)", "'ab'.repeat(replace('', $this))",
        "descendants().aggregate($total.combine($total), 1)",
    ])
    func runawayEvaluationIsStopped(_ text: String) {
        var options = FHIRPathOptions()
        options.stepsMax = 10_000
        #expect(#expect(throws: FHIRPathError.self) { try evaluate(text, options) }?.kind == .limit)
    }
}
