import CairnKit
import Orders

/// The form fields for a record's main values, and the JSON Patch that their answers make.
struct Amendment {
    private let resource: JSONView
    private let values: [EditableValue]
    private let takesNote: Bool
    /// The code of an Observation's interpretation; `nil` if none is asked for.
    private let interpretation: String?

    private static let interpretations: [Field.Option] = [
        ("none", "None"), ("N", "Normal"), ("L", "Low"), ("H", "High"), ("LL", "Critical low"),
        ("HH", "Critical high"), ("A", "Abnormal"), ("AA", "Critical abnormal"),
    ]
    private static let interpretationSystem =
        "http://terminology.hl7.org/CodeSystem/v3-ObservationInterpretation"

    init(_ resource: JSONView, type: String, _ plausibility: Plausibility) {
        self.resource = resource
        values = EditableValue.all(in: resource, type: type)
        takesNote = TypeLayout(resourceType: type)?.element(named: "note")?.isList ?? false
        let given = resource["interpretation"]
        let hasLimits = resource["referenceRange"] != nil || plausibility.needsFlag(resource)
        if type == "Observation", given != nil || hasLimits {
            let known = Amendment.interpretations.first { given?.hasCode([$0.value]) ?? false }
            interpretation = known?.value ?? (given == nil ? "none" : "other")
        } else {
            interpretation = nil
        }
    }

    var fields: [Field] {
        var fields = values.map(\.field)
        if let interpretation {
            let other = [("other", resource["interpretation"]?.concept ?? "As recorded")]
            let options = Amendment.interpretations + (interpretation == "other" ? other : [])
            fields.append(
                Field(
                    "interpretation", "Interpretation", .select(options), isRequired: true,
                    initial: interpretation))
        }
        if takesNote { fields.append(Field("new-note", "Add a note", .lines)) }
        return fields
    }

    /// The resource with what was typed.
    ///
    /// - Throws: `FormError` if nothing was changed, or the changes contradict each other.
    func applying(_ typed: FormValues) throws -> JSONView {
        var operations: [JSONObject] = []
        var outdated: Set<String> = []
        for value in values {
            let changes = try value.operations(typed[value.field.name])
            operations += changes
            if !changes.isEmpty, let pointer = derived(from: value) { outdated.insert(pointer) }
        }
        operations += outdated.sorted().map { .set($0, nil) }
        if let chosen = typed["interpretation"], let interpretation {
            try requireFitting(chosen, typed["valueQuantity-value"])
            let label = Amendment.interpretations.first { $0.value == chosen }?.label
            let concept = JSONObject.concept(Amendment.interpretationSystem, chosen, label)
            if chosen != interpretation {
                operations.append(.set("/interpretation", chosen == "none" ? nil : [concept]))
            }
        }
        // A removal shifts the elements behind it.
        operations.reverse()
        if takesNote, let text = typed["new-note"] {
            let note = JSONObject(["text": text])
            operations.insert(
                resource["note"] == nil ? .set("/note", [note]) : .add("/note/-", note), at: 0)
        }
        guard !operations.isEmpty else { throw FormError(nil, "Change at least one value.") }
        let patch = try JSONPatch(try JSONDocument(parsing: operations.jsonValue.bytes).root)
        let next = try JSONDocument(parsing: try patch.apply(to: resource, dropsEmptied: true)).root
        guard Amendment.isSum(next) || !Amendment.isSum(resource) else {
            throw FormError("valueInteger", "The total must be the sum of its parts.")
        }
        return next
    }

    /// Whether a score is the sum of its components.
    private static func isSum(_ score: JSONView) -> Bool {
        let parts = score.items("component").compactMap { $0["valueInteger"]?.integer }
        return parts.count > 1 && parts.reduce(0, &+) == score["valueInteger"]?.integer
    }

    /// What repeats or judges a value, and is wrong once that changes.
    private func derived(from value: EditableValue) -> String? {
        let names = ["name": "text", "address": "text", "component": "interpretation"]
        guard let name = names[value.path[0]], let index = Int(value.path[1]),
            resource.items(value.path[0])[index][name] != nil
        else { return nil }
        return "/\(value.path[0])/\(index)/\(name)"
    }

    /// Refuses a flag that the new value has made wrong: alerts go by the flag.
    private func requireFitting(_ code: String, _ typed: String?) throws {
        let ranges = resource.items("referenceRange")
        guard let (comparator, number) = typed.flatMap(EditableValue.bounded),
            comparator != nil || number.description != resource.quantity("valueQuantity")?.digits,
            ranges.count == 1
        else { return }
        let bounds = ["low", "high"].map { ranges[0].quantity($0)?.value }
        guard bounds.contains(where: { $0 != nil }) else { return }
        let value =
            comparator == "<"
            ? number.double.nextDown : comparator == ">" ? number.double.nextUp : number.double
        let (place, fitting): (String, Set<String>) =
            value < bounds[0] ?? -.infinity
            ? ("below", ["L", "LL", "A", "AA"])
            : value > bounds[1] ?? .infinity
                ? ("above", ["H", "HH", "A", "AA"]) : ("within", ["N", "none"])
        guard !fitting.contains(code) else { return }
        throw FormError(
            "interpretation",
            "The new value is \(place) the reference range. Choose an interpretation that fits.")
    }
}

/// Operations of a JSON Patch.
extension JSONObject {
    /// Sets a member, or removes it for `nil`.
    static func set(_ pointer: String, _ value: (any JSONWritable)?) -> JSONObject {
        value.map { add(pointer, $0) } ?? JSONObject(["op": "remove", "path": pointer])
    }

    static func add(_ pointer: String, _ value: any JSONWritable) -> JSONObject {
        JSONObject(["op": "add", "path": pointer, "value": value])
    }

    static func replace(_ pointer: String, _ value: any JSONWritable) -> JSONObject {
        JSONObject(["op": "replace", "path": pointer, "value": value])
    }
}
