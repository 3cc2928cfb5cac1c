package import FHIR

extension JSONObject {
    /// An object for `--json`, whose readers expect every key: only `nil` members are left out,
    /// and `""`, `[]` and `{}` are written.
    package static func report(_ members: KeyValuePairs<String, (any JSONWritable)?>) -> Self {
        JSONObject(
            members: members.compactMap { name, value in value.map { (name, $0.jsonValue) } })
    }

    /// An object of these members, empty ones included.
    package static func report(pairs: [(String, some JSONWritable)]) -> Self {
        JSONObject(members: pairs.map { ($0.0, $0.1.jsonValue) })
    }
}

extension Output {
    /// Prints an object on a line of its own; see `JSONObject.report`.
    package static func report(_ members: KeyValuePairs<String, (any JSONWritable)?>) {
        json(JSONObject.report(members).bytes)
    }

    /// Prints an array on a line of its own.
    package static func report(list: [some JSONWritable]) { json(list.jsonValue.bytes) }
}
