import CairnKit

/// SDC's `calculatedExpression`: FHIRPath over the response, such as the sum of a score.
struct Formula {
    private let item: JSONView
    private let expression: FHIRPathExpression

    static let weightURL = JSONView.core + "ordinalValue"

    /// `nil` for an item that is not calculated.
    init?(of item: JSONView) throws {
        guard let stated = item.setting(JSONView.sdc + "calculatedExpression") else { return nil }
        guard stated["language"]?.string == "text/fhirpath",
            let text = stated["expression"]?.string
        else { throw item.unsupported("its calculatedExpression is not text/fhirpath") }
        // SDC's functions in plain FHIRPath. An answer without a weight gives a text, so that the
        // sum fails instead of being too low.
        let found = "$this.combine(children().ofType(Coding)).extension('\(Self.weightURL)').value"
        let plain =
            text
            .replacing(/\.(ordinal|weight)\(\)/, with: ".select(\(found).combine('?').first())")
            .replacing(".sum()", with: ".aggregate(iif($total.empty(), $this, $total + $this))")
        self.item = item
        do { expression = try FHIRPathExpression(plain) } catch {
            throw item.unsupported("its calculatedExpression is invalid: \(error)")
        }
        _ = try value(in: JSONObject(["resourceType": "QuestionnaireResponse"]).parsed())
    }

    /// Of an `answerOption`.
    static func weight(_ option: JSONView) -> JSONView? {
        ([option] + option.items("valueCoding")).compactMap {
            $0.setting(weightURL) ?? $0.setting(JSONView.core + "itemWeight")
        }.first
    }

    /// `nil` where the expression gives nothing.
    func value(in response: JSONView) throws -> String? {
        let values: [FHIRPathValue]
        do { values = try expression.evaluate(on: response) } catch {
            throw item.unsupported(
                "its calculatedExpression fails, or an answer has no ordinalValue: \(error)")
        }
        guard let first = values.first else { return nil }
        guard values.count == 1, let text = first.text, let number = Double(text) else {
            throw item.unsupported("its calculatedExpression does not give one number")
        }
        return Int(exactly: number).map { "\($0)" } ?? text
    }
}
