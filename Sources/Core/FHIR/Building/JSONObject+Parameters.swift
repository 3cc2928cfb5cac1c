/// The input and output of FHIR operations.
extension JSONObject {
    /// A Parameters resource. Parameters without a value are left out.
    package static func parameters(_ parameters: [JSONObject?]) -> JSONObject {
        JSONObject(["resourceType": "Parameters", "parameter": parameters.compactMap { $0 }])
    }

    /// A parameter or a part, whose value stands in `element`, such as `valueString`.
    package static func parameter(
        _ name: String, _ element: String, _ value: (any JSONWritable)?
    ) -> JSONObject? {
        guard let value, !value.isEmptyJSON else { return nil }
        return JSONObject(["name": name, element: value])
    }

    /// A parameter that consists of other parameters.
    package static func parameter(_ name: String, parts: [JSONObject?]) -> JSONObject? {
        parameter(name, "part", parts.compactMap { $0 })
    }
}
