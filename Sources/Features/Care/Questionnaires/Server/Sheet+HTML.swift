import CairnKit

extension Sheet.Part {
    /// - Parameters:
    ///   - steps: those to show.
    ///   - parent: the fields of the question that must be answered first.
    ///   - field: writes a field with its value and error.
    func write(
        _ html: inout HTML, _ steps: ClosedRange<Int>, parent: [Field] = [],
        _ field: (Field, inout HTML) -> Void
    ) {
        guard !item.isHidden, flattened.contains(where: { steps.contains($0.item.step) }) else {
            return
        }
        let tests = conditions.map { condition, fields in
            JSONObject([
                "fields": fields, "comparison": condition.comparison, "value": condition.value,
                "isNumeric": condition.isNumeric,
            ])
        }
        let needed =
            item.type == .display ? [] : parent.map(\.name).filter { !$0.hasSuffix(".unit") }
        var attributes: [HTML.Attribute] = [("class", "item")]
        if !tests.isEmpty || !needed.isEmpty {
            let rule = JSONObject([
                "tests": tests, "all": item.needsAllConditions, "parent": needed,
            ])
            attributes.append(("data-when", String(decoding: rule.bytes, as: UTF8.self)))
            if !isEnabled { attributes.append(("hidden", "")) }
        }
        html.element("div", attributes) { html in
            for (place, instance) in instances.enumerated() {
                write(instance, place + 1, &html, steps, field)
            }
            guard steps.contains(item.step), item.instancesMax > 1,
                item.isAsked || item.type == .group
            else { return }
            let counter = Sheet.counter(name)
            html.void(
                "input", [("type", "hidden"), ("name", counter), ("value", "\(instances.count)")])
            guard instances.count < item.instancesMax else { return }
            html.element(
                "button",
                [
                    ("type", "button"), ("data-add", counter),
                    ("aria-label", localized("Add another: \(item.label)")),
                ],
                localized("Add another"))
        }
    }

    private func write(
        _ instance: Sheet.Instance, _ number: Int, _ html: inout HTML, _ steps: ClosedRange<Int>,
        _ field: (Field, inout HTML) -> Void
    ) {
        func content(_ html: inout HTML) {
            for one in instance.fields where steps.contains(item.step) { field(one, &html) }
            for part in instance.parts { part.write(&html, steps, parent: instance.fields, field) }
        }
        if item.type == .group {
            return html.element("fieldset", [("class", "group")]) { html in
                if item.text != nil {
                    html.element("legend", number > 1 ? "\(item.label) (\(number))" : item.label)
                }
                content(&html)
            }
        }
        if item.type == .display {
            html.element("p", item.label)
        } else if !item.isAsked {
            let calculated = localized("calculated from the answers")
            let fixed = item.initial.compactMap { $0.choiceValue?.value.words }.joined(
                separator: ", ")
            html.paragraph(
                "\(item.label): \(item.formula == nil ? fixed : calculated)",
                style: "quiet")
        }
        content(&html)
    }
}
