import FHIR
import FHIRAPI
import Foundation
import TestSupport
import Testing

/// Searches that others publish: R4's parameters, US Core's, and a load test's.
@Suite(.enabled(if: SharedData.isPresent, "\(SharedData.absence)")) struct SearchVectorTests {
    /// A value of each parameter type.
    private static let samples = [
        "token": "urn:a|b", "string": "a", "date": "ge2020", "number": "1", "uri": "urn:a",
        "quantity": "1|http://unitsofmeasure.org|mg", "reference": "a", "special": "0|0|1|km",
    ]

    /// The answers to searches, sent in batches.
    private func answers(to searches: [String], at server: TestServer) async throws -> [JSONView] {
        var entries: [JSONView] = []
        for first in stride(from: 0, to: searches.count, by: 100) {
            let requests = searches[first...].prefix(100).map { search in
                (
                    "GET " + TestServer.target(ofSearch: search).dropFirst("/fhir/".count),
                    String?.none
                )
            }
            let answer = try await server.bundle("batch", requests)
            entries += try JSONDocument(parsing: answer.body).root.items("entry")
        }
        try #require(entries.count == searches.count)
        return entries
    }

    @Test func everyParameterOfR4IsAccepted() async throws {
        // The experimental ones are examples, or belong to extensions.
        let definitions = try JSONView.shared("fhir-r4-definitions/search-parameters.json")
            .entryResources.filter { $0["experimental"]?.bool != true }
        func sample(_ definition: JSONView?) -> String {
            let parts = definition?.items("component").map { component in
                sample(definitions.first { $0["url"]?.string == component["definition"]?.string })
            }
            return Self.samples[definition?["type"]?.string ?? ""]
                ?? parts?.joined(separator: "$") ?? ""
        }
        var searches: [String] = []
        for definition in definitions {
            let code = try #require(definition["code"]?.string)
            guard !["_query", "_filter"].contains(code) else { continue }
            let value = code == "_id" ? "a" : sample(definition)
            // Subscriptions are not records: their own route lists them, outside the index.
            for base in definition.items("base").compactMap(\.string) where base != "Subscription" {
                let types = base.hasSuffix("Resource") ? ["Patient", "Medication", "Task"] : [base]
                searches += types.map { "\($0)?\(code)=\(value)" }
            }
        }
        #expect(searches.count > 1_600)
        try await TestServer.with { server in
            for (search, entry) in zip(searches, try await answers(to: searches, at: server)) {
                #expect(
                    entry["resource"]?["type"]?.string == "searchset", "\(search): \(entry.source)")
            }
        }
    }

    // MARK: US Core

    /// Parameters that US Core defines itself. A server gains them as custom SearchParameters.
    private static let notInR4: Set = [
        "CareTeam.role", "Condition.asserted-date", "Encounter.discharge-disposition",
        "Goal.description",
    ]

    @Test func usCoreSearchesFindTheResourcesThatTheirValuesComeFrom() async throws {
        var examples: [String: JSONView] = [:]
        for file in SharedData.files("us-core-examples") {
            let root = try JSONDocument(input: try SharedData.bytes(file)).root
            let isBundle = root["resourceType"]?.string == "Bundle"
            for resource in isBundle ? root.entryResources : [root] {
                examples[resource.reference] = resource
            }
        }
        var wanted: [String: Set<String>] = [:]
        for file in SharedData.files("vectors/us-core-searches") {
            let root = try JSONDocument(input: try SharedData.bytes(file)).root
            for profile in root.items("profiles") {
                wanted.merge(try searches(of: profile, examples)) { $0.union($1) }
            }
        }
        #expect(wanted.count > 100)
        let searches = wanted.keys.sorted()
        try await TestServer.with { server in
            try await server.store(examples.values.map(\.source))
            let entries = try await answers(to: searches.map { $0 + "&_count=1000" }, at: server)
            for (search, entry) in zip(searches, entries) {
                let found = try #require(entry["resource"], "\(search): \(entry.source)")
                let missing = wanted[search]?.subtracting(found.entryResources.map(\.reference))
                #expect(missing == [], "\(search)")
            }
        }
    }

    /// The searches of a profile, each with resources that it must give. Where no example has the
    /// values, the search must still be accepted.
    private func searches(
        of profile: JSONView, _ examples: [String: JSONView]
    ) throws -> [String: Set<String>] {
        let type = try #require(profile["resource"]?.string)
        let own = examples.keys.sorted().filter { $0.hasPrefix(type + "/") }
        var wanted: [String: Set<String>] = [:]
        for search in profile.items("searches") {
            let names = search.items("params").compactMap(\.string)
            guard !names.contains(where: { Self.notInR4.contains("\(type).\($0)") }) else {
                continue
            }
            wanted["\(type)?" + names.map { "\($0):missing=false" }.joined(separator: "&")] = []
            // A few of each type: some types have many examples and many profiles.
            for reference in own.prefix(6) {
                let values = try names.map { name in
                    let definition = try #require(profile["searchDefinitions"]?[name])
                    return self.values(definition, in: examples[reference]).map { "\(name)=\($0)" }
                }
                guard !values.contains([]) else { continue }
                for variant in 0..<(values.map(\.count).max() ?? 0) {
                    let query = values.map { $0[variant % $0.count] }.joined(separator: "&")
                    wanted["\(type)?\(query)", default: []].insert(reference)
                }
            }
        }
        let ids = own.map { $0.dropFirst(type.count + 1) }.prefix(20).joined(separator: ",")
        let base = "\(type)?_id=\(ids.isEmpty ? "none" : ids)"
        for include in profile.items("includes").compactMap(\.string) {
            let parts = include.split(separator: ":").map(String.init)
            let paths = ["\(parts[1])Reference", parts[1], "\(parts[1]).member"]
            let targets = own.flatMap { source in
                paths.flatMap { elements($0, in: examples[source]) }
            }
            .compactMap { $0["reference"]?.string }.filter { examples[$0] != nil }
            wanted["\(base)&_include=\(include)"] = Set(
                targets.filter { parts.count < 3 || $0.hasPrefix(parts[2] + "/") })
        }
        for include in profile.items("revincludes").compactMap(\.string) {
            wanted["\(base)&_revinclude=\(include)"] = Set(
                examples.filter { reference, resource in
                    reference.hasPrefix("Provenance/")
                        && elements("target.reference", in: resource)
                            .contains { own.prefix(20).contains($0.string ?? "") }
                }.keys)
        }
        return wanted
    }

    /// The elements at a dotted path, whose last step may be a choice of date types.
    private func elements(_ path: String, in resource: JSONView?) -> [JSONView] {
        path.split(separator: ".").reduce(resource.map { [$0] } ?? []) { found, step in
            found.flatMap { element in
                ["", "DateTime", "Period"].flatMap { element.items(step + $0) }
            }
        }
    }

    /// Ways to ask for the first value that a resource has for a parameter.
    private func values(_ definition: JSONView, in resource: JSONView?) -> [String] {
        let paths = definition.items("paths").compactMap(\.string)
        guard let element = paths.flatMap({ elements($0, in: resource) }).first else { return [] }
        func escaped(_ text: String) -> String { text.replacing(",", with: "\\,") }
        if let text = element.string {
            let isDate = definition["comparators"]?["ge"] != nil
            guard isDate else { return [escaped(text)] }
            return [text, "ge" + text, "le" + text, "gt1800", "lt2200", String(text.prefix(10))]
        }
        if element["start"] != nil || element["end"] != nil { return ["ge1800", "le2200"] }
        if let reference = element["reference"]?.string {
            return [reference, String(reference.drop { $0 != "/" }.dropFirst())]
        }
        let coding = element.items("coding").first ?? element
        if let code = (coding["code"] ?? coding["value"])?.string.map(escaped) {
            return [code, "\(coding["system"]?.string ?? "")|\(code)"]
        }
        return ["family", "given", "city"].flatMap(element.items).compactMap(\.string).map(escaped)
    }

    // MARK: Workload

    /// Queries that are not answered with 200, by name, with the status and the reason.
    private static let workloadExceptions = [
        "q7_error_unsupported_param": (400, "asks for an error"),
        "q6_expand_valueset": (404, "the value set is not stored"),
        "q6_lookup_loinc": (404, "LOINC is not stored"),
        "patient_export": (202, "an export is asynchronous"),
    ]

    @Test func theWorkloadsQueriesAreAnswered() async throws {
        let queries = try JSONView.shared("vectors/search-workload/queries.json").items("queries")
        try #require(!queries.isEmpty)
        try await TestServer.with { server in
            try await server.put("Patient/a", #","name":[{"family":"Smith"}]"#)
            for query in queries {
                func pairs(_ name: String) -> [(String, String)] {
                    query[name]?.members.map { ($0.key.string ?? "", $0.value.string ?? "") } ?? []
                }
                let parameters = pairs("params").map { "\($0)=\($1)" }.joined(separator: "&")
                let search = "\(query["path"]?.string ?? "")?\(parameters)"
                    .replacing(/\{\{\w+\}\}/, with: "a")
                let answer = try await server.send(
                    "GET", TestServer.target(ofSearch: search), headers: pairs("headers"))
                let exception = Self.workloadExceptions[query["name"]?.string ?? ""]
                #expect(answer.status == exception?.0 ?? 200, "\(search): \(answer.text)")
            }
        }
    }
}
