import FHIR

extension Scene {
    /// Duration of a prescription for a long-term medicine.
    static let lastingDays = 365

    /// Prescribes.
    ///
    /// - Parameters:
    ///   - condition: Why: a Condition's reference.
    ///   - results: The results that led to it.
    ///   - days: How long it is taken.
    /// - Returns: The MedicationRequest's reference.
    @discardableResult
    func prescribe(
        _ medicine: Medicine, for condition: String?, because results: [String] = [],
        days: Int = lastingDays
    ) -> String {
        let lastDay = day + days
        let earlier = chart.prescription(medicine)
        let members: JSONValue = [
            "status": .string(status(lastDay)), "intent": "order",
            "category": [.concept(.dispensing, "community", "Community")],
            "medicationCodeableConcept": medicine.json, "subject": chart.subjectJSON,
            "encounter": .reference(encounter),
            "supportingInformation": .array(results.map { .reference($0) }),
            "authoredOn": .string(now.text), "requester": doctor.json,
            "reasonReference": condition.map { [.reference($0)] },
        ]
        let reference = chart.add(
            "MedicationRequest", at: now,
            members.merging([
                "dosageInstruction": [dosage(medicine)],
                "dispenseRequest": dispensing(medicine, days: days, until: lastDay),
                "priorPrescription": earlier.map { .reference($0.reference) },
            ]))
        chart.remember(
            Chart.Prescription(
                reference: reference, medicine: medicine, lastDay: lastDay, reason: condition))
        return reference
    }

    private func status(_ lastDay: SampleDay) -> String {
        guard lastDay > chart.until else { return "completed" }
        return person.role == .deceased ? "stopped" : "active"
    }

    private func dosage(_ medicine: Medicine) -> JSONValue {
        let timing: JSONValue = [
            "repeat": [
                "frequency": .integer(medicine.frequency), "period": 1, "periodUnit": "d",
            ]
        ]
        let dose: JSONValue = [
            "doseQuantity": [
                "value": .integer(Int(medicine.dose)), "unit": .string(medicine.unit),
            ]
        ]
        return [
            "text": .string(medicine.sig), "timing": timing,
            "asNeededBoolean": .boolean(medicine.isAsNeeded), "doseAndRate": [dose],
        ]
    }

    private func dispensing(_ medicine: Medicine, days: Int, until: SampleDay) -> JSONValue {
        let count =
            medicine.isAsNeeded ? 20 : Int(medicine.dose) * medicine.frequency * min(days, 90)
        let repeats = medicine.isAsNeeded ? 1 : max((days - 1) / 90, 0)
        return [
            "validityPeriod": [
                "start": .string(day.text), "end": .string(until.text),
            ],
            "numberOfRepeatsAllowed": .integer(repeats),
            "quantity": ["value": .integer(count), "unit": .string(medicine.unit)],
        ]
    }

    /// Renews long-term prescriptions that end within 45 days, or ended in the last 120.
    func renewPrescriptions() {
        for old in chart.prescriptions(endingBefore: day + 45)
        where old.lastDay >= day - 120 && old.isLasting {
            prescribe(old.medicine, for: old.reason)
        }
    }
}

extension Chart.Prescription {
    /// Whether it is long-term; short courses are not renewed.
    fileprivate var isLasting: Bool {
        ![Medicine.amoxicillin, .doxycycline, .nitrofurantoin, .ibuprofen].contains(medicine)
    }
}
