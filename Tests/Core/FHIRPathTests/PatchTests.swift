import FHIR
import FHIRPath
import Testing

@Suite struct PatchTests {
    private static let patient = """
        {"resourceType":"Patient","extension":[{"url":"u","valueDecimal":1.50e0}],\
        "name":[{"given":["A","B"],"_given":[null,{"id":"b"}]}],"deceasedBoolean":false,\
        "maritalStatus":{"text":"x"}}
        """

    private static func operation(_ type: String, _ path: String, _ parts: String...) -> String {
        let all = [
            #""name":"type","valueCode":"\#(type)""#, #""name":"path","valueString":"\#(path)""#,
        ]
        return #"{"name":"operation","part":[{"# + (all + parts).joined(separator: "},{") + "}]}"
    }

    private static func add(_ path: String, _ name: String, _ value: String) -> String {
        operation(
            "add", path, #""name":"name","valueString":"\#(name)""#, #""name":"value","# + value)
    }

    private static func insert(_ path: String, at index: Int, _ value: String) -> String {
        operation(
            "insert", path, #""name":"index","valueInteger":\#(index)"#, #""name":"value","# + value
        )
    }

    private static func replace(_ path: String, _ value: String) -> String {
        operation("replace", path, #""name":"value","# + value)
    }

    private func apply(_ operations: String) throws -> String {
        let patch = try JSONDocument(
            parsing: #"{"resourceType":"Parameters","parameter":[\#(operations)]}"#)
        let bytes = try FHIRPathPatch.apply(
            patch.root, to: JSONDocument(parsing: Self.patient).root)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Operations, a part of the patient, and what they turn it into.
    private static let changes: [(String, String, String)] = [
        (operation("delete", "Patient.gender"), "false", "false"),
        (operation("delete", "Patient.deceasedDateTime"), "false", "false"),
        (
            operation("delete", "Patient.name.given[1]"), #"["A","B"],"_given":[null,{"id":"b"}]"#,
            #"["A"]"#
        ),
        (operation("delete", "Patient.name.given[1].id"), #","_given":[null,{"id":"b"}]"#, ""),
        (operation("delete", "maritalStatus.text"), #","maritalStatus":{"text":"x"}"#, ""),
        (
            operation("delete", "maritalStatus.text") + ","
                + add("maritalStatus", "text", #""valueString":"y""#), #""x""#, #""y""#
        ),
        (
            insert("Patient.name.given", at: 0, #""valueString":"C""#),
            #"["A","B"],"_given":[null,"#, #"["C","A","B"],"_given":[null,null,"#
        ),
        (
            insert("Patient.name.prefix", at: 0, #""valueString":"Dr""#), #""b"}]"#,
            #""b"}],"prefix":["Dr"]"#
        ),
        (
            operation(
                "move", "name.given", #""name":"source","valueInteger":1"#,
                #""name":"destination","valueInteger":0"#),
            #"["A","B"],"_given":[null,{"id":"b"}]"#, #"["B","A"],"_given":[{"id":"b"},null]"#
        ),
        (
            replace("Patient.deceased", #""valueDateTime":"2020""#), #""deceasedBoolean":false"#,
            #""deceasedDateTime":"2020""#
        ),
        (
            add(
                "Patient.deceased", "extension",
                #""part":[{"name":"url","valueUri":"v"},{"name":"value","valueDecimal":0.10}]"#),
            "false", #"false,"_deceasedBoolean":{"extension":[{"url":"v","valueDecimal":0.10}]}"#
        ),
    ]

    @Test func onlyTheTargetChanges() throws {
        for (operations, old, new) in Self.changes {
            #expect(try apply(operations) == Self.patient.replacing(old, with: new))
        }
    }

    private static let refusals: [(String, FHIR.Issue.Code)] = [
        (operation("copy", "Patient"), .invalid), (operation("delete", "name."), .invalid),
        (operation("replace", "maritalStatus"), .invalid),
        (operation("delete", "Patient.brithDate"), .invalid),
        (operation("delete", "Person.name"), .invalid),
        (add("Patient", "nickname", #""valueString":"x""#), .invalid),
        (add("Patient", "name", #""valueString":"x""#), .invalid),
        (add("Patient", "deceased", #""valueBoolean":true"#), .processing),
        (operation("delete", "name.given"), .processing),
        (operation("delete", "Patient"), .processing),
        (operation("delete", "1"), .processing),
        (operation("delete", "name.given.where(matches('A'))"), .processing),
        (replace("gender", #""valueCode":"male""#), .processing),
        (insert("name.given", at: 3, #""valueString":"C""#), .processing),
        (insert("maritalStatus", at: 0, #""valueString":"C""#), .processing),
        (Array(repeating: "{}", count: 1001).joined(separator: ","), .tooCostly),
    ]

    @Test func badPatchesAreRefused() {
        for (operations, code) in Self.refusals {
            #expect(
                #expect(throws: FHIR.Issue.self) { try apply(operations) }?.code == code,
                "\(operations)")
        }
    }
}
