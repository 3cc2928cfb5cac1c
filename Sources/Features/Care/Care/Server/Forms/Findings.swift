import CairnKit
import Terminology

/// Problems, allergies and care plans.
extension EntryForm {
    static let problem = EntryForm(
        name: "problem", label: translatable("Problem"), title: translatable("Add a problem"),
        roles: CareRoles.doctors,
        fields: { chart in
            chart.diagnosisFields + [
                Field(
                    "certainty", localized("Certainty"),
                    .radio([
                        ("confirmed", localized("Confirmed")),
                        ("provisional", localized("Provisional")),
                    ]),
                    isRequired: true, initial: "confirmed"),
                Field("onset", localized("Since"), .date),
                Field("comment", localized("Comment"), .lines), .sensitivity,
            ]
        },
        entries: { chart, values in
            let code = try chart.diagnosis(values)
            if let known = try await chart.knownProblem(code, values) { return [known] }
            return [
                chart.creating(
                    "Condition",
                    [
                        "meta": values.meta,
                        "clinicalStatus": JSONObject.hl7("condition-clinical", "active"),
                        "verificationStatus": values["certainty"].map {
                            JSONObject.hl7("condition-ver-status", $0)
                        },
                        "category": [JSONObject.hl7("condition-category", "problem-list-item")],
                        "code": code,
                        "onsetDateTime": try chart.day("onset", values),
                        "recordedDate": chart.time.text, "recorder": chart.author,
                        "note": JSONObject.texts(values["comment"]),
                    ])
            ]
        })

    static let allergy = EntryForm(
        name: "allergy", label: translatable("Allergy"), title: translatable("Record an allergy"),
        roles: CareRoles.clinicians,
        query: ["check"],
        fields: { _ in
            Field("substance", localized("Substance")).typeAhead(.allergen) + [
                Field(
                    "category", localized("Category"),
                    .select([
                        ("medication", localized("Medication")), ("food", localized("Food")),
                        ("environment", localized("Environment")),
                        ("biologic", localized("Biologic")),
                    ])),
                Field(
                    "reaction", localized("Reaction"),
                    hint: localized("Such as a rash or anaphylaxis.")),
                Field(
                    "criticality", localized("Risk of a serious reaction"),
                    .select([
                        ("high", localized("High")), ("low", localized("Low")),
                        ("unable-to-assess", localized("Unknown")),
                    ])),
                Field("none", translatedTerm("No known allergy"), .checkbox),
            ]
        }, entries: { try await $0.allergy($1) })

    static let plan = EntryForm(
        name: "plan", label: translatable("Care plan"), title: translatable("Write a care plan"),
        roles: CareRoles.clinicians,
        fields: { chart in
            let problems: [Field.Option] = try await chart.active("Condition").map {
                ($0.reference, $0.reading.title)
            }
            return [Field("title", localized("Title"), isRequired: true)]
                + (problems.isEmpty
                    ? [] : [Field("problems", localized("Problems"), .checkboxes(problems))])
                + [
                    Field("goals", localized("Goals"), .lines),
                    Field(
                        "activities", localized("Activities"), .lines, isRequired: true,
                        hint: localized("One a line.")),
                    .time(localized("Starts")), Field("end", localized("Ends"), .date),
                ]
        }, entries: { try await [$0.plan($1)] })
}

extension Chart {
    /// SNOMED CT.
    private static let noKnownAllergy = "716186003"

    private var terms: TermStore { handler.node.terms }

    fileprivate var diagnosisFields: [Field] {
        let missing = [(TermSystem.icd10CM, "ICD-10"), (.snomed, "SNOMED CT")]
            .filter { !terms.isImported($0.0) }.map(\.1)
        var hint = localized(
            "ICD-10, such as J45.9, or a SNOMED CT id. It replaces a suggestion's code.")
        if !missing.isEmpty {
            hint +=
                " "
                + localized(
                    """
                    \(Local.list(missing)) codes are not checked, because the terminology is not \
                    imported.
                    """
                )
        }
        let label = missing.count == 2 ? localized("Code (not checked)") : localized("Code")
        let source = localized("Suggestions are from a short, model-written list.")
        return Field(
            "problem", localized("Problem"), isRequired: true,
            hint: missing.count == 2 ? source : ""
        )
        .typeAhead(.diagnosis) + [Field("code", label, hint: hint)]
    }

    /// A typed code takes the place of a suggestion's.
    fileprivate func diagnosis(_ values: FormValues) throws -> JSONObject? {
        guard let code = values["code"], let text = values["problem"] else {
            return try terms.term("problem", .diagnosis, in: values)?.concept
        }
        let check = try DiagnosisCheck(code: code, text: text, terms)
        switch check.verdict {
        case .invalid(let reason): throw FormError("code", translated(reason))
        case .differs(let reason):
            confirm([localized("The code may not match “\(text)”. \(translated(reason))")])
        case .agrees, .notChecked: break
        }
        let coding = JSONObject.coding(check.system, check.code).adding(["display": check.display])
        return JSONObject(["coding": [coding], "text": text])
    }

    /// The change to a problem that she already has; `nil` for a new one.
    fileprivate func knownProblem(_ code: JSONObject?, _ values: FormValues) async throws
        -> JSONObject?
    {
        guard let concept = try code?.parsed() else { return nil }
        let problems = try await active("Condition")
        let codes = Set(concept.items("coding").compactMap { $0["code"]?.string })
        func sharesCode(_ problem: CareRecord) -> Bool {
            !codes.isDisjoint(with: problem.json.codes("code"))
        }
        let same = problems.first {
            $0.names(concept) && (codes.isEmpty || $0.json.codes("code").isEmpty || sharesCode($0))
        }
        guard let known = same else {
            // One code can stand for two problems, such as two fractures.
            for similar in problems.filter(sharesCode).prefix(1) {
                confirm([localized("\(similar.reading.shownTitle) is already on the problem list.")]
                )
            }
            return nil
        }
        let certainty = known.json["verificationStatus"]?.code ?? "confirmed"
        guard certainty != "confirmed", values["certainty"] == "confirmed" else {
            throw FormError(
                "problem", localized("\(known.reading.shownTitle) is already on the problem list."))
        }
        confirm([
            localized(
                "\(known.reading.shownTitle) is already on the problem list. This confirms it.")
        ])
        return try known.changing(
            JSONObject(["verificationStatus": JSONObject.hl7("condition-ver-status", "confirmed")]))
    }

    /// This member's problems or allergies that still hold.
    func active(_ type: String) async throws -> [CareRecord] {
        let history = PatientHistory(of: patient.stored.row.record, handler.reader)
        let found = try await type == "Condition" ? history.problems() : history.allergies()
        guard found.unread.isEmpty else { throw CareReader.unreadable }
        return try found.versions.map { try CareRecord($0) }.filter { !$0.isCopy }
    }

    fileprivate func allergy(_ values: FormValues) async throws -> [JSONObject] {
        let known = try await active("AllergyIntolerance")
        let denials = known.filter { $0.json["code"]?.hasCode([Self.noKnownAllergy]) == true }
        var code = try terms.term("substance", .allergen, in: values)?.concept
        if values["none"] != nil {
            guard
                ["substance", "category", "reaction", "criticality"].allSatisfy({
                    values[$0] == nil
                })
            else { throw FormError("none", localized("Clear this box, or the fields above.")) }
            guard known.count == denials.count else {
                throw FormError(
                    "none", localized("An allergy is recorded. Resolve or correct it first."))
            }
            code = .concept(Systems.snomed, Self.noKnownAllergy, "No known allergy")
        } else if ["", "none", "nil", "no", "n/a", "-", "ninguna", "ninguno", "nada"].contains(
            values["substance"]?.lowercased() ?? "")
        {
            throw FormError(
                "substance", localized("Name the substance, or tick “No known allergy”."))
        }
        if values["none"] == nil, let concept = try code?.parsed(),
            let same = known.first(where: { $0.names(concept) })
        {
            return [try adding(values, to: same)]
        }
        let status = { JSONObject.hl7("allergyintolerance-clinical", $0) }
        let reaction = values["reaction"].map {
            [JSONObject(["manifestation": JSONObject.texts($0)])]
        }
        let statement = JSONObject([
            "clinicalStatus": status("active"), "category": values.list("category"),
            "criticality": values["criticality"], "code": code, "patient": subject,
            "encounter": encounter, "recordedDate": time.text, "recorder": author,
            "reaction": reaction,
        ])
        // Any new statement supersedes an earlier "no known allergy".
        return [.creating("AllergyIntolerance", statement)]
            + (try denials.map {
                try $0.changing(JSONObject(["clinicalStatus": status("inactive")]))
            })
    }

    /// A new reaction or a higher risk goes into the record that there is.
    private func adding(_ values: FormValues, to allergy: CareRecord) throws -> JSONObject {
        let reactions = allergy.json.items("reaction")
        let known = reactions.flatMap { $0.items("manifestation") }.map { $0.concept?.lowercased() }
        var change = JSONObject()
        if let reaction = values["reaction"], !known.contains(reaction.lowercased()) {
            change.add(
                "reaction",
                reactions.map { JSONObject(copying: $0) } + [
                    JSONObject(["manifestation": JSONObject.texts(reaction)])
                ])
        }
        let risk = allergy.json["criticality"]?.string
        if risk == nil || risk != "high" && values["criticality"] == "high" {
            change.add("criticality", values["criticality"])
        }
        guard !change.isEmptyJSON else {
            throw FormError("substance", localized("This allergy is already recorded."))
        }
        return try allergy.changing(change)
    }

    fileprivate func plan(_ values: FormValues) async throws -> JSONObject {
        let start = LocalTime(values["time"])?.day
        if let start, let end = values["end"], end < start {
            throw FormError("end", localized("This must not be before the start."))
        }
        let activities = (values["activities"] ?? "").split(separator: "\n")
            .filter { !$0.allSatisfy(\.isWhitespace) }.map {
                JSONObject([
                    "detail": JSONObject(["status": "not-started", "description": String($0)])
                ])
            }
        return creating(
            "CarePlan",
            [
                "status": "active", "intent": "plan", "title": values["title"],
                "description": values["goals"],
                "period": JSONObject(["start": start, "end": values["end"]]), "author": author,
                "addresses": values.list("problems").map { JSONObject.reference($0) },
                "activity": activities,
            ])
    }
}

extension CareRecord {
    /// Whether its `code` has the same words as a CodeableConcept, with or without "allergy".
    func names(_ concept: JSONView) -> Bool {
        let words = [json["code"], concept].map {
            $0?.concept?.lowercased().replacing(/^allergy to | allergy$/, with: "")
        }
        return words[0] != nil && words[0] == words[1]
    }
}
