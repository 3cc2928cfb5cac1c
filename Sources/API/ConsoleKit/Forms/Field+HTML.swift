import ClinicalModel
import Localization

/// How a field looks.
extension Field {
    private var id: String { "field-\(name)" }

    func write(_ html: inout HTML, _ values: FormValues, error: String?) {
        let style: [HTML.Attribute] = [("class", error == nil ? "field" : "field invalid")]
        switch kind {
        case .hidden: html.hidden(name, values[name] ?? "")
        case .radio(let options), .checkboxes(let options):
            html.element("fieldset", style + [("aria-describedby", "\(id)-notes")]) { html in
                html.element("legend", [], caption)
                notes(&html, error)
                for option in options { box(&html, option, values) }
            }
        case .checkbox:
            html.element("div", style) { html in
                box(&html, ("yes", label), values)
                notes(&html, error)
            }
        default:
            html.element("div", style) { html in
                html.element("label", [("for", id)], caption)
                notes(&html, error)
                control(&html, values[name] ?? "", isInvalid: error != nil)
            }
        }
    }

    private func caption(_ html: inout HTML) {
        html.text(Local.isolated(label))
        if isRequired { html.element("span", [("class", "quiet")], " " + localized("(required)")) }
    }

    private func notes(_ html: inout HTML, _ error: String?) {
        html.element("div", [("id", "\(id)-notes")]) { html in
            if !hint.isEmpty { html.element("p", [("class", "quiet")], hint) }
            if let error { html.element("p", [("class", "bad")], error) }
        }
    }

    private func box(_ html: inout HTML, _ option: Option, _ values: FormValues) {
        let type = if case .radio = kind { "radio" } else { "checkbox" }
        var attributes: [HTML.Attribute] = [
            ("type", type), ("name", name), ("value", option.value),
        ]
        if values.list(name).contains(option.value) { attributes.append(("checked", "")) }
        html.element("label", [("class", "option")]) { html in
            html.void("input", attributes)
            html.text(Local.isolated(option.label))
        }
    }

    private func control(_ html: inout HTML, _ value: String, isInvalid: Bool) {
        var common: [HTML.Attribute] = [
            ("id", id), ("name", name), ("aria-describedby", "\(id)-notes"),
        ]
        if isRequired { common.append(("required", "")) }
        if isInvalid { common.append(("aria-invalid", "true")) }
        switch kind {
        case .lines: html.element("textarea", common + [("rows", "5")], value)
        case .select(let options):
            html.element("select", common) { html in
                if initial.isEmpty { html.element("option", [("value", "")], "") }
                for option in options {
                    let selected: [HTML.Attribute] = option.value == value ? [("selected", "")] : []
                    html.element(
                        "option", [("value", option.value)] + selected, Local.isolated(option.label)
                    )
                }
            }
        case .number(_, let unit), .integer(_, let unit):
            // A phone's number pad cannot type the word that resolves an ambiguous number.
            let mode = DecimalText.ambiguity(value) == nil ? "decimal" : "text"
            html.element("span", [("class", "measure")]) { html in
                html.void("input", common + [("inputmode", mode), ("value", value)])
                html.text(Local.isolated(unit))
            }
        case .date: html.void("input", common + [("type", "date"), ("value", value)])
        case .dateTime:
            html.void("input", common + [("type", "datetime-local"), ("data-moment", value)])
        case .url: html.void("input", common + [("type", "url"), ("value", value)])
        case .file:
            let limit = "\(FormValues.fileBytesMax)"
            html.void("input", common + [("type", "file"), ("data-bytes-max", limit)])
        default: html.void("input", common + [("type", "text"), ("value", value)])
        }
    }
}
