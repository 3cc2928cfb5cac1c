import CairnKit

/// Between a form's values and a QuestionnaireResponse's items.
extension Sheet {
    /// A question's codes, so that the sensitivity rules label its answer as they would a result.
    private static let codeURL = "urn:cairn:question-code"
    static let unitURL = "urn:cairn:question-unit"

    /// The answered items, with the calculated ones worked out in their order.
    func responseItems() throws -> [JSONObject] { items(parts, try scores()) }

    /// The calculated answers, by `linkId`.
    func scores() throws -> [String: JSONObject] {
        var scores = [String: JSONObject]()
        for item in parts.flatMap(\.flattened).filter(\.isEnabled).map(\.item) {
            guard let formula = item.formula else { continue }
            let response = JSONObject([
                "resourceType": "QuestionnaireResponse", "item": items(parts, scores),
            ])
            guard let text = try formula.value(in: response.parsed()) else { continue }
            guard let answer = item.answer(text) else {
                throw item.json.unsupported("its calculated value does not fit its type")
            }
            scores[item.linkID] = answer
        }
        return scores
    }

    /// - Parameter withIDs: whether each answer has the name of its field as its id.
    func items(_ parts: [Part], _ scores: [String: JSONObject], withIDs: Bool = false)
        -> [JSONObject]
    {
        parts.filter(\.isEnabled).flatMap { part -> [JSONObject] in
            let item = part.item
            let unit = item.type == .quantity ? [] : item.units
            let codings =
                item.json.items("code").map { (Self.codeURL, $0) } + unit.map { (Self.unitURL, $0) }
            let head = JSONObject([
                "extension": codings.map { JSONObject(["url": $0.0, "valueCoding": $0.1]) },
                "linkId": item.linkID, "text": item.text,
            ])
            guard item.type != .group else {
                return part.instances.filter { !item.repeats || $0.isAnswered }
                    .map { items($0.parts, scores, withIDs: withIDs) }.filter { !$0.isEmpty }
                    .map { head.adding(["item": $0]) }
            }
            let given = part.instances.flatMap { instance in
                let id = withIDs ? instance.fields.first?.name : nil
                let below = items(instance.parts, scores, withIDs: withIDs)
                return instance.answers.map { $0.adding(["id": id, "item": below]) }
            }
            let answers = scores[item.linkID].map { [$0] } ?? given
            return answers.isEmpty ? [] : [head.adding(["answer": answers])]
        }
    }

    /// The field values for the answers in a response or one of its items. Without a response,
    /// these are the initial values.
    static func values(_ items: [Item], from parent: JSONView?, suffix: String = "")
        -> [String: [String]]
    {
        var all = [String: [String]]()
        for item in items {
            let given = parent?.items("item").filter { $0["linkId"]?.string == item.linkID }
            let found =
                (item.type == .group ? given : given?.flatMap { $0.items("answer") })
                ?? item.initial
            all[counter(item.name + suffix)] = ["\(max(1, found.count))"]
            for place in 0..<max(1, found.count) {
                let suffix = item.instancesMax > 1 ? "\(suffix)_\(place + 1)" : suffix
                let name = item.name + suffix
                let one = found.dropFirst(place).first
                if let text = one.flatMap(item.text(of:)) {
                    all[name, default: []].append(text)
                    all[name + ".unit"] = one?["valueQuantity"].flatMap(item.unit).map { [$0] }
                } else if let other = one?["valueString"]?.string {
                    all[name + ".other"] = [other]
                }
                guard parent == nil || one != nil else { continue }
                all.merge(values(item.children, from: parent == nil ? nil : one, suffix: suffix)) {
                    $1
                }
            }
        }
        return all
    }
}
