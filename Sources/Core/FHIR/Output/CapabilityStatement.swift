/// What the server can do, by type.
package enum CapabilityStatement {
    /// The CapabilityStatement of a server at `baseURL`, for `GET [base]/metadata`.
    ///
    /// - Parameters:
    ///   - routes: determine the interactions and operations.
    ///   - formats: the supported formats, such as `json`.
    ///   - signIn: the base URL of the OAuth endpoints, if any.
    ///   - topics: the subscription topics.
    ///   - profiles: the canonicals of the supported profiles, by type.
    ///   - instantiates: the canonicals of the guides' statements that the server follows.
    package static func json(
        baseURL: String, softwareVersion: String, dateMs: Int64, routes: RESTRoutes,
        search: SearchCapabilities = SearchCapabilities(), formats: [String] = ["json"],
        signIn: String? = nil, topics: [String] = [], profiles: [String: [String]] = [:],
        instantiates: [String] = []
    ) -> [UInt8] {
        document(
            baseURL, softwareVersion, dateMs, formats, patches: routes.has("PATCH *", on: "*"),
            rest: rest(routes, search, signIn: signIn, topics, profiles), instantiates: instantiates
        )
    }

    /// The CapabilityStatement of a directory at `baseURL` that only reads and searches `types`.
    package static func json(
        directory types: [String], search: SearchCapabilities, baseURL: String,
        softwareVersion: String, dateMs: Int64
    ) -> [UInt8] {
        let resources = types.map { type in
            var resource = JSONObject([
                "type": type, "interaction": codes(["read", "search-type"]),
            ])
            resource.add(contentsOf: search.members(of: type))
            return resource
        }
        let rest = JSONObject([
            "mode": "server", "resource": resources, "searchParam": search.common,
        ])
        return document(baseURL, softwareVersion, dateMs, ["json"], patches: false, rest: rest)
    }

    private static func document(
        _ baseURL: String, _ softwareVersion: String, _ dateMs: Int64, _ formats: [String],
        patches: Bool, rest: JSONObject, instantiates: [String] = []
    ) -> [UInt8] {
        let mediaTypes = formats.map { "application/fhir+" + $0 }
        let patchFormats = [JSONPatch.mediaType, JSONMergePatch.mediaType] + mediaTypes
        return JSONObject([
            "resourceType": "CapabilityStatement", "status": "active",
            "date": Instant.format(dateMs), "kind": "instance", "instantiates": instantiates,
            "software": JSONObject(["name": "Cairn", "version": softwareVersion]),
            "implementation": JSONObject([
                "description": "A node of a verifiable shared health record", "url": baseURL,
            ]),
            "fhirVersion": FHIRDefinitions.fhirVersion, "format": formats + mediaTypes,
            "patchFormat": patches ? patchFormats : nil, "rest": [rest],
        ]).bytes
    }

    private static func rest(
        _ routes: RESTRoutes, _ search: SearchCapabilities, signIn: String?, _ topics: [String],
        _ profiles: [String: [String]]
    ) -> JSONObject {
        let resources = FHIRDefinitions.shared.resourceTypes.map {
            $0 == "Subscription"
                ? subscription(routes, topics) : resource($0, routes, search, profiles[$0])
        }
        let compartments = SearchTables.shared.compartments.keys.sorted()
            .filter { routes.has("GET * *", on: $0) }
            .map {
                "http://hl7.org/fhir/CompartmentDefinition/" + $0.prefix(1).lowercased()
                    + $0.dropFirst()
            }
        let services = "http://terminology.hl7.org/CodeSystem/restful-security-service"
        return JSONObject([
            "mode": "server", "documentation": searching,
            "security": JSONObject([
                "extension": signIn.map { [oauthURIs($0)] }, "cors": true,
                "service": signIn == nil ? nil : [JSONObject.concept(services, "SMART-on-FHIR")],
                "description": security,
            ]),
            "resource": resources, "interaction": codes(routes.interactions(on: nil)),
            "searchParam": search.common, "operation": operations(routes, on: nil),
            "compartment": compartments,
        ])
    }

    /// The `oauth-uris` extension of SMART App Launch.
    private static func oauthURIs(_ signIn: String) -> JSONObject {
        JSONObject([
            "url": "http://fhir-registry.smarthealthit.org/StructureDefinition/oauth-uris",
            "extension": ["authorize", "token", "introspect", "revoke"].map { (name: String) in
                JSONObject(["url": name, "valueUri": "\(signIn)/\(name)"])
            },
        ])
    }

    private static let searching =
        "Searches, by GET or by POST to _search, take the listed parameters with their modifiers "
        + "and prefixes, chains, _has, _list, _filter, _include and _revinclude (also with "
        + ":iterate, and by references to any type), _sort, _count, _total, _summary and "
        + "_elements. Histories take _since, _at and _count. A parameter "
        + "without a value is ignored; an unknown one is refused, except with Prefer: "
        + "handling=lenient. A date without a time means the day as the resource wrote it. Entries "
        + "of a transaction or batch may be any interaction on a type or an instance; those of a "
        + "batch also metadata and operations that answer with a resource."

    private static let security =
        "Every request needs a bearer token (by SMART App Launch, or from POST /api/v1/tokens) or "
        + "a signature by an enrolled key (RFC 9421), except GET [base]/metadata. Roles on the "
        + "ledger decide what a person may do."

    private static let binary =
        "A body that is not a Binary resource is stored as a file, as it is; in a Bundle it comes "
        + "without its data, tagged SUBSETTED. If-None-Exist applies only to a Binary in FHIR JSON."

    private static let subscriptionParameters: KeyValuePairs<String, String> = [
        "criteria": "string", "payload": "token", "status": "token", "topic": "uri",
        "type": "token", "url": "uri",
    ]

    /// The Subscription resource with its topics, as the R5 Backport guide specifies.
    private static func subscription(_ routes: RESTRoutes, _ topics: [String]) -> JSONObject {
        let type = "Subscription"
        let structure = "http://hl7.org/fhir/uv/subscriptions-backport/StructureDefinition/"
        let topicURL = structure + "capabilitystatement-subscriptiontopic-canonical"
        var resource = JSONObject([
            "extension": topics.map { JSONObject(["url": topicURL, "valueCanonical": $0]) },
            "type": type, "profile": "http://hl7.org/fhir/StructureDefinition/Subscription",
            "supportedProfile": [structure + "backport-subscription"],
            "documentation":
                "Subscriptions by search criteria, or by topic as in HL7's R5 Backport guide, not "
                + "stored as records, with $status and $events. Each person sees their own.",
            "interaction": codes(routes.interactions(on: type)),
        ])
        resource.add(
            "searchParam",
            subscriptionParameters.map { JSONObject(["name": $0.key, "type": $0.value]) })
        resource.add(contentsOf: conditions(of: type, routes))
        return resource.adding(["operation": operations(routes, on: type)])
    }

    private static func resource(
        _ type: String, _ routes: RESTRoutes, _ search: SearchCapabilities, _ profiles: [String]?
    ) -> JSONObject {
        var resource = JSONObject([
            "type": type, "profile": "http://hl7.org/fhir/StructureDefinition/" + type,
            "supportedProfile": profiles, "documentation": type == "Binary" ? binary : nil,
            "interaction": codes(routes.interactions(on: type)), "versioning": "versioned",
            "readHistory": routes.has("GET * _history *", on: type),
            "updateCreate": routes.has("PUT *", on: type),
            "conditionalCreate": routes.has("POST", on: type), "conditionalRead": "full-support",
        ])
        resource.add(contentsOf: conditions(of: type, routes))
        resource.add(contentsOf: search.members(of: type))
        return resource.adding(["operation": operations(routes, on: type)])
    }

    private static func conditions(of type: String, _ routes: RESTRoutes) -> JSONObject {
        JSONObject([
            "conditionalUpdate": routes.has("PUT", on: type),
            "conditionalDelete": routes.has("DELETE", on: type) ? "single" : "not-supported",
            "referencePolicy": ["literal", "logical"],
        ])
    }

    private static func operations(_ routes: RESTRoutes, on type: String?) -> [JSONObject] {
        routes.operations(on: type).map {
            JSONObject(["name": $0.name, "definition": $0.definition])
        }
    }

    private static func codes(_ interactions: [String]) -> [JSONObject] {
        interactions.map { JSONObject(["code": $0]) }
    }
}
