import CairnKit
import SampleData

extension DemoStory {
    /// The doctor stores a questionnaire, and asks the main patient to fill it in.
    func askQuestionnaire() async throws {
        let doctor = try DemoUser.named("doctor")
        let client = try layout.client(doctor)
        let task = """
            {"resourceType":"Task","id":"diabetes-review","status":"requested","intent":"order",
            "code":{"coding":[{"system":"http://hl7.org/fhir/uv/sdc/CodeSystem/temp",
              "code":"complete-questionnaire","display":"Complete Questionnaire"}]},
            "description":"Before your diabetes review",
            "input":[{"type":{"coding":[{"system":"http://hl7.org/fhir/uv/sdc/CodeSystem/temp",
              "code":"questionnaire"}]},"valueCanonical":"urn:cairn:demo:diabetes-review|1"}],
            "for":{"reference":"Patient/\(SampleStory.patientID(.main, at: .hospital))"},
            "requester":{"display":"\(doctor.name)",
              "identifier":{"system":"urn:cairn:person","value":"\(doctor.person)"}}}
            """
        for (type, json) in [("Questionnaire", Self.questionnaire), ("Task", task)] {
            let target = "/fhir/\(type)/diabetes-review"
            guard try await client.get(target) == nil else { continue }
            try await client.send(.put, target, json.utf8, as: "application/fhir+json")
        }
    }

    private static let core = "http://hl7.org/fhir/StructureDefinition/"
    private static let sdc = "http://hl7.org/fhir/uv/sdc/StructureDefinition/sdc-questionnaire-"

    private static func measured(
        _ loinc: String, _ name: String, _ unit: String, _ category: String
    ) -> String {
        """
        "type":"decimal",
        "code":[{"system":"http://loinc.org","code":"\(loinc)","display":"\(name)"}],
        "extension":[{"url":"\(core)questionnaire-unit",
          "valueCoding":{"system":"http://unitsofmeasure.org","code":"\(unit)"}},
          {"url":"\(sdc)observation-extract-category","valueCodeableConcept":{"coding":[{
            "system":"http://terminology.hl7.org/CodeSystem/observation-category",
            "code":"\(category)"}]}}]
        """
    }

    private static let scale = ["Easy", "Sometimes hard", "Mostly hard"].enumerated().map {
        """
        {"valueString":"\($1)","extension":[{"url":"\(core)ordinalValue","valueDecimal":\($0)}]}
        """
    }.joined(separator: ",")

    private static let questionnaire = """
        {"resourceType":"Questionnaire","id":"diabetes-review","status":"active","version":"1",
        "url":"urn:cairn:demo:diabetes-review","title":"Before your diabetes review",
        "description":"Written for the demo. Its score is not clinically validated.",
        "extension":[{"url":"\(sdc)observationExtract","valueBoolean":true}],
        "item":[
        {"linkId":"home","type":"group","text":"At home","item":[
          {"linkId":"weight","text":"What did you weigh today?",
            \(measured("29463-7", "Body weight", "kg", "vital-signs"))},
          {"linkId":"meter","type":"boolean","required":true,
            "text":"Have you measured your blood sugar today?"},
          {"linkId":"sugar","text":"What did the meter show?","required":true,
            "enableWhen":[{"question":"meter","operator":"=","answerBoolean":true}],
            \(measured("2339-0", "Glucose", "mg/dL", "laboratory"))}]},
        {"linkId":"routine","type":"group","text":"In the last month","item":[
          {"linkId":"doses","type":"choice","required":true,"answerOption":[\(scale)],
            "text":"How was it to take your medicines on time?"},
          {"linkId":"meals","type":"choice","required":true,"answerOption":[\(scale)],
            "text":"How was it to eat as you had planned?"}]},
        {"linkId":"score","type":"integer","text":"Routine difficulty (0 to 4)",
          "code":[{"system":"urn:cairn:demo","code":"routine-difficulty"}],
          "extension":[{"url":"\(core)questionnaire-hidden","valueBoolean":true},
            {"url":"\(sdc)calculatedExpression","valueExpression":{"language":"text/fhirpath",
            "expression":"%resource.item.where(linkId='routine').item.answer.weight().sum()"}}]},
        {"linkId":"topic","type":"string","repeats":true,
          "text":"What would you like to talk about?"}]}
        """
}
