/// What the server can do, by type.
package enum CapabilityStatement {
    /// The CapabilityStatement of a server at `baseURL`, for `GET [base]/metadata`.
    ///
    /// - Parameters:
    ///   - routes: from which its interactions and operations follow.
    ///   - formats: in which it reads and writes resources, such as `json`.
    ///   - signIn: below which applications ask for tokens; `nil` where they cannot.
    ///   - topics: of which subscriptions tell.
    package static func json(
        baseURL: String, softwareVersion: String, dateMs: Int64, routes: RESTRoutes,
        formats: [String] = ["json"], signIn: String? = nil, topics: [String] = []
    ) -> [UInt8] {
        document(baseURL, softwareVersion, dateMs, formats, patches: routes.has("PATCH *", on: "*"))
        { writeRest(routes, signIn: signIn, topics, to: &$0) }
    }

    /// The same for a directory at `baseURL`, in which these types are read and searched.
    package static func json(
        directory types: [String], includes: [String], baseURL: String,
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
                let included = includes.filter { $0.hasPrefix(type + ":") }
                if !included.isEmpty { strings("searchInclude", included, in: &writer) }
                writeParameters(of: type, to: &writer)
                writer.endObject()
            }
            writer.endArray()
            writer.endObject()
        }
    }

    private static func document(
        _ baseURL: String, _ softwareVersion: String, _ dateMs: Int64, _ formats: [String],
        patches: Bool, _ writeRest: (inout JSONWriter) -> Void
    ) -> [UInt8] {
        var writer = JSONWriter(capacityBytes: 256 << 10)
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
        _ routes: RESTRoutes, signIn: String?, _ topics: [String], to writer: inout JSONWriter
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
                write(type, routes, to: &writer)
            }
        }
        writer.endArray()
        write(interactions: routes.interactions(on: nil), to: &writer)
        write(operations: routes.operations(on: nil), to: &writer)
        writer.endObject()
    }

    /// As clients of SMART App Launch find it.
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
        "Searches, by GET or by POST to _search, take the parameters listed for each type, with "
        + "the modifiers :missing, :exact and :contains (string), :not (token) and :[type] "
        + "(reference); _count up to 1000, _total, _sort by _lastUpdated, "
        + "_summary=count, and next links for paging. A larger _count is capped, a parameter "
        + "without a value is ignored, and any other parameter is refused. A day "
        + "without a time zone is a day in UTC; for a local one, say when it begins and ends, with "
        + "the zone: date=ge2024-03-03T00:00%2B01:00&date=lt2024-03-04T00:00%2B01:00. Entries of a "
        + "transaction or batch may be any interaction, but not an operation."

    private static let security =
        "Every request needs a bearer token (by SMART App Launch, or from POST /api/v1/tokens) or "
        + "a signature by an enrolled key (RFC 9421), except GET [base]/metadata. Roles on the "
        + "ledger decide what a person may do."

    /// As clients of HL7's backport find what they can be told of.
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

    private static func write(_ type: String, _ routes: RESTRoutes, to writer: inout JSONWriter) {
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
        writeParameters(of: type, to: &writer)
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

    private static func writeParameters(of type: String, to writer: inout JSONWriter) {
        writer.key("searchParam")
        writer.beginArray()
        write(parameter: "_id", kind: "token", to: &writer)
        write(parameter: "_lastUpdated", kind: "date", to: &writer)
        for parameter in SearchTables.shared.parameters(of: type) {
            write(parameter: parameter.code, kind: parameter.kind.rawValue, to: &writer)
        }
        writer.endArray()
    }

    private static func write(
        parameter name: String, kind: String, to writer: inout JSONWriter
    ) {
        writer.beginObject()
        writer.member("name", name)
        writer.member("type", kind)
        writer.endObject()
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

    private static func strings(
        _ name: String, _ values: [String], in writer: inout JSONWriter
    ) {
        writer.key(name)
        writer.beginArray()
        for value in values { writer.string(value) }
        writer.endArray()
    }
}
