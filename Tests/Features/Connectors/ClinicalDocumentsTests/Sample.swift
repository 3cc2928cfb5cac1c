import ClinicalDocumentsParser
import FHIR
import LedgerCore

/// Small documents for tests.
enum Sample {
    static let snomed = #"codeSystem="2.16.840.1.113883.6.96""#

    static func cda(_ entries: String..., text: String = "", header: String = "") -> String {
        """
        <ClinicalDocument xmlns="urn:hl7-org:v3" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance">
        <title>Note</title><effectiveTime value="202403011430+0100"/>\(header)
        <recordTarget><patientRole><id root="1.2.3" extension="A-1"/><patient>
        <name><given>Zoë</given><family>Müller</family></name><birthTime value="19800214"/>
        </patient></patientRole></recordTarget>
        <component><structuredBody><component><section><title>Findings</title><text>\(text)</text>
        \(entries.map { "<entry>\($0)</entry>" }.joined())
        </section></component></structuredBody></component></ClinicalDocument>
        """
    }

    static func statement(
        _ template: Int, _ content: String, name: String = "observation", _ attributes: String = ""
    ) -> String {
        """
        <\(name) \(attributes)><templateId root="2.16.840.1.113883.10.20.22.4.\(template)"/>\
        \(content)</\(name)>
        """
    }

    static func act(_ template: Int, status: String = "active", _ inner: String) -> String {
        statement(
            template,
            #"<statusCode code="\#(status)"/><entryRelationship>\#(inner)</entryRelationship>"#,
            name: "act")
    }

    static func problem(_ code: String, _ more: String = "", _ attributes: String = "") -> String {
        statement(4, #"<value xsi:type="CD" code="\#(code)" \#(snomed)/>\#(more)"#, attributes)
    }

    static func result(_ value: String, at time: String = "20240301") -> String {
        statement(2, #"<code code="718-7"/><effectiveTime value="\#(time)"/>\#(value)"#)
    }

    static func ips(_ entries: String...) -> String {
        """
        {"resourceType":"Bundle","type":"document","entry":[
        {"fullUrl":"https://a.example/fhir/Composition/1","resource":{"resourceType":"Composition",
        "status":"final","type":{"coding":[{"system":"http://loinc.org","code":"60591-5"}]},
        "subject":{"reference":"Patient/p"},"date":"2024-03-01","author":[{"display":"Dr. Lind"}],
        "title":"Summary"}},
        {"fullUrl":"https://a.example/fhir/Patient/p","resource":{"resourceType":"Patient","id":"p",
        "identifier":[{"system":"urn:mrn","value":"P-1"}]}}\(entries.map { ",\($0)" }.joined())]}
        """
    }
}

extension ClinicalDocument {
    init(_ text: String, _ format: Format = .cda) throws {
        try self.init(Array(text.utf8), format: format)
    }

    /// Its resources, without the DocumentReference.
    func mapped() throws -> [JSONView] {
        try resources(patient: "Patient/here", attachment: ("Binary/b", "text/xml", 1)) {
            "\(Digest.sha256($0))"
        }.dropLast().map { try JSONDocument(parsing: $0.json.bytes).root }
    }
}
