import CairnKit

/// An `enableWhen`, in terms of what the form's fields hold, for `questionnaire.js`.
struct Condition {
    let question: String
    let comparison: String
    let value: String
    let isNumeric: Bool

    init(_ json: JSONView, of item: JSONView, _ earlier: [String: Item]) throws {
        question = json["question"]?.string ?? ""
        comparison = json["operator"]?.string ?? ""
        guard let source = earlier[question], source.isAsked else {
            throw item.unsupported("enableWhen names \"\(question)\", which is not asked before it")
        }
        isNumeric = source.isNumber
        let isOrdered = isNumeric || source.type == .date && source.options.isEmpty
        let isTime = [.dateTime, .time].contains(source.type) && source.options.isEmpty
        var text = json["answerBoolean"]?.scalarText
        if comparison != "exists" {
            text = source.text(of: json).flatMap { [isNumeric, comparison] text in
                let field = source.fields("", label: "", isRequired: false)[0]
                let isValid = isNumeric ? Double(text) != nil : field.problem(with: [text]) == nil
                return isValid && !isTime && source.units.count < 2
                    && (isOrdered || ["=", "!="].contains(comparison)) ? text : nil
            }
        }
        guard let text else {
            throw item.unsupported(
                "enableWhen cannot compare \"\(question)\" with its answer by \(comparison)")
        }
        value = text
    }
}
