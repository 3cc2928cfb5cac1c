/// A JSON Schema, as `APISchema` makes it.
package typealias JSONSchema = JSONTree

/// The shapes of what goes in and out: JSON Schema, as OpenAPI 3.1 takes it.
package enum APISchema {
    package static let integer = JSONTree.object([
        ("type", .text("integer")), ("minimum", .number(0)),
    ])
    package static let string = JSONTree.object([("type", .text("string"))])
    package static let flag = JSONTree.object([("type", .text("boolean"))])
    package static let binary = JSONTree.object([
        ("type", .text("string")), ("format", .text("binary")),
    ])
    /// A file, of which nothing is known.
    package static let anything = JSONTree.object([])
    package static let any = JSONTree.object([("type", .text("object"))])

    package static func pattern(_ pattern: String) -> JSONTree {
        .object([("type", .text("string")), ("pattern", .text(pattern))])
    }

    package static let digest = pattern("^[0-9a-f]{64}$")
    package static let id = pattern("^[0-9a-f]{32}$")
    /// A hash as C2SP writes it.
    static let hash = pattern("^[A-Za-z0-9+/]{43}=$")

    package static func number(_ minimum: Int, _ maximum: Int) -> JSONTree {
        .object([
            ("type", .text("integer")), ("minimum", .number(minimum)),
            ("maximum", .number(maximum)),
        ])
    }

    /// A non-negative integer that fits in 63 bits.
    package static let count = number(0, Int(Int64.max))

    package static func list(_ items: JSONTree) -> JSONTree {
        .object([("type", .text("array")), ("items", items)])
    }

    /// An object with these members and no others; those whose name ends with `?` may be missing.
    package static func object(_ members: [(String, JSONTree)]) -> JSONTree {
        let named = members.map { name, schema in
            (name.hasSuffix("?") ? String(name.dropLast()) : name, schema)
        }
        let required = members.map(\.0).filter { !$0.hasSuffix("?") }
        return .object([
            ("type", .text("object")), ("properties", .object(named)),
            ("required", .list(required.map { .text($0) })),
            ("additionalProperties", .flag(false)),
        ])
    }

    /// An integer that may be negative.
    package static let signedInteger = JSONTree.object([("type", .text("integer"))])
    /// Any number.
    package static let decimal = JSONTree.object([("type", .text("number"))])

    /// One of these texts.
    package static func words(_ words: [String]) -> JSONSchema {
        .object([("type", .text("string")), ("enum", .list(words.map { .text($0) }))])
    }

    /// An object with any names, whose values all have one schema.
    package static func map(_ values: JSONSchema) -> JSONSchema {
        .object([("type", .text("object")), ("additionalProperties", values)])
    }

    /// A value that fits at least one of the schemas.
    package static func anyOf(_ schemas: [JSONSchema]) -> JSONSchema {
        .object([("anyOf", .list(schemas))])
    }

    /// The schema, or `null`.
    package static func nullable(_ schema: JSONSchema) -> JSONSchema {
        anyOf([schema, .object([("type", .text("null"))])])
    }

    /// The schema with a description.
    package static func described(_ schema: JSONSchema, _ text: String) -> JSONSchema {
        guard case .object(let members) = schema else { return schema }
        return .object(members + [("description", .text(text))])
    }

    /// A JSON object that another standard defines.
    package static func standard(_ name: String, _ url: String) -> JSONSchema {
        .object([
            ("type", .text("object")),
            ("externalDocs", .object([("description", .text(name)), ("url", .text(url))])),
        ])
    }

    /// Stands for a schema that cannot be derived. It allows any value, and a test reports it.
    static func underivable(_ reason: String) -> JSONSchema {
        .object([("x-underivable", .text(reason))])
    }

    package static func named(_ name: String) -> JSONTree {
        .object([("$ref", .text("#/components/schemas/\(name)"))])
    }

    /// Any FHIR R4 resource; the schema does not repeat the node's validation rules.
    private static let resource = JSONTree.object([
        ("type", .text("object")),
        ("properties", .object([("resourceType", string)])),
        ("required", .list([.text("resourceType")])),
    ])

    private static let path = list(hash)

    /// By name, in the order of the document.
    static let all: [(String, JSONTree)] = [
        (
            "Error",
            object([
                (
                    "error",
                    object([("code", string), ("message", string), ("hint?", string)])
                )
            ])
        ),
        ("Resource", resource),
        (
            "Head",
            object([
                ("height", integer), ("hash", digest), ("timeMs", integer), ("logSize", integer),
                ("logRoot", digest), ("stateRoot?", digest), ("stateHeight?", integer),
                ("finalSize?", integer), ("cosignedMs?", integer), ("checkpoint", string),
            ])
        ),
        ("BlockSummary", object(summary)),
        (
            "Blocks", object([("blocks", list(named("BlockSummary"))), ("before?", integer)])
        ),
        (
            "Block",
            object(
                summary + [
                    ("acceptedRoot", digest), ("refusedRoot", digest),
                    ("logRootBeforeSeal", digest), ("stateWrites", digest),
                    ("stateRoot?", digest), ("stateHeight?", integer), ("batch", digest),
                    ("header", string),
                ])
        ),
        (
            "BlockTransactions",
            object([
                ("height", integer),
                (
                    "transactions",
                    list(
                        object([
                            ("index", integer), ("id", digest), ("contract", string),
                            ("author", id), ("leaf?", integer), ("refused?", string),
                        ]))
                ),
                ("from?", integer),
            ])
        ),
        (
            "Transaction",
            object([
                ("id", digest), ("height", integer), ("index", integer), ("leaf", integer),
                ("timeMs", integer), ("contract", string), ("author", id),
                (
                    "stamps",
                    list(
                        object([
                            ("scheme", string), ("purpose", string), ("key", digest),
                            ("receiver?", digest),
                        ]))
                ),
                ("holder?", id), ("node", id),
                (
                    "writes",
                    list(object([("record", id), ("previous", integer), ("commitment", digest)]))
                ),
            ])
        ),
        (
            "TransactionProof",
            object([
                ("id", digest), ("digest?", digest), ("leaf", integer), ("leafHash", hash),
                ("path", path), ("checkpoint", string),
            ])
        ),
        (
            "Consistency",
            object([
                ("from", integer), ("to", integer), ("fromRoot", hash), ("toRoot", hash),
                ("path", path),
            ])
        ),
        (
            "Inclusion",
            object([
                ("leaf", integer), ("size", integer), ("leafHash", hash), ("root", hash),
                ("path", path),
            ])
        ),
        ("Timestamps", object([("sizes", list(integer)), ("before?", integer)])),
        ("Person", object(person)),
        ("People", object([("people", list(named("Person")))])),
        (
            "Discovery",
            object([
                ("name", string), ("network", digest), ("channel", string), ("member", id),
                ("did?", string), ("node", id), ("version", string), ("sample", flag),
                ("checkpointKeys", list(string)), ("witnessKey", string),
                ("noticeKey", string), ("outsideWitnessKeys", list(string)),
            ])
        ),
        (
            "Token",
            object([("access_token", string), ("token_type", string), ("expires_in", integer)])
        ),
        (
            "Link",
            object([("person", id), ("path", string), ("expiresInSeconds", integer)])
        ),
    ]

    private static let summary: [(String, JSONTree)] = [
        ("height", integer), ("hash", digest), ("previous", digest), ("timeMs", integer),
        ("accepted", integer), ("refused", integer), ("logSize", integer),
    ]

    private static let person: [(String, JSONTree)] = [
        ("id", id), ("member", id), ("memberPolicy?", string), ("roles", list(string)),
        (
            "attributes",
            list(object([("attribute", string), ("member", id), ("memberName", string)]))
        ),
        (
            "keys",
            list(
                object([
                    ("id", digest), ("scheme", string), ("did?", string), ("revoked", flag),
                    ("goodFromMs?", integer),
                ]))
        ),
        ("recovery?", recovery), ("nextRecovery?", recovery), ("nextRecoveryMs?", integer),
    ]
    private static let recovery = object([
        ("trustees", list(id)), ("members", list(id)), ("needed", integer), ("delayMs", integer),
    ])
}
