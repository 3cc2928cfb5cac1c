import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import Foundation
import LedgerCore
@testable import Models
@testable import NodeTestSupport
import RecordStore
import Testing

/// A doctor at the second member uses the models that the first member's researcher fitted.
struct SecondOpinionSteps {
    private let people: ModelPopulation
    private let risk, level, comparison: FittedModel
    private let member: TestMember
    private let doctor: TestPerson

    init(_ people: ModelPopulation, _ models: [FittedModel]) async throws {
        self.people = people
        member = people.network[1]
        risk = models[0]
        level = models[1]
        comparison = models[2]
        doctor = try await member.enrol(.practitioner, name: "Dr. Roy")
    }

    private var own: [Subject] { people.subjects.filter { $0.number % 3 == 1 } }

    func run() async throws {
        let listed = try await doctor.get("/api/v1/models").json.items("models").map { $0.at("id") }
        #expect(listed.contains(risk.id) && listed.contains(comparison.id))
        let patient = try #require(
            own.first { $0.isMale && $0.hasDiabetes && $0.pressure ?? 999 < 200 && $0.number > 3 })
        try await prediction(patient)
        try await refusals(patient)
        try await reading(patient)
        let page = try await doctor.get("/patients/\(patient.id)")
        #expect(
            page.shows(
                "Ask a model", "Second opinions by software", "Probability", "Expected value",
                "Nodule &lt;5 mm"))
    }

    private func ask(_ model: FittedModel, _ patient: String, as person: TestPerson) async throws
        -> TestReply
    {
        try await person.post(
            "/api/v1/predictions", json: #"{"model":"\#(model.id)","patient":"\#(patient)"}"#)
    }

    /// The stored opinion, after checking whom it and its Provenance name.
    private func opinion(_ reply: TestReply) async throws -> JSONView {
        try #require(reply.status == 201, "\(reply.text)")
        func read(_ name: String) async throws -> JSONView {
            try await doctor.get("/fhir/" + (try reply.json.at(name) ?? "")).json
        }
        let opinion = try await read("opinion")
        let provenance = try await read("provenance")
        let device = try reply.json.at("device")
        let agents = provenance.items("agent")
        #expect(device?.hasPrefix("Device/") == true)
        #expect(opinion.at("performer.reference") ?? opinion.at("device.reference") == device)
        #expect(agents.map { $0.at("who.reference") } == [device, "Practitioner/\(doctor.id)"])
        #expect(provenance.at("target.reference") == (try reply.json.at("opinion")))
        #expect(opinion.at("meta.tag.system") == SecondOpinion.system)
        return opinion
    }

    private func prediction(_ patient: Subject) async throws {
        let officer = try await member.enrol(.privacyOfficer)
        func isLogged() async throws -> Bool {
            try await officer.get("/fhir/AuditEvent?patient=\(patient.id)").shows("\(doctor.id)")
        }
        #expect(try await !isLogged())
        let stored = try await opinion(try await ask(risk, patient.id, as: doctor))
        let inputs = [1, patient.age, 1, patient.pressure ?? 0]
        let expected = 1 / (1 + exp(-inputs.dot(risk.coefficients.map(\.estimate.value))))
        #expect(
            abs((Double(stored.at("prediction.probabilityDecimal") ?? "") ?? -1) - expected) < 1e-4)
        #expect(stored.at("basis.reference") == "Observation/\(patient.id)-1")
        try await people.network.eventually("the use is in the access log", isLogged)

        // What follows from a sensitive record is as sensitive.
        let code = #""code":{"coding":[{"code":"44054006"}]}"#
        try await member.put(
            "Condition", "\(patient.id)-3",
            #",\#(code),"subject":{"reference":"Patient/\#(patient.id)"},"meta":{"security":[{"#
                + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","code":"PSY"}]}"#)
        try await doctor.save("/second-opinions/\(patient.id)", ["model": level.id])
        let second = try await ask(level, patient.id, as: doctor)
        #expect(try await opinion(second).at("valueQuantity.unit") == "%")
        for name in ["opinion", "provenance"] {
            let parts = try #require(try second.json.at(name)).components(separatedBy: "/")
            let found = try member.node.records.index.found(type: parts[0], fhirID: parts[1])
            #expect(found?.data.sensitivity.codes == ["psy"], "\(name)")
        }
        #expect(try await doctor.find("Device").count == 2)

        #expect(stored.at("note.text")?.contains("linked registrations") == false)
        try await member.put(
            "Patient", "duplicate",
            #","link":[{"type":"replaced-by","other":{"reference":"Patient/\#(patient.id)"}}]"#)
        let third = try await opinion(try await ask(risk, patient.id, as: doctor))
        #expect(third.at("note.text")?.contains("linked registrations were not used") == true)
    }

    private func refusals(_ patient: Subject) async throws {
        let woman = try #require(own.first { !$0.isMale })
        let cases = [
            (comparison, patient.id, 422, "gives no predictions"),
            (level, woman.id, 422, "does not apply"),
            (risk, "p16", 422, "no value for Systolic"), (risk, "nobody", 404, "Patient"),
        ]
        for (model, patient, status, words) in cases {
            let reply = try await ask(model, patient, as: doctor)
            #expect(reply.status == status && reply.shows(words), "\(reply.text)")
        }
        #expect(try await ask(risk, "p0", as: people.researcher).status == 403)
        #expect(try await people.researcher.get("/second-opinions/p0").status == 403)
        #expect(try await people.researcher.get("/fhir/Patient/p0").status != 200)
        let other = try await member.enrol(.researcher)
        #expect(try await other.get("/api/v1/models/\(risk.id)").status == 404)
    }

    private func reading(_ patient: Subject) async throws {
        try await member.put(
            "ImagingStudy", "chest",
            #","status":"available","subject":{"reference":"Patient/\#(patient.id)"}"#)
        func send(_ image: String, confidence: Double) async throws -> TestReply {
            try await doctor.post(
                "/api/v1/image-readings",
                json: #"{"image":"\#(image)","program":"Lung CAD","version":"2.1","#
                    + #""finding":"Nodule <5 mm","confidence":\#(confidence)}"#)
        }
        let stored = try await opinion(try await send("ImagingStudy/chest", confidence: 0.00001))
        #expect(stored.at("derivedFrom.reference") == "ImagingStudy/chest")
        #expect(stored.at("device.display") == "Lung CAD 2.1" && stored["performer"] == nil)
        #expect(try await send("ImagingStudy/chest", confidence: 80).status == 400)
        #expect(try await send("Patient/\(patient.id)", confidence: 1).status == 422)
    }
}
