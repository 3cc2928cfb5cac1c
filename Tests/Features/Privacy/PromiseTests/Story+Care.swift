import Releases
import ReleasesContract
import AccessAudit
import AccessPolicy
import ClientKit
import ChainStore
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import SearchIndex
import Testing

@testable import Inbox
@testable import NodeTestSupport

/// What Ada is given in the course of her care.
extension Story {
    /// The number by which imports name her.
    static let number = "A-470011"
    private static let nationalNumber =
        #"{"system":"http://hl7.org/fhir/sid/us-ssn","value":"471-10-8150"}"#

    private func identifiers(_ reader: Reader, _ more: String...) -> String {
        let own = #"{"system":"urn:cairn:person","value":"\#(self[reader].id)"}"#
        return #""identifier":[\#(([own] + more).joined(separator: ","))]"#
    }

    func registerPatients() async throws {
        let name = marker("her name")
        let street = marker("her address")
        self.name = "\(name)"
        let patient = try await create(
            "Patient",
            identifiers(
                .ada, Self.nationalNumber, #"{"system":"urn:oid:1.2.3","value":"\#(Self.number)"}"#)
                + #","name":[{"family":"Reed","given":["Ada","\#(name)"]}],"gender":"female","#
                + #""birthDate":"1980-02-03","address":[{"line":["\#(street)"],"state":"North"}]"#)
        ada = patient.id
        ben = try await create(
            "Patient", identifiers(.ben) + #","name":[{"family":"Moss","given":["Ben"]}]"#
        ).id
        _ = try await create(
            "RelatedPerson",
            identifiers(.guardian) + #","patient":{"reference":"\#(patient)"},"#
                + #""period":{"end":"2999-01-01"},"relationship":[{"coding":[{"code":"GUARD","#
                + #""system":"http://terminology.hl7.org/CodeSystem/v3-RoleCode"}]}]"#)
        // Her Patient goes with an order, and name and address with a case report.
        let exempt = Set.treating(at: .clinic) + .treating(at: .office)
        let shown = [(Reader.ada, "/fhir/\(patient)"), (.specialist, "/fhir/\(patient)")]
        add(
            Promise(
                marker: street, record: patient, readers: .readers(of: "Patient") + exempt,
                exempt: exempt, shown: shown))
        // She has signed a policy, and a privacy officer sees whom a suspicious read concerns.
        let officers = Set(Place.allCases.map { Reader(place: $0, role: .privacyOfficer) })
        add(
            Promise(
                marker: name, record: patient,
                readers: .readers(of: "Patient") + exempt + officers + [.insurer],
                exempt: exempt + officers + [.insurer], shown: shown))
        for marker in markers("a result") {
            let record = try await create(
                "Observation",
                subject + #","status":"final","code":{"text":"Culture"},"valueString":"\#(marker)""#
                    + #","category":[{"coding":[{"code":"laboratory"}]}]"#)
            add(marker, in: record)
        }
        paths += ["/fhir?_type=Observation,Condition,Patient", "/fhir/_history?_count=200"]
    }

    func share() async throws {
        for patient in [ada, ben] {
            try await hospital.share(patient: patient, with: self[.clinic])
        }
        try await self[.specialist].wait("/fhir/Patient/\(ada)", for: name)
    }

    /// The clinic's own record of her is linked to the hospital's, and is the clinic's to erase.
    func registerAtClinic() async throws {
        let marker = marker("the clinic's registration")
        let patient = try await create(
            "Patient",
            identifiers(.adaAtClinic, Self.nationalNumber)
                + #","name":[{"family":"Reed","given":["Ada"]}],"gender":"female","#
                + #""birthDate":"1980-02-03","maritalStatus":{"text":"\#(marker)"}"#,
            as: .specialist)
        adaAtClinic = patient.id
        let readers =
            Set.treating(at: .clinic) + [
                .adaAtClinic, .init(place: .clinic, role: .registrationClerk),
            ]
        add(
            Promise(
                marker: marker, record: patient, readers: readers, exempt: readers,
                shown: [(.specialist, "/fhir/\(patient)")], custodian: .clinic,
                remainsAs: "any records that it wrote about the patient"))
        try await self[.specialist].wait("/api/v1/patient-links/\(adaAtClinic)", for: ada)
        paths += [
            "/api/v1/patient-links/\(ada)", "/identity/\(ada)", "/identity/\(adaAtClinic)/\(ada)",
            "/identity/\(ada)/\(ben)", "/fhir/Patient/\(adaAtClinic)/$everything",
            "/patients/\(adaAtClinic)", "/api/v1/network/removals/\(self[.clinic].id)",
        ]
    }

    /// The doctor asks for the clinic's records of her.
    func requestAccess() async throws {
        let form = "/patients/\(ada)/access-request?member=\(self[.clinic].id)"
        try await doctor.wait(form, for: "Send request")
        let request = try await doctor.save(form)
        try await self[.adaAtClinic].wait(request, for: "Waiting")
        paths +=
            [form, request]
            + ["sharing", "access-log", "download"].map { "/patients/\(ada)/\($0)" }
    }

    func chart() async throws {
        let chart = "/care/patients/\(ada)"
        for marker in markers("a note") {
            try await doctor.save(
                chart + "/note", ["type": "11506-3", "text": "\(marker)", "time": now])
            add(marker, in: try await newest("DocumentReference"))
        }
        let forms: [(form: String, type: String, field: String, more: [String: String])] = [
            ("problem", "Condition", "problem", ["certainty": "confirmed"]),
            ("visit", "Encounter", "reason", ["class": "AMB", "clinician": "\(doctor.id)"]),
            ("plan", "CarePlan", "title", ["activities": "Walk"]),
        ]
        for (form, type, field, more) in forms {
            let marker = marker("a \(form)")
            var fields = more.merging([field: "\(marker)"]) { $1 }
            if form != "problem" { fields["time"] = now }
            try await doctor.save("\(chart)/\(form)", fields)
            let record = try await newest(type)
            add(marker, in: record)
            paths.append("/care/\(form)s/\(record.id)")
        }
        let medicine = marker("a home medicine")
        try await doctor.save(chart + "/medicine", ["medicine": "\(medicine)"])
        add(medicine, in: try await newest("MedicationStatement"))
        try await doctor.save(chart + "/allergy", ["substance": "Latex"])
        try await doctor.save(
            chart + "/appointment",
            [
                "reason": "Check", "clinician": "\(doctor.id)", "minutes": "15",
                "time": "2090-03-01T10:00:00+00:00", "mode": "in-person",
            ])
        let question = marker("a referral")
        let referral = try await doctor.save(
            chart + "/referral",
            [
                "to": "\(self[.clinic].id)", "topic": "Lungs", "withoutSummary": "yes",
                "question": "\(question)",
            ])
        add(
            Promise(
                marker: question, record: "ServiceRequest/\(referral.id)",
                readers: .readers(of: "ServiceRequest") + .treating(at: .clinic),
                exempt: .treating(at: .clinic),
                shown: [(.specialist, referral)]))
        paths += [
            "/care/allergies/\(try await newest("AllergyIntolerance").id)",
            "/care/appointments/\(try await newest("Appointment").id)",
            "/care/schedule?day=2090-03-01", "/care/register?from=\(ada)",
        ]
        paths += [
            "appointment", "visit", "document", "note", "vitals", "score", "allergy", "plan",
            "problem", "referral", "opinion", "medicine", "medicines", "stop", "vaccination",
            "death", "hold", "resume",
        ].map { "\(chart)/\($0)" }
    }

    /// The clinic performs the orders, and has them whatever she decides.
    func order() async throws {
        let markers = markers("an order")
        for (marker, test) in zip(markers, ["24321-2", "24331-1", "4548-4"]) {
            let order = try await doctor.save(
                "/new-order/\(ada)",
                [
                    "test": test, "priority": "routine", "performer": "\(self[.clinic].id)",
                    "indication": "\(marker)",
                ])
            add(
                Promise(
                    marker: marker, record: "ServiceRequest/\(order.id)",
                    readers: .readers(of: "ServiceRequest") + .treating(at: .clinic),
                    exempt: .treating(at: .clinic),
                    shown: [(.doctor, order), (.technician, order)]))
            paths += [order + "/result", order + "/cancel"]
        }
        paths.append("/new-order/\(ada)")
        let marker = marker("a critical result")
        let result = try await create(
            "Observation",
            subject + #","status":"final","code":{"text":"\#(marker)"},"#
                + #""interpretation":[{"coding":[{"code":"HH"}]}]"#)
        let page = "/results/\(result)"
        try await doctor.save(page + "/acknowledge", ["seen": doctor.get(page).value("seen")])
        add(
            Promise(
                marker: marker, record: result, readers: .readers(of: "Observation"),
                shown: [(.doctor, page)]))
    }

    /// Staff who may correct the record read what she wrote.
    func requestCorrection() async throws {
        let marker = marker("a correction request")
        let record = try await create(
            "Observation", subject + #","status":"final","code":{"text":"Smoker"}"#)
        try await self[.ada].save("/corrections/\(record)/request", ["text": "\(marker)"])
        let page = try await doctor.wait("/corrections", for: "/corrections/requests/").text
        let request = try #require(page.firstMatch(of: /\/corrections\/requests\/\w+/)).0
        add(
            Promise(
                marker: marker, record: record, readers: .hers + .treating(at: .hospital),
                shown: [(.ada, "/corrections"), (.doctor, String(request))]))
    }

    /// The request has a marker, and the other pages show what the other features have given.
    func requestRefill() async throws {
        let marker = marker("a refill request")
        let record = try await create(
            "MedicationRequest",
            subject + #","status":"active","intent":"order","#
                + #""medicationCodeableConcept":{"text":"Emollient"}"#)
        let form = "/medicines/\(record.id)/refill"
        let page = try await self[.ada].save("/patients/\(ada)" + form, ["text": "\(marker)"])
        add(
            Promise(
                marker: marker, record: record, readers: [.ada] + .clinicians(at: .hospital),
                shown: [(.ada, page), (.doctor, page)]))
        let result = "/test-results/\(try await newest("Observation"))"
        paths += [form, result, "/medicines", "/test-results", "/messages", "/summary"].map {
            "/patients/\(ada)" + $0
        }
    }

    /// She answers herself, and each answer also becomes an Observation.
    func answerQuestionnaire() async throws {
        let questionnaire = try await create(
            "Questionnaire",
            """
            "status":"active","item":[{"linkId":"a","type":"string","code":[{"code":"a"}]}],
            "extension":[{"valueBoolean":true,"url":
            "http://hl7.org/fhir/uv/sdc/StructureDefinition/sdc-questionnaire-observationExtract"}]
            """)
        let list = "/care/patients/\(ada)/questionnaires"
        let form = "\(list)/\(questionnaire.id)"
        for marker in markers("an answer") {
            try await doctor.save(form + "/request")
            let request = "/questionnaire-requests/\(try await newest("Task").id)"
            try await self[.ada].save(request, ["version": "1", "q-a": "\(marker)"])
            let record = try await newest("QuestionnaireResponse")
            let page = "/questionnaire-responses/\(record.id)"
            add(
                Promise(
                    marker: marker, record: record, readers: .readers(of: "Observation"),
                    shown: [
                        (.ada, request), (.doctor, page), (.doctor, "/fhir/\(record)/$extract"),
                    ],
                    alsoIn: [try await newest("Observation")]))
            paths += [list, "\(form)?from=\(record.id)"]
        }
    }

    /// The note of the review is for those who watch over access, and not for her.
    func breakGlass() async throws {
        let marker = marker("a review note")
        let opened = try await hospital.enrol(.practitioner).byOwnKey.post(
            "/api/v1/emergencies",
            form: ["identifier": Self.number, "name": "Reed", "reason": "unconscious"])
        let page = "/emergencies/\(try #require(try opened.json.at("id"), "\(opened.text)"))"
        let officer = self[.privacyOfficer]
        try await officer.wait(page, for: "Justified")
        try await officer.sign(
            officer.post(page, form: ["finding": "justified", "note": "\(marker)"]))
        let readers: Set = [.privacyOfficer, Reader(place: .hospital, role: .auditor)]
        add(
            Promise(
                marker: marker, record: "Patient/\(ada)", readers: readers, exempt: readers,
                shown: [(.privacyOfficer, page)]))
    }

    /// The file itself is fetched by POST, once. The request waits in the approver's inbox.
    func askForRelease() async throws {
        let policy = ReleaseContractCommand.policy(.role(.privacyOfficer), openMs: 0)
        try await hospital.administrator.stamp("release", policy.bytes)
        let card = String(decoding: try SealingCard(doctor.wallet).bytes, as: UTF8.self)
        let plan = try await newest("CarePlan")
        tell(.privacyOfficer, of: plan)
        let body = JSONObject(["record": plan, "card": card])
        let reply = try await doctor.byOwnKey.send("POST", "/api/v1/releases", body: body.bytes)
        var command = WireReleaseCommand()
        command.ask.holder = hospital.id.bytes.field
        command.ask.terms = try #require(try reply.json.at("terms").flatMap(Hex.decode)).field
        command.ask.purpose = "treat"
        command.ask.untilMs = network.nowMs + 3_600_000
        try await doctor.stamp("release", Wire.encode(command))
    }

    /// By mail, which this network cannot send; the route would therefore refuse it.
    func subscribe() async throws {
        var draft = WireSubscription()
        draft.channel = SubscriptionDocument.mail
        draft.endpoint = "mailto:a@home.example"
        draft.patient = ada
        _ = try hospital.node.subscriptions.add(
            draft, about: try hospital.node.subject(ofPatient: ada),
            by: AccessRequest(try doctor.caller, purpose: .treat, workstation: ""))
        let id = try #require(try await doctor.find("Subscription").first?.at("id"))
        paths.append("/fhir/Subscription/$status")
        paths += ["", "/$status", "/$events"].map { "/fhir/Subscription/\(id)\($0)" }
        paths.append("/api/v1/inbox/events?seconds=0")
        // Paused, so that its matches wait in the store through every step.
        let search = try await create(
            "Subscription",
            """
            "status":"off","reason":"x","criteria":"Observation?patient=\(ada)","channel":{
            "type":"rest-hook","endpoint":"https://a.example/","payload":"application/fhir+json"}
            """)
        paths += ["", "/$events"].map { "/fhir/\(search)\($0)" }
    }

    func export() async throws {
        let started = try await doctor.get(
            "/fhir/Patient/$export", headers: ["Prefer": "respond-async"])
        let status = try #require(started.header("content-location"), "\(started.text)")
        let files = try await doctor.wait(status, for: "output").json.items("output")
        paths += ([status] + files.compactMap { $0.at("url") }).map {
            String($0.trimmingPrefix(hospital.url))
        }
    }

    static var viewPaths: [String] {
        let view =
            #"{"resourceType":"ViewDefinition","resource":"Observation","select":[{"column":["#
            + #"{"name":"value","path":"value.ofType(string)"}]}]}"#
        let query = view.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? ""
        return ["ViewDefinition/$run", "ViewDefinition/$viewdefinition-run", "$viewdefinition-run"]
            .map { "/fhir/\($0)?viewResource=\(query)" }
    }

    /// At the transaction that registered her.
    func pointAtLedger() async throws {
        let record = try #require(Identifier(hex: ada))
        let place = try #require(try hospital.node.records.index.places(of: record).first).1
        let height = try #require(
            try hospital.node.engine.state.store.transaction(place.transaction)
        ).height
        paths += [
            "transactions/\(place.transaction)", "transactions/\(place.transaction)/proof",
            "blocks/\(height)", "blocks/\(height)/transactions", "state-proof/record/\(ada)",
            "events?blocks=1",
        ].map { "/api/v1/ledger/main/\($0)" }
        paths += ["/api/v1/storage/places?subject=\(ada)", "/api/v1/people/\(self[.ada].id)"]
    }
}
