/// What the server can do, by type.
package enum CapabilityStatement {
    /// The CapabilityStatement of a server at `baseURL`, for `GET [base]/metadata`.
    ///
    /// - Parameters:
    ///   - routes: determine the interactions and operations.
    ///   - formats: the supported formats, such as `json`.
    ///   - signIn: the base URL of the OAuth endpoints, if any.
    ///   - topics: the subscription topics.
    package static func json(
        baseURL: String, softwareVersion: String, dateMs: Int64, routes: RESTRoutes,
        search: SearchCapabilities = SearchCapabilities(), formats: [String] = ["json"],
        signIn: String? = nil, topics: [String] = []
    ) -> [UInt8] {
        document(baseURL, softwareVersion, dateMs, formats, patches: routes.has("PATCH *", on: "*"))
        { writeRest(routes, search, signIn: signIn, topics, to: &$0) }
    }

    /// The CapabilityStatement of a directory at `baseURL` that only reads and searches `types`.
    package static func json(
        directory types: [String], search: SearchCapabilities, baseURL: String,
        softwareVersion: String, dateMs: Int64
    ) -> [UInt8] {
        document(baseURL, softwareVersion, dateMs, ["json"], patches: false) { writer in
            writer.beginObject()
            writer.member("mode", "server")
            writer.key("resource")
            writer.beginArray()
            for type in types {
                writer.beginObject()
                writer.member("type", type)
                write(interactions: ["read", "search-type"], to: &writer)
                search.write(type: type, to: &writer)
                writer.endObject()
            }
            writer.endArray()
            search.writeCommon(to: &writer)
            writer.endObject()
        }
    }

    private static func document(
        _ baseURL: String, _ softwareVersion: String, _ dateMs: Int64, _ formats: [String],
        patches: Bool, _ writeRest: (inout JSONWriter) -> Void
    ) -> [UInt8] {
        var writer = JSONWriter(capacityBytes: 512 << 10)
        writer.beginObject()
        writer.member("resourceType", "CapabilityStatement")
        writer.member("status", "active")
        writer.member("date", Instant.format(dateMs))
        writer.member("kind", "instance")
        object("software", in: &writer) {
            $0.member("name", "Cairn")
            $0.member("version", softwareVersion)
        }
        object("implementation", in: &writer) {
            $0.member("description", "A node of a verifiable shared health record")
            $0.member("url", baseURL)
        }
        writer.member("fhirVersion", FHIRDefinitions.fhirVersion)
        let mediaTypes = formats.map { "application/fhir+" + $0 }
        strings("format", formats + mediaTypes, in: &writer)
        if patches {
            strings(
                "patchFormat", [JSONPatch.mediaType, JSONMergePatch.mediaType] + mediaTypes,
                in: &writer)
        }
        writer.key("rest")
        writer.beginArray()
        writeRest(&writer)
        writer.endArray()
        writer.endObject()
        return writer.bytes
    }

    private static func writeRest(
        _ routes: RESTRoutes, _ search: SearchCapabilities, signIn: String?, _ topics: [String],
        to writer: inout JSONWriter
    ) {
        writer.beginObject()
        writer.member("mode", "server")
        writer.member("documentation", searching)
        object("security", in: &writer) {
            if let signIn { write(signIn: signIn, to: &$0) }
            $0.key("cors")
            $0.boolean(true)
            if signIn != nil { writeService(to: &$0) }
            $0.member("description", security)
        }
        writer.key("resource")
        writer.beginArray()
        for type in FHIRDefinitions.shared.resourceTypes {
            if type == "Subscription" {
                writeSubscription(routes, topics, to: &writer)
            } else {
                write(type, routes, search, to: &writer)
            }
        }
        writer.endArray()
        write(interactions: routes.interactions(on: nil), to: &writer)
        search.writeCommon(to: &writer)
        write(operations: routes.operations(on: nil), to: &writer)
        let compartments = SearchTables.shared.compartments.keys.sorted()
            .filter { routes.has("GET * *", on: $0) }
            .map {
                "http://hl7.org/fhir/CompartmentDefinition/" + $0.prefix(1).lowercased()
                    + $0.dropFirst()
            }
        if !compartments.isEmpty { strings("compartment", compartments, in: &writer) }
        writer.endObject()
    }

    /// Writes the `oauth-uris` extension of SMART App Launch.
    private static func write(signIn: String, to writer: inout JSONWriter) {
        let structure = "http://fhir-registry.smarthealthit.org/StructureDefinition/oauth-uris"
        writer.key("extension")
        writer.beginArray()
        writer.beginObject()
        writer.member("url", structure)
        writer.key("extension")
        writer.beginArray()
        for name in ["authorize", "token", "introspect", "revoke"] {
            writer.beginObject()
            writer.member("url", name)
            writer.member("valueUri", "\(signIn)/\(name)")
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        writer.endArray()
    }

    private static func writeService(to writer: inout JSONWriter) {
        writer.key("service")
        writer.beginArray()
        writer.beginObject()
        writer.key("coding")
        writer.beginArray()
        writer.beginObject()
        writer.member(
            "system", "http://terminology.hl7.org/CodeSystem/restful-security-service")
        writer.member("code", "SMART-on-FHIR")
        writer.endObject()
        writer.endArray()
        writer.endObject()
        writer.endArray()
    }

    private static let searching =
        "Searches, by GET or by POST to _search, take the listed parameters with their modifiers "
        + "and prefixes, chains, _has, _list, _include and _revinclude (also with :iterate, and by "
        + "references to any type), _sort, _count, _total, _summary and _elements. A parameter "
        + "without a value is ignored; an unknown one is refused, except with Prefer: "
        + "handling=lenient. A date without a time means the day as the resource wrote it. Entries "
        + "of a transaction or batch may be any interaction on a type or an instance, but not an "
        + "operation."

    private static let security =
        "Every request needs a bearer token (by SMART App Launch, or from POST /api/v1/tokens) or "
        + "a signature by an enrolled key (RFC 9421), except GET [base]/metadata. Roles on the "
        + "ledger decide what a person may do."

    /// Writes the Subscription resource with its topics, as the R5 Backport guide specifies.
    private static func writeSubscription(
        _ routes: RESTRoutes, _ topics: [String], to writer: inout JSONWriter
    ) {
        let structure = "http://hl7.org/fhir/uv/subscriptions-backport/StructureDefinition/"
        writer.beginObject()
        if !topics.isEmpty {
            writer.key("extension")
            writer.beginArray()
            for topic in topics {
                writer.beginObject()
                writer.member("url", structure + "capabilitystatement-subscriptiontopic-canonical")
                writer.member("valueCanonical", topic)
                writer.endObject()
            }
            writer.endArray()
        }
        writer.member("type", "Subscription")
        writer.member("profile", "http://hl7.org/fhir/StructureDefinition/Subscription")
        strings("supportedProfile", [structure + "backport-subscription"], in: &writer)
        writer.member(
            "documentation",
            "Topic-based subscriptions as in HL7's R5 Backport guide, not stored as records, "
                + "with $status and $events. Each person sees their own.")
        write(interactions: routes.interactions(on: "Subscription"), to: &writer)
        writeConditions(of: "Subscription", routes, to: &writer)
        write(operations: routes.operations(on: "Subscription"), to: &writer)
        writer.endObject()
    }

    private static func write(
        _ type: String, _ routes: RESTRoutes, _ search: SearchCapabilities,
        to writer: inout JSONWriter
    ) {
        writer.beginObject()
        writer.member("type", type)
        writer.member("profile", "http://hl7.org/fhir/StructureDefinition/" + type)
        if type == "Binary" {
            writer.member(
                "documentation",
                "A body that is not a Binary resource is stored as a file, as it is; "
                    + "in a Bundle it comes without its data, tagged SUBSETTED. If-None-Exist "
                    + "applies only to a Binary in FHIR JSON.")
        }
        write(interactions: routes.interactions(on: type), to: &writer)
        writer.member("versioning", "versioned")
        flag("readHistory", routes.has("GET * _history *", on: type), in: &writer)
        flag("updateCreate", routes.has("PUT *", on: type), in: &writer)
        flag("conditionalCreate", routes.has("POST", on: type), in: &writer)
        writer.member("conditionalRead", "full-support")
        writeConditions(of: type, routes, to: &writer)
        search.write(type: type, to: &writer)
        write(operations: routes.operations(on: type), to: &writer)
        writer.endObject()
    }

    private static func writeConditions(
        of type: String, _ routes: RESTRoutes, to writer: inout JSONWriter
    ) {
        flag("conditionalUpdate", routes.has("PUT", on: type), in: &writer)
        writer.member(
            "conditionalDelete", routes.has("DELETE", on: type) ? "single" : "not-supported")
        strings("referencePolicy", ["literal", "logical"], in: &writer)
    }

    private static func write(operations: [RESTRoutes.Operation], to writer: inout JSONWriter) {
        guard !operations.isEmpty else { return }
        writer.key("operation")
        writer.beginArray()
        for operation in operations {
            writer.beginObject()
            writer.member("name", operation.name)
            writer.member("definition", operation.definition)
            writer.endObject()
        }
        writer.endArray()
    }

    private static func write(interactions: [String], to writer: inout JSONWriter) {
        guard !interactions.isEmpty else { return }
        writer.key("interaction")
        writer.beginArray()
        for code in interactions {
            writer.beginObject()
            writer.member("code", code)
            writer.endObject()
        }
        writer.endArray()
    }

    private static func flag(_ name: String, _ value: Bool, in writer: inout JSONWriter) {
        writer.key(name)
        writer.boolean(value)
    }

    private static func object(
        _ name: String, in writer: inout JSONWriter, _ body: (inout JSONWriter) -> Void
    ) {
        writer.key(name)
        writer.beginObject()
        body(&writer)
        writer.endObject()
    }

    static func strings(
        _ name: String, _ values: [String], in writer: inout JSONWriter
    ) {
        writer.key(name)
        writer.beginArray()
        for value in values { writer.string(value) }
        writer.endArray()
    }
}
