import FHIR

extension SampleStory {
    /// Practitioners for the staff users who have none in the sample.
    var staff: [SampleEntry] {
        let known = SampleMember.allCases.flatMap(Staff.all).map(\.ledgerID)
        let users = SampleUser.all(Self.population)
        return users.filter { $0.role != "patient" && !known.contains($0.person) }.map { user in
            let words = user.name.split(separator: " ").map { JSONValue.string(String($0)) }
            let name: JSONValue = [
                "use": "official", "family": words.last, "given": .array(words.dropLast()),
            ]
            return entry(
                "Practitioner", user.label, at: user.member,
                [
                    "identifier": [SampleUser.identifier(user.person)], "active": true,
                    "name": [name],
                ])
        }
    }

    /// Three Patients for the match review queue: a misspelt name, swapped names, and a twin.
    var registrations: [SampleEntry] {
        let misspelt = Self.person(1)
        let swapped = Self.person(5)
        let twin = Self.person(4)
        return [
            registration(1, like: misspelt, given: misspelt.given, family: "Sotto"),
            registration(2, like: swapped, given: swapped.family, family: swapped.given),
            registration(3, like: twin, given: "Lina", family: twin.family),
        ]
    }

    /// A Patient with somebody's birth date and address, and no national number.
    private func registration(
        _ place: Int, like person: SamplePerson, given: String, family: String
    ) -> SampleEntry {
        let chart = Self.chart(person.index, at: .hospital)
        let number = "\(chart.member.numberPrefix)-20000\(place)"
        let name: JSONValue = [
            "use": "official", "family": .string(family), "given": [.string(given)],
        ]
        let identifier = chart.identifier(
            "MR", "Medical record number", chart.member.system("patient"), number)
        return entry(
            "Patient", number, at: .hospital,
            chart.patientMembers(number: number).merging([
                "identifier": [identifier], "name": [name],
            ]))
    }

    /// A laboratory order with its appointment, and the main patient's recent HbA1c and allergy.
    var clinicRecords: [SampleEntry] {
        let member: JSONValue = ["system": "urn:cairn:member", "value": .string(hospitalID)]
        let name = SampleMember.hospital.name
        let hospital = entry(
            "Organization", "hospital", at: .clinic,
            ["identifier": [member], "active": true, "name": .string(name)])
        let panel = order(
            Panel.metabolic.concept, .snomed("108252007", "Laboratory procedure"),
            for: .correction, at: .clinic, because: "Muscle weakness and palpitations",
            ["priority": "urgent", "performer": [.reference(hospital.reference, name)]])
        let visit = appointment(for: .correction, at: .clinic, "Discuss laboratory results")
        let allergy = Allergy.penicillin
        let reaction: JSONValue = [
            "manifestation": [allergy.reaction.json], "severity": .string(allergy.severity),
        ]
        let confirmed = penicillinStatement(
            at: .clinic, daysAgo: 12,
            [
                "clinicalStatus": .concept(.allergyClinical, "active", "Active"),
                "verificationStatus": .concept(.allergyVerification, "confirmed", "Confirmed"),
                "criticality": .string(allergy.criticality), "reaction": [reaction],
            ])
        return [hospital, panel, visit, recentResult, confirmed]
    }

    /// An order for radiology, and the main patient's appointment and contrary allergy statement.
    var hospitalRecords: [SampleEntry] {
        let image = order(
            Concept("Chest X-ray", .loinc("30745-4", "XR Chest Views")),
            .snomed("363679005", "Imaging"), for: .fibrillation, at: .hospital,
            because: "Shortness of breath on exertion", ["priority": "routine"])
        let note: JSONValue = ["text": "Tolerated amoxicillin during her hospital stay in 2022."]
        let refuted = penicillinStatement(
            at: .hospital, daysAgo: 200,
            [
                "clinicalStatus": .concept(.allergyClinical, "inactive", "Inactive"),
                "verificationStatus": .concept(.allergyVerification, "refuted", "Refuted"),
                "note": [note],
            ])
        return [image, appointment(for: .main, at: .hospital, "Diabetes review"), refuted]
    }

    private static func doctor(at member: SampleMember) -> Staff {
        Staff.of(member, member == .hospital ? .internalMedicine : .generalPractice)
    }

    private func ago(days: Int) -> Snapshot { now + -days * 24 * 60 }

    private func order(
        _ concept: Concept, _ category: Coding, for role: SampleRole, at member: SampleMember,
        because reason: String, _ more: JSONValue
    ) -> SampleEntry {
        let members: JSONValue = [
            "status": "active", "intent": "order", "category": [Concept(category).json],
            "code": concept.json, "subject": Self.chart(role, at: member).patient,
            "authoredOn": .string(now.text), "requester": Self.doctor(at: member).json,
            "reasonCode": [["text": .string(reason)]],
        ]
        return entry("ServiceRequest", concept.text, at: member, members.merging(more))
    }

    private func penicillinStatement(
        at member: SampleMember, daysAgo: Int, _ more: JSONValue
    ) -> SampleEntry {
        let members: JSONValue = [
            "type": "allergy", "category": [.string(Allergy.penicillin.category)],
            "code": Allergy.penicillin.concept.json,
            "patient": Self.chart(.main, at: member).patient,
            "recordedDate": .string(ago(days: daysAgo).text),
            "recorder": Self.doctor(at: member).json,
        ]
        return entry("AllergyIntolerance", "penicillin", at: member, members.merging(more))
    }

    /// An HbA1c result that is recent enough to be shown first when the test is ordered again.
    private var recentResult: SampleEntry {
        let measure = Measure.glycatedHaemoglobin
        let chart = Self.chart(.main, at: .clinic)
        let value = measure.rounded(7.3)
        let range = measure.range(sex: chart.person.sex, age: chart.person.age)
        return entry(
            "Observation", "recent-result", at: .clinic,
            [
                "status": "final", "category": Scene.category("laboratory", "Laboratory"),
                "code": measure.concept.json, "subject": chart.patient,
                "effectiveDateTime": .string(ago(days: 12).text),
                "performer": [Staff.of(.clinic, .laboratory).json],
                "valueQuantity": measure.quantity(value),
                "interpretation": range.map { [["coding": [$0.interpretation(value.value).json]]] },
                "referenceRange": range.map { [$0.json(measure)] },
            ])
    }

    /// An Appointment in the next half hour, or in this one if the day would be over by then.
    private func appointment(
        for role: SampleRole, at member: SampleMember, _ topic: String
    ) -> SampleEntry {
        let minutes = 30
        let current = Snapshot(seconds: now.seconds - now.seconds % (minutes * 60))
        let start = (current + minutes).day == now.day ? current + minutes : current
        let patient = Self.chart(role, at: member).patient
        let doctor = Self.doctor(at: member).json
        let actors = [patient, doctor]
        return entry(
            "Appointment", "today", at: member,
            [
                "status": "booked", "description": .string(topic),
                "start": .string(start.text), "end": .string((start + minutes).text),
                "minutesDuration": .integer(minutes), "created": .string(ago(days: 12).text),
                "participant": .array(actors.map { ["actor": $0, "status": "accepted"] }),
            ])
    }
}
