import FHIR
import LedgerCore
import Testing

@testable import NodeTestSupport

/// A hospital with a doctor, two patients and the questionnaire `review`.
struct FormStage {
    let hospital: TestMember
    let doctor: TestPerson
    let ada: TestPerson
    let ben: TestPerson

    let core = "http://hl7.org/fhir/StructureDefinition/"
    let sdc = "http://hl7.org/fhir/uv/sdc/StructureDefinition/sdc-questionnaire-"
    let form = "/care/patients/ada/questionnaires/review"
    let usual = ["version": "1", "source": "staff", "time": "2024-05-01T10:00:00+02:00"]

    init(_ hospital: TestMember) async throws {
        self.hospital = hospital
        doctor = try await hospital.enrol(.practitioner, name: "Dr. Lee")
        ada = try await hospital.enrolPatient("ada", #","birthDate":"1980-02-03""#)
        ben = try await hospital.enrolPatient("ben")
        try await hospital.put(
            "ValueSet", "sides",
            """
            ,"url":"urn:sides","status":"active","compose":{"include":[{"system":"urn:side",
            "concept":[{"code":"l","display":"Left"},{"code":"r","display":"Right"}]}]}
            """)
        let scale = [0, 3].map {
            """
            {"valueCoding":{"code":"s\($0)"},
            "extension":[{"url":"\(core)ordinalValue","valueDecimal":\($0)}]}
            """
        }.joined(separator: ",")
        try await store(
            "review",
            """
            \(measure("weight", "29463-7", "kg")),\(measure("potassium", "2823-3", "mmol/L")),
            {"linkId":"bp","type":"group","code":[{"system":"http://loinc.org","code":"85354-9"}],
              "item":[\(measure("high", "8480-6", "mm[Hg]")),
                \(measure("low", "8462-4", "mm[Hg]"))]},
            {"linkId":"pain","type":"boolean","required":true,"text":"\(TestPerson.markup)"},
            {"linkId":"side","type":"open-choice","required":true,"repeats":true,
              "answerValueSet":"urn:sides","code":[{"code":"side"}],
              "enableWhen":[{"question":"pain","operator":"=","answerBoolean":true}]},
            {"linkId":"drug","type":"group","repeats":true,"item":[
              {"linkId":"name","type":"string","required":true,"maxLength":9},
              {"linkId":"doses","type":"integer"},{"linkId":"at","type":"time",
                "enableWhen":[{"question":"doses","operator":">","answerInteger":2}]}]},
            {"linkId":"scale","type":"group","item":[
              {"linkId":"a","type":"choice","answerOption":[\(scale)]},
              {"linkId":"b","type":"choice","answerOption":[\(scale)]}]},
            {"linkId":"sum","type":"integer","code":[{"code":"sum"}],"extension":[
              {"url":"\(sdc)calculatedExpression","valueExpression":{"language":"text/fhirpath",
              "expression":"%resource.item.where(linkId='scale').item.answer.weight().sum()"}}]}
            """)
    }

    func measure(_ id: String, _ code: String, _ unit: String) -> String {
        """
        {"linkId":"\(id)","text":"\(id)","type":"decimal",
        "code":[{"system":"http://loinc.org","code":"\(code)"}],
        "extension":[{"url":"\(core)questionnaire-unit",
          "valueCoding":{"system":"http://unitsofmeasure.org","code":"\(unit)"}}]}
        """
    }

    func store(_ id: String, mode: String = "random", _ items: String) async throws {
        try await hospital.put(
            "Questionnaire", id,
            """
            ,"url":"urn:\(id)","title":"Form \(id)","status":"active","item":[\(items)],
            "extension":[{"url":"\(sdc)observationExtract","valueBoolean":true},
              {"url":"\(sdc)entryMode","valueCode":"\(mode)"}]
            """)
    }

    func answers(_ more: [String: String]) -> [String: String] {
        usual.merging(["q-pain": "false"]) { $1 }.merging(more) { $1 }
    }

    /// The response whose page has a path.
    func response(_ page: String) -> String {
        "QuestionnaireResponse/\(page.split(separator: "/").last ?? "")"
    }
}
