import AccessPolicy
import FHIR
import FHIRAPI
import FHIRSearch
import HTTPKit
import NodeSupport
import RecordStore

extension Handlers {
    /// `Observation/$lastn`. Every parameter but `max` is a search parameter of Observation.
    func lastObservations(_ call: Call, _ input: OperationInput) async throws -> [UInt8] {
        let reader = try reader(call)
        let search = try Self.search(input, base: call.serverBase, reader)
        let count = try input.integer("max", atLeast: 1) ?? 1
        var groups = LatestByCode()
        try await reader.scan(try await reader.list(matching: search)) { stored in
            groups.add(try Record(stored))
            return true
        }
        var set = RecordSet()
        try await set.append(groups.latest(count), reader)
        let links = try SearchLinks(base: "\(call.fhirBase)/Observation/$lastn", input)
        return try await set.searchset(
            base: call.fhirBase, total: set.records.count, own: links.own, reader)
    }

    private static func search(_ input: OperationInput, base: ServerBase?, _ reader: RecordReader)
        throws -> SearchQuery
    {
        let pairs = try input.pairs().filter { $0.name != "max" }
        let search = try reader.records.index.parsing {
            try SearchQuery(type: "Observation", parameters: pairs, base: base, known: $0)
        }
        guard search.criteria.count == pairs.count, try input.texts("max").count <= 1 else {
            throw NodeError(
                .badRequest, "$lastn takes search criteria and one max",
                hint: "remove result parameters such as _count and _sort")
        }
        let namesSubject = search.criteria.contains {
            ["patient", "subject"].contains($0.code)
                && ($0.modifier == nil || $0.modifier == "identifier")
        }
        guard namesSubject else {
            throw NodeError(.badRequest, "$lastn requires the parameter patient or subject")
        }
        return search
    }
}
