import CairnKit
import Profiles

extension Sheet {
    /// `errors`, and what `$validate` would find in the answers, each at its field.
    ///
    /// - Parameter isFinished: if not, only the faults of single answers are added.
    func errors(_ validator: ProfileValidator, _ questionnaire: JSONView, isFinished: Bool)
        async throws -> [FormError]
    {
        let isWhole = isFinished && errors.isEmpty
        let response = try JSONObject([
            "resourceType": "QuestionnaireResponse",
            "status": isWhole ? "completed" : "in-progress",
            "item": items(parts, isWhole ? scores() : [:], withIDs: true),
        ]).parsed()
        let issues = try await BlockingPool.run {
            validator.issues(of: response, against: questionnaire)
        }
        var all = errors
        for issue in issues where issue.isError || issue.isUncheckedRule {
            let node = try FHIRPathExpression(issue.expression ?? "{}").evaluate(on: response)
                .first?.node
            let field = node?.name == "value" ? node?.parent?.json?["id"]?.string : nil
            let part = parts.flatMap(\.flattened).first {
                $0.instances.flatMap(\.fields).contains { $0.name == field }
            }
            if let part, let field, !all.contains(where: { $0.concerns([field]) }) {
                all.append(FormError(field, part.item.words(for: issue)))
            } else if part == nil, isWhole {
                all.append(FormError(nil, issue.diagnostics))
            }
        }
        return all
    }
}

extension Item {
    /// Throws if the validator cannot apply its `regex` to any answer.
    func requireUsablePattern() throws {
        let patterns = json.extensions(JSONView.core + "regex")
        guard !patterns.isEmpty else { return }
        let question = JSONObject(["linkId": linkID, "type": "string", "extension": patterns])
        let answered = JSONObject(["linkId": linkID, "answer": [JSONObject(["valueString": "a"])]])
        let issues = try ProfileValidator(ProfileLibrary([]), nowMs: 0).issues(
            of: JSONObject(["resourceType": "QuestionnaireResponse", "item": [answered]]).parsed(),
            against: JSONObject(["item": [question]]).parsed())
        if issues.contains(where: \.isUncheckedRule) {
            throw json.unsupported("its regex is invalid, or may take exponential time")
        }
    }

    fileprivate func words(for issue: Issue) -> String {
        func limit(_ key: String) -> Int? {
            issue.diagnostics.contains("(\(key))")
                ? json.setting(JSONView.core + key)?.integer : nil
        }
        if issue.isUncheckedRule { return localized("This answer is too long to be checked.") }
        if let count = limit("minLength") { return localized("Use at least \(count) characters.") }
        if let count = limit("maxDecimalPlaces") {
            return localized("Decimal places: use at most \(count).")
        }
        return issue.code == .invariant
            ? localized("This answer does not have the required format.") : issue.diagnostics
    }
}

extension Issue {
    fileprivate var isUncheckedRule: Bool {
        code == .notSupported && diagnostics.contains("invariant regex")
    }
}

extension FormError {
    func concerns(_ fields: Set<String>) -> Bool {
        concernsValue(in: FormValues(Dictionary(grouping: fields, by: \.self)))
    }
}
