import FHIR

/// A JSON Schema, as OpenAPI 3.1 takes it. `APISchema` makes them.
package struct JSONSchema: Sendable {
    let json: JSONValue

    init(_ json: JSONValue) { self.json = json }
}

/// Schemas of parameters and bodies. Prefer `of(_:)`, which derives one from a Codable type.
package enum APISchema {
    /// An integer that is not negative.
    package static let integer = JSONSchema(["type": "integer", "minimum": 0])
    /// An integer that may be negative.
    package static let signedInteger = JSONSchema(["type": "integer"])
    /// Any number.
    package static let decimal = JSONSchema(["type": "number"])
    package static let string = JSONSchema(["type": "string"])
    package static let flag = JSONSchema(["type": "boolean"])
    package static let binary = JSONSchema(["type": "string", "format": "binary"])
    package static let dateTime = JSONSchema(["type": "string", "format": "date-time"])
    /// A file, of which nothing is known.
    package static let anything = JSONSchema([:])
    /// Any object. A JSON response must describe its fields instead.
    package static let any = JSONSchema(["type": "object"])

    /// A text that matches a regular expression.
    package static func pattern(_ pattern: String) -> JSONSchema {
        JSONSchema(["type": "string", "pattern": .string(pattern)])
    }

    package static let digest = pattern("^[0-9a-f]{64}$")
    package static let id = pattern("^[0-9a-f]{32}$")

    /// An integer in a range.
    package static func number(_ minimum: Int, _ maximum: Int) -> JSONSchema {
        JSONSchema(["type": "integer", "minimum": minimum.jsonValue, "maximum": maximum.jsonValue])
    }

    /// A non-negative integer that fits in 63 bits.
    package static let count = number(0, Int(Int64.max))

    /// One of these texts.
    package static func words(_ words: [String]) -> JSONSchema {
        JSONSchema(["type": "string", "enum": words.jsonValue])
    }

    /// An array.
    package static func list(_ items: JSONSchema) -> JSONSchema {
        JSONSchema(["type": "array", "items": .keeping(items.json)])
    }

    /// An object with these members and no others; those whose name ends with `?` may be missing.
    package static func object(_ members: [(String, JSONSchema)]) -> JSONSchema {
        let properties = members.map { name, schema in
            (name.hasSuffix("?") ? String(name.dropLast()) : name, schema.json)
        }
        let required = members.map(\.0).filter { !$0.hasSuffix("?") }
        return JSONSchema([
            "type": "object", "properties": .members(properties), "required": required.jsonValue,
            "additionalProperties": false,
        ])
    }

    /// An object with any names, whose values all have one schema.
    package static func map(_ values: JSONSchema) -> JSONSchema {
        JSONSchema(["type": "object", "additionalProperties": values.json])
    }

    /// A value that fits at least one of the schemas.
    package static func anyOf(_ schemas: [JSONSchema]) -> JSONSchema {
        JSONSchema(["anyOf": .array(schemas.map(\.json))])
    }

    /// The schema, or `null`.
    package static func nullable(_ schema: JSONSchema) -> JSONSchema {
        anyOf([schema, JSONSchema(["type": "null"])])
    }

    /// The schema with a description.
    package static func described(_ schema: JSONSchema, _ text: String) -> JSONSchema {
        var json = schema.json
        json["description"] = .string(text)
        return JSONSchema(json)
    }

    /// A JSON object that another standard defines.
    package static func standard(_ name: String, _ url: String) -> JSONSchema {
        JSONSchema([
            "type": "object", "externalDocs": ["description": .string(name), "url": .string(url)],
        ])
    }

    /// Stands for a schema that cannot be derived. It allows any value, and a test reports it.
    static func underivable(_ reason: String) -> JSONSchema {
        JSONSchema(["x-underivable": .string(reason)])
    }

    /// A reference to a component of the document.
    package static func named(_ name: String) -> JSONSchema {
        JSONSchema(["$ref": "#/components/schemas/\(name)"])
    }

    /// The components that every document has.
    static var common: [(String, JSONSchema)] {
        let error = object([("code", string), ("message", string), ("hint?", string)])
        var resource = standard("FHIR R4", "https://hl7.org/fhir/R4/resourcelist.html").json
        resource["properties"] = ["resourceType": string.json]
        resource["required"] = ["resourceType"]
        return [("Error", object([("error", error)])), ("Resource", JSONSchema(resource))]
    }
}

extension JSONValue {
    /// An object of exactly these members, empty ones included.
    static func members(_ members: [(String, JSONValue)]) -> JSONValue {
        .object(JSONObject(members: members.map { (name: $0, value: $1) }))
    }
}
