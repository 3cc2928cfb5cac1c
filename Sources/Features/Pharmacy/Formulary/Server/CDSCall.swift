import CairnKit
import Foundation

/// One call of the site's CDS Hooks service. It sends no name or identifier, and no record that is
/// sensitive or that the caller may not export.
struct CDSCall {
    let service: CDSService
    let context: RouteContext
    /// Also the id of the patient and the user, so that the service cannot link two calls by them.
    private let instance = UUID().uuidString.lowercased()

    private static let name = "The site's decision support service"
    /// A prescriber waits for it.
    private static let deadline = Duration.seconds(5)
    private static let tokenSeconds: UInt64 = 300

    func consult(
        _ medicine: ProposedMedicine, storedAs stored: Set<Identifier>, _ patient: StoredVersion,
        _ profile: MedicationProfile, _ report: inout SafetyReport
    ) async throws {
        guard try context.node.access.refusal(of: service.receiver) == nil else {
            return report.skip(
                "\(Self.name) was not asked.")
        }
        let draft = order(medicine, status: "draft").adding(["id": "draft"])
        var sent = [FoundRecord]()
        var maySend = try isOrdinary(draft)
        for record in stored where try await exportable(record) == nil { maySend = false }
        guard maySend, let found = try await exportable(patient.row.record)
        else {
            return report.skip(
                "\(Self.name) was not asked: this is sensitive or may not be exported.")
        }
        sent.append(found)
        var prefetch = JSONObject(["patient": try person(patient, profile)])
        for (key, entries) in resources(profile) {
            var kept = [JSONObject]()
            for (record, resource) in entries {
                if let found = try await exportable(record), try isOrdinary(resource) {
                    sent.append(found)
                    kept.append(resource)
                } else {
                    report.skip(
                        "\(Self.name) was not sent records that are sensitive "
                            + "or may not be exported."
                    )
                }
            }
            prefetch.add(key, Self.bundle("searchset", kept))
        }
        // The audit events are durable before anything leaves.
        let access = context.node.access
        let asking = try context.reader.request
        let reader = try access.reader(asking, access.trail(), access.records).sending(
            to: service.receiver)
        for found in sent where try !reader.authorize(.export, found, .export) {
            return report.skip("\(Self.name) was not asked: access changed during the check.")
        }
        try await reader.trail.settle(reader.request)
        let request = JSONObject([
            "hook": "order-sign", "hookInstance": instance, "prefetch": prefetch,
            "context": JSONObject([
                "userId": "Practitioner/\(instance)", "patientId": instance,
                "draftOrders": Self.bundle("collection", [draft]),
            ]),
        ])
        guard let answer = try await post(request.bytes) else {
            return report.skip("\(Self.name) did not answer.")
        }
        guard answer.status == 200, let alerts = CDSService.alerts(in: answer.body) else {
            return report.skip("\(Self.name) did not answer with cards (HTTP \(answer.status)).")
        }
        if alerts.contains(nil) { report.skip("\(Self.name) sent a card that could not be read.") }
        for case let alert? in alerts {
            report.alert(alert.kind, alert.severity, alert.text, sent.map(\.row.record))
        }
    }

    private func exportable(_ record: Identifier) async throws -> FoundRecord? {
        guard let found = try context.records.index.found(record: record),
            found.data.sensitivity.isEmpty,
            try context.reader.mayExport(found)
        else { return nil }
        guard found.row.type.hasPrefix("Medication") else { return found }
        // Its Medication may have been labelled since it was written.
        let medicine = try await context.reader.opened(found.row).parsed().reference(
            "medicationReference")
        let classes = try await context.records.classes(ofMedicines: [medicine?.literal ?? ""])
        return classes.isEmpty ? found : nil
    }

    private func isOrdinary(_ resource: JSONObject) throws -> Bool {
        SensitivityLabel(of: try resource.parsed(), by: context.records.sensitivity).codes.isEmpty
    }

    private var subject: JSONObject { .reference("Patient/\(instance)") }

    /// Doses depend on the day of birth only in infancy, and on its month only in childhood.
    private func person(_ patient: StoredVersion, _ profile: MedicationProfile) throws -> JSONObject
    {
        let json = try patient.parsed()
        let years = (profile.ageMonths ?? 0) / 12
        let birth = json["birthDate"]?.string?.prefix(years < 1 ? 10 : years < 19 ? 7 : 4)
        return JSONObject([
            "resourceType": "Patient", "id": instance, "gender": json["gender"]?.string,
            "birthDate": birth.map { String($0) },
        ])
    }

    private func resources(_ profile: MedicationProfile) -> KeyValuePairs<
        String, [(Identifier, JSONObject)]
    > {
        let active = JSONObject([
            "system": "http://terminology.hl7.org/CodeSystem/allergyintolerance-clinical",
            "code": "active",
        ])
        let allergy = JSONObject([
            "resourceType": "AllergyIntolerance", "patient": subject,
            "clinicalStatus": JSONObject(["coding": [active]]),
        ])
        let weight = profile.weight.map { weight in
            let quantity = JSONObject([
                "value": JSONValue.number(weight.kg.short), "unit": "kg", "code": "kg",
                "system": "http://unitsofmeasure.org",
            ])
            let observation = JSONObject([
                "resourceType": "Observation", "status": "final", "subject": subject,
                "code": JSONObject([
                    "coding": [JSONObject.coding("http://loinc.org", "29463-7", "Body weight")]
                ]),
                "effectiveDateTime": weight.atMs.map(FHIRTime.date), "valueQuantity": quantity,
            ])
            return [(weight.record, observation)]
        }
        return [
            "allergies": profile.allergies.map {
                ($0.record, allergy.adding(["code": Self.concept($0.item)]))
            },
            "medications": profile.medicines.map { ($0.record, order($0.item, status: "active")) },
            "weight": weight ?? [],
        ]
    }

    private func order(_ medicine: ProposedMedicine, status: String) -> JSONObject {
        let dose = status == "draft" ? medicine.dose : nil
        return JSONObject([
            "resourceType": "MedicationRequest", "status": status, "intent": "order",
            "subject": subject, "medicationCodeableConcept": Self.concept(medicine),
            "dosageInstruction": dose.map { [JSONObject(["text": $0])] },
        ])
    }

    private static func concept(_ item: ProposedMedicine) -> JSONObject {
        JSONObject([
            "coding": item.codings.map { JSONObject(["system": $0.system, "code": $0.code]) },
            "text": item.name,
        ])
    }

    private static func bundle(_ type: String, _ resources: [JSONObject]) -> JSONObject {
        JSONObject([
            "resourceType": "Bundle", "type": type,
            "entry": resources.map { JSONObject(["resource": $0]) },
        ])
    }

    /// `nil` if no complete answer came in time.
    private func post(_ body: [UInt8]) async throws -> OutsideAnswer? {
        let authenticator = context.handlers.authenticator
        let seconds = context.clock() / 1_000
        let claims = JSONObject([
            "iss": authenticator.address.base(context.call.head), "aud": service.url,
            "iat": seconds,
            "exp": seconds + Self.tokenSeconds, "jti": instance,
        ])
        let token = try service.token ?? authenticator.idTokens.sign(claims.bytes)
        return await withTaskGroup(of: OutsideAnswer?.self) { group in
            group.addTask {
                try? await context.handlers.configuration.outside?.post(
                    service.url, "application/json", body, CDSService.bytesMax, "Bearer \(token)")
            }
            group.addTask {
                try? await Task.sleep(for: Self.deadline)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }
}
