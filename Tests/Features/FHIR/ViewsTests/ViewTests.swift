import FHIR
import FHIRPath
import Foundation
import TestSupport
import Testing

@testable import Views

/// The table that a view makes of resources.
func table(
    _ view: JSONView, _ resources: some Sequence<JSONView>, _ format: TableFormat = .csv
) throws -> String {
    let view = try ViewDefinition(view)
    var writer = TableWriter(columns: view.columns, format: format)
    for resource in resources {
        for row in try view.rows(of: resource) { try writer.append(row) }
    }
    return String(decoding: writer.finish(), as: UTF8.self)
}

func json(_ text: String) throws -> JSONView { try JSONDocument(parsing: text).root }

/// A view of one column, `v`.
func view(_ type: String, _ path: String, _ more: String = "", column: String = "") -> String {
    #"{"resource":"\#(type)","select":[{"column":[{"name":"v","path":"\#(path)"\#(column)}]}]"#
        + more + "}"
}

@Suite struct ViewTests {
    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func theOfficialSuitePasses() throws {
        var count = 0
        for file in SharedData.files("vectors/sql-on-fhir") {
            let suite = try JSONDocument(parsing: SharedData.bytes(file)).root
            let resources = try #require(suite["resources"]).elements
            for test in try #require(suite["tests"]).elements {
                let title: Comment = "\(file.lastPathComponent): \(test["title"]?.string ?? "")"
                let view = try #require(test["view"])
                count += 1
                guard let expected = test["expect"] else {
                    #expect(throws: ViewError.self, title) { try table(view, resources) }
                    continue
                }
                let rows = try json(table(view, resources, .json))
                #expect(Self.sorted(rows) == Self.sorted(expected), title)
                if let columns = test["expectColumns"]?.elements.map(\.string) {
                    #expect(try ViewDefinition(view).columns == columns, title)
                }
            }
        }
        #expect(count >= 107)
    }

    /// The suite fixes neither the order of rows nor that of their members.
    private static func sorted(_ rows: JSONView) -> [String] {
        func text(_ value: JSONView) -> String {
            switch value.kind {
            case .array: "\(value.elements.map(text))"
            case .object: "\(value.members.map { text($0.key) + text($0.value) }.sorted())"
            case .number: "\(value.numberText.flatMap(Double.init) ?? .nan)"
            default: value.string?.debugDescription ?? "\(value.bool as Any)"
            }
        }
        return rows.elements.map(text).sorted()
    }

    private static let resources = """
        [{"resourceType":"Patient","id":"ada","gender":"female","birthDate":"1984-02",
          "deceasedBoolean":false,"_active":{"id":"unknown"},
          "name":[{"use":"maiden","family":"Berg"},
            {"use":"official","family":"Oduya","given":["Ada",null,"Linn"],
             "_given":[null,{"id":"unknown"},null]}],
          "contained":[{"resourceType":"Practitioner","id":"gp","name":[{"family":"Roy"}]}],
          "generalPractitioner":[{"reference":"#gp"},{"display":"Dr Who"},
            {"reference":"Practitioner/a_1/_history/2"},{"reference":"Practitioner?name=x/y"},
            {"reference":"https://x.example/fhir/Organization/b"},{"reference":"urn:uuid:1"}]},
         {"resourceType":"Patient","id":"bo","gender":"male","deceasedBoolean":true},
         {"resourceType":"Observation","valueQuantity":{"value":-2.50},
          "effectivePeriod":{"start":"2021","end":"2021-03-04"}},
         {"resourceType":"Condition","onsetDateTime":"2019-05-06"},
         {"resourceType":"Location","hoursOfOperation":[{"openingTime":"08:15:00"}]}]
        """

    private static let constants = """
        ,"constant":[{"name":"use","valueString":"official"},{"name":"second","valueInteger":1},
        {"name":"dead","valueBoolean":true},{"name":"big","valueInteger64":"9000000000"}]
        """

    @Test(arguments: [
        ("Observation", "value.ofType(Quantity).value", "-2.50"),
        ("Observation", "value.ofType(Quantity).value.lowBoundary()", "-2.505"),
        ("Observation", "valueQuantity.value.highBoundary()", "-2.495"),
        ("Observation", "value.ofType(dateTime).lowBoundary()", "null"),
        ("Observation", "effective.lowBoundary()", #""2021-01-01T00:00:00.000+14:00""#),
        ("Observation", "effective.highBoundary()", #""2021-03-04T23:59:59.999-12:00""#),
        ("Observation", "effective", #"{"start":"2021","end":"2021-03-04"}"#),
        ("Condition", "onset.lowBoundary()", #""2019-05-06T00:00:00.000+14:00""#),
        ("Condition", "onset.highBoundary()", #""2019-05-06T23:59:59.999-12:00""#),
        ("Location", "hoursOfOperation.openingTime.lowBoundary()", #""08:15:00.000""#),
        ("Location", "hoursOfOperation.openingTime.highBoundary()", #""08:15:00.999""#),
        ("Location", "1.0.lowBoundary()", "0.95"), ("Location", "1.0.highBoundary()", "1.05"),
        ("Location", "(7 - 1) * 2 / 8", "1.5"), ("Location", "1 <= 1 and 2 > 1.5", "true"),
        ("Patient", "name.exists(use = %use and family = 'Oduya')", "true false"),
        ("Location", "%big + 1", "9000000001"),
        ("Patient", "birthDate.lowBoundary()", #""1984-02-01" null"#),
        ("Patient", "birthDate.highBoundary()", #""1984-02-29" null"#),
        ("Patient", "name.given.join('/')", #""Ada/Linn" """#),
        ("Patient", "name.given.join('')", #""AdaLinn" """#),
        ("Patient", "name.given.join()", #""AdaLinn" """#),
        ("Patient", "name.where(use = %use).family", #""Oduya" null"#),
        ("Patient", "name[%second].family", #""Oduya" null"#),
        ("Patient", "active", "null null"),
        ("Patient", "contained.ofType(Practitioner).name.family", #""Roy" null"#),
        ("Patient", "generalPractitioner.getReferenceKey().join(',')", #""a_1,b" """#),
        ("Patient", "generalPractitioner.getReferenceKey(Practitioner)", #""a_1" null"#),
        ("Patient", "generalPractitioner.getReferenceKey('Organization')", #""b" null"#),
        ("Practitioner", "id", ""),
    ])
    func aColumnHasItsValue(type: String, path: String, values: String) throws {
        let rows = try table(
            json(view(type, path, Self.constants)), json(Self.resources).elements, .ndjson)
        #expect(rows == values.split(separator: " ").map { #"{"v":\#($0)}"# + "\n" }.joined())
    }

    @Test(arguments: [
        ("gender = 'female' and deceased.ofType(boolean) = false", "ada\n"),
        ("gender = 'male' and deceased.ofType(boolean) = false", ""),
        ("gender = 'male' or deceased.ofType(boolean) = false", "ada\nbo\n"),
        ("(gender = 'female').not()", "bo\n"), ("deceased", "bo\n"), ("active", ""),
        ("deceased.ofType(boolean).exists() and deceased.ofType(boolean) = %dead", "bo\n"),
        ("name.where(use = %use).exists()", "ada\n"),
    ])
    func whereSelectsResources(path: String, ids: String) throws {
        let filtered = view("Patient", "id", Self.constants + #","where":[{"path":"\#(path)"}]"#)
        #expect(try table(json(filtered), json(Self.resources).elements) == "v\n" + ids)
    }

    @Test func constantsReachIterationsAndUnions() throws {
        let definition = """
            {"resource":"Patient","select":[{"column":[{"path":"id"}],"unionAll":[
              {"forEach":"name.where(use = %use)","column":[{"name":"v","path":"family"}]},
              {"forEach":"name.where(use != %use).family.upper()",
               "column":[{"name":"v","path":"$this & %resource.gender"}]}]}]\(Self.constants)}
            """
        #expect(
            try table(json(definition), json(Self.resources).elements)
                == "id,v\nada,Oduya\nada,BERGfemale\n")
    }

    private static func selecting(_ select: String) -> String {
        #"{"resource":"Patient","select":[{"column":[{"path":"id"}]},\#(select)]}"#
    }

    private static let refusals: [(view: String, message: String)] = [
        ("{}", "resource: expected a resource type"),
        (#"{"resourceType":"Patient"}"#, "expected a ViewDefinition"),
        (#"{"resource":"Patient"}"#, "select: expected 1 to 1600 columns"),
        (view("patient", "id"), "Patient"),
        (selecting(#"{"forEach":"@@"}"#), "select[1].forEach: invalid date"),
        (selecting(#"{"forEach":1}"#), "select[1].forEach: expected a FHIRPath expression"),
        (selecting(#"{"foreach":"name"}"#), "unknown element foreach"),
        (selecting(#"{"forEach":"name","repeat":["name"]}"#), "only one of"),
        (selecting(#"{"repeat":["$this"]}"#), "the repeat does not end"),
        (selecting(#"{"column":[{"path":"id"}]}"#), "the column id is defined twice"),
        (selecting(#"{"column":[{"name":"=1","path":"id"}]}"#), "column[0].name: expected a name"),
        (selecting(#"{"forEach":"name.where(use = %other)"}"#), "no constant %other"),
        (
            selecting(
                Array(repeating: #"{"forEach":"descendants()"}"#, count: 9).joined(separator: ",")),
            "more than 2000000 cells"
        ),
        (view("Patient", "id", #","constant":[{"name":"use"}]"#), "expected one value"),
        (view("Patient", "id", #","constant":[{"name":"d","valueDate":"x"}]"#), "valid value"),
        (view("Patient", "id", #","where":[{"path":"name[0].family"}]"#), "found string"),
        (view("Patient", "id", #","where":[{"path":"name.family"}]"#), "found 2 values"),
        (view("Patient", "name.family"), "the column v has 2 values"),
        (view("Patient", "link.other.getReferenceKey(Human)"), "expected a resource type"),
    ]

    @Test(arguments: refusals)
    func aFaultyViewIsRefused(view: String, message: String) throws {
        let error = #expect(throws: ViewError.self) {
            try table(json(view), json(Self.resources).elements)
        }
        #expect(error?.description.contains(message) == true, "\(error as Any)")
    }

    /// Paths with a known input type take shortcuts, which must change no result.
    @Test(arguments: [
        "name.given", "Patient.name.family", "active", "deceased", "deceased.ofType(boolean)",
        "deceasedBoolean", "deceased.ofType(dateTime)", "name.where(use = 'official').given[1]",
        "name.where(use = 'official').family", "name.where(given = 'Ada')", "contained.id",
        "telecom.where(system = 'phone').value", "address.where(city = 'Oslo').line",
        "extension('a').value.ofType(Quantity).value", "extension('a').value", "name.nickname",
        "extension.where(url = 'b').value.ofType(string)", "birthDate.extension('a').value",
        "generalPractitioner.resolve().name.family", "gender.exists() and name.family.empty()",
    ])
    func shortcutsAgreeWithTheEvaluator(path: String) throws {
        let odd = try json(
            """
            {"resourceType":"Patient","name":[null,{"use":["official"],"family":["A","B"]},7],
             "extension":[{"url":"a","valueAge":{"value":1}},{"url":"b","valueCode":"c"},
               {"url":"a","valueQuantity":{"value":2}},{"url":"b","valueString":"s"}],
             "telecom":{"system":"ph\\u006fne","value":"1"},"_gender":{"id":"g"},
             "address":[{"city":"Oslo","line":["x",null,"y"]},{"line":["z"]}],
             "_birthDate":{"extension":[{"url":"a","valueTime":"01:02:03"}]}}
            """)
        let direct = try ViewPath(path, dialect: ViewDialect(), inputType: "Patient")
        let plain = try FHIRPathExpression(path)
        func text(_ values: [FHIRPathValue]) -> [String] {
            values.map { "\($0.typeName) \($0.text as Any) \($0.node?.json?.range as Any)" }
        }
        for resource in try json(Self.resources).elements.prefix(2) + [odd] {
            let node = try #require(FHIRPathNode(resource: resource))
            let evaluator = ViewPathEvaluator(resource: node, keys: ViewKeys(), options: .init())
            let found = try evaluator.evaluate(direct, on: .node(node), rowIndex: 0)
            #expect(try text(found) == text(plain.evaluate(on: node)))
        }
    }

    @Test func otherExpressionsLackTheFunctionsOfViews() {
        #expect(throws: FHIRPathError.self) { try FHIRPathExpression("getResourceKey()") }
    }

    @Test(arguments: [
        (#""valueString":"\u0040A1""#, #""'@A1""#), (#""valueInteger":-7"#, "-7"),
        (#""valueString":"Ängel a=b""#, "Ängel a=b"), (#""valueBoolean":false"#, "false"),
        (#""valueString":"a,\"b\"\nc""#, "\"a,\"\"b\"\"\nc\""), (#""id":"none""#, #""""#),
        (#""valueRange":{ "low":  {"value":-1e2}}"#, #""{""low"":{""value"":-1e2}}""#),
    ])
    func eachKindOfValueHasItsCSVCell(element: String, cell: String) throws {
        let resource = try json(#"{"resourceType":"Observation",\#(element)}"#)
        #expect(try table(json(view("Observation", "value")), [resource]) == "v\n\(cell)\n")
    }
}
