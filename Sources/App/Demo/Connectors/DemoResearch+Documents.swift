import CairnKit
import SampleData

extension DemoResearch {
    /// Imports the discharge summary of Gregor Achterberg's stay at another hospital, and provides
    /// that hospital's later letter by MHD.
    func setUpDocuments() async throws {
        try await layout.step("documents") {
            let patient = SampleStory.patientID(.fibrillation, at: .hospital)
            let client = try layout.client(try .named("doctor"))
            let birth = try await client.get("/fhir/Patient/\(patient)")?["birthDate"]?.string
            try await client.send(
                .post, "/api/v1/imports?patient=\(patient)",
                dischargeSummary(born: birth ?? "").utf8, as: "application/cda+xml")
            try await client.send(
                .post, "/fhir/mhd", letterSubmission(patient, born: birth ?? "").utf8,
                as: "application/fhir+json")
        }
    }

    private func letterSubmission(_ patient: String, born: String) -> String {
        let letter = """
            <ClinicalDocument xmlns="urn:hl7-org:v3"><id root="2.999.7.1.20533"/>
            <title>Follow-up letter</title><effectiveTime value="\(day(-30).filter(\.isNumber))"/>
            \(header(born: born))
            <component><structuredBody><component><section><title>Microbiology</title>
              <text>The blood cultures from the day of admission showed no growth.</text>
            </section></component></structuredBody></component></ClinicalDocument>
            """
        let mhd = "https://profiles.ihe.net/ITI/MHD"
        let uuid = "urn:uuid:6f1c0a52-7d3e-4b89-9c41-00000000000"
        let subject = #""subject":{"reference":"Patient/\#(patient)"},"status":"current""#
        let list = """
            {"resourceType":"List",\(subject),"mode":"working",
              "entry":[{"item":{"reference":"\(uuid)1"}}],
              "identifier":[{"use":"usual","value":"urn:oid:2.999.7.3.1"}],
              "code":{"coding":[{"system":"\(mhd)/CodeSystem/MHDlistTypes",
                "code":"submissionset"}]},
              "extension":[{"url":"\(mhd)/StructureDefinition/ihe-sourceId",
                "valueIdentifier":{"value":"urn:oid:2.999.7"}}]}
            """
        let document = """
            {"resourceType":"DocumentReference",\(subject),
              "masterIdentifier":{"system":"urn:ietf:rfc:3986","value":"urn:oid:2.999.7.1.20533"},
              "description":"Follow-up letter","custodian":{"display":"Lakeside Hospital"},
              "content":[{"attachment":{"contentType":"application/cda+xml","url":"\(uuid)2",
                "title":"Follow-up letter","creation":"\(day(-30))"}}]}
            """
        let binary = JSONObject([
            "contentType": "application/cda+xml", "data": Base64.encode(Array(letter.utf8)),
        ])
        let bundle = JSONObject.transaction([
            .entry("POST", "List", resource: JSONValue.raw(ArraySlice(list.utf8))),
            .entry(
                "POST", "DocumentReference", resource: JSONValue.raw(ArraySlice(document.utf8)),
                fullURL: "\(uuid)1"),
            .creating("Binary", binary, fullURL: "\(uuid)2"),
        ])
        return String(decoding: bundle.bytes, as: UTF8.self)
    }

    private func header(born: String) -> String {
        """
        <recordTarget><patientRole><id root="2.999.7.2" extension="88213"/><patient>
          <name><given>Gregor</given><family>Achterberg</family></name>
          <birthTime value="\(born.filter(\.isNumber))"/></patient></patientRole></recordTarget>
        <author><assignedAuthor><assignedPerson><name>Dr. Ilse Brandt</name></assignedPerson>
          </assignedAuthor></author>
        <custodian><assignedCustodian><representedCustodianOrganization>
          <name>Lakeside Hospital</name>
          </representedCustodianOrganization></assignedCustodian></custodian>
        """
    }

    private func dischargeSummary(born: String) -> String {
        let admitted = day(-41).filter(\.isNumber)
        let discharged = day(-38).filter(\.isNumber)
        let loinc = #"codeSystem="2.16.840.1.113883.6.1""#
        let snomed = #"codeSystem="2.16.840.1.113883.6.96""#
        let template = #"templateId root="2.16.840.1.113883.10.20.22"#
        return """
            <ClinicalDocument xmlns="urn:hl7-org:v3"
              xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance">
            <\(template).1.8"/><id root="2.999.7.1" extension="DS-20417"/>
            <code code="18842-5" \(loinc) displayName="Discharge summary"/>
            <title>Discharge summary</title><effectiveTime value="\(discharged)1130+0100"/>
            \(header(born: born))
            <component><structuredBody>
            <component><section><title>Hospital course</title><text>
              <paragraph>Admitted on holiday with fever and a productive cough. He improved on
              antibiotics and went home on the fourth day.</paragraph>
              <paragraph styleCode="Bold">Please image the chest again in six weeks.</paragraph>
              </text></section></component>
            <component><section><title>Discharge diagnosis</title>
              <text><list><item ID="dx">Community-acquired pneumonia</item></list></text>
              <entry><act classCode="ACT" moodCode="EVN"><\(template).4.33"/>
              <entryRelationship typeCode="SUBJ"><observation classCode="OBS" moodCode="EVN">
                <\(template).4.4"/><statusCode code="completed"/>
                <effectiveTime><low value="\(admitted)"/><high value="\(discharged)"/>
                </effectiveTime><value xsi:type="CD" code="385093006" \(snomed)>
                <originalText><reference value="#dx"/></originalText></value>
              </observation></entryRelationship></act></entry></section></component>
            <component><section><title>Results</title><text><table>
              <thead><tr><th>Test</th><th>Admission</th><th>Discharge</th></tr></thead>
              <tbody><tr><td>C-reactive protein</td><td>142 mg/L</td><td>31 mg/L</td></tr></tbody>
              </table></text>
            \([(admitted, 142), (discharged, 31)].map { date, value in
                """
                <entry><observation classCode="OBS" moodCode="EVN"><\(template).4.2"/>
                  <code code="1988-5" \(loinc) displayName="C-reactive protein"/>
                  <statusCode code="completed"/><effectiveTime value="\(date)0800+0100"/>
                  <value xsi:type="PQ" value="\(value)" unit="mg/L"/></observation></entry>
                """
            }.joined())
            </section></component></structuredBody></component></ClinicalDocument>
            """
    }
}
