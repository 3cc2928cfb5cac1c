import CairnKit

extension EntryForm {
    /// Adds what registration left out. Changing a value is a correction, which needs a reason.
    static let details = EntryForm(
        name: "details", label: translatable("Add missing details"),
        title: translatable("Add missing details"),
        hint: translatable(
            "To change a recorded value, choose Amend details on the chart."),
        roles: CareRoles.reception, fields: { try await $0.missingDetails() },
        entries: { chart, posted in
            let handler = chart.handler
            let old = chart.patient.json
            let missing = Set(try await chart.missingDetails().map(\.name))
            let typed = posted.values.filter { missing.contains($0.key) }
            let values = FormValues(typed)
            guard missing.contains("number") || typed.keys.contains(where: { $0 != "system" })
            else {
                throw FormError(nil, localized("Enter at least one value."))
            }
            let registration = RegistrationPage(care: handler)
            var new = try await registration.patient(values).parsed()
            if missing.contains("number"), values["number"] == nil {
                let number = try handler.numbering.next(.patient)
                new = try await registration.patient(values, newNumber: number).parsed()
            }
            func merged(_ name: String, at place: Int) -> [JSONValue] {
                guard let added = new[name]?.first else { return [] }
                let known = old.items(name)
                return known.isEmpty
                    ? [added.jsonValue]
                    : known.enumerated().map {
                        $0 == place ? .raw(JSONMergePatch.apply(added, to: $1)[...]) : $1.jsonValue
                    }
            }
            let official = old.items("name").firstIndex { $0["use"]?.string == "official" } ?? 0
            let change = JSONObject([
                "identifier": old.items("identifier") + new.items("identifier"),
                "telecom": old.items("telecom") + new.items("telecom"),
                "name": values["given"] ?? values["family"] == nil
                    ? nil : merged("name", at: official),
                "address": merged("address", at: 0), "gender": new["gender"],
                "birthDate": new["birthDate"],
                "multipleBirthBoolean": new["multipleBirthBoolean"],
            ])
            return [try chart.patient.changing(change)]
        })
}

extension Chart {
    fileprivate func missingDetails() async throws -> [Field] {
        func lacks(_ type: String) -> Bool {
            !patient.json.items("identifier").contains { $0["type"]?.hasCode([type]) == true }
        }
        return RegistrationPage.fields(
            patient.json,
            nationalSystem: try await RegistrationPage(care: handler).nationalSystem()
        ).filter {
            switch $0.name {
            case "national", "system": lacks("NI")
            case "number": lacks("MR")
            case "gender": ["", "unknown"].contains($0.initial)
            default: $0.initial.isEmpty
            }
        }.map {
            Field(
                $0.name, $0.label, $0.kind, hint: $0.hint,
                initial: $0.name == "system" ? $0.initial : "")
        }
    }
}
