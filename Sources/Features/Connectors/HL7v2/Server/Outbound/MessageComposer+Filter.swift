import CairnKit
import HL7v2Parser

extension MessageComposer {
    /// The limit on chained `resolve()` calls in a filter.
    private static let roundsMax = 8

    /// The first version of a record that passes the receiver's filter. All later ones follow it,
    /// or the receiver would miss a correction. Susceptibilities pass with their culture.
    func firstWanted(upTo row: VersionRow) async throws -> UInt32? {
        if let first = try await firstPassing(upTo: row) { return first }
        guard row.type == "DiagnosticReport",
            let report = try await Self(node: node, reader: nil).read(
                row.type, row.fhirID, "\(row.version - (row.deleted ? 1 : 0))")
        else { return nil }
        for case .relative(let type, let id, _) in report.all("result.reference").map({
            ReferenceTarget($0.text ?? "")
        }) {
            for source in try current(type, id).map({
                try node.records.index.references("derived-from", of: $0.record)
            }) ?? [] {
                let clause = IndexClause.reference(
                    parameter: "result", anyOf: [ReferenceMatch(type: source.type, id: source.id)])
                for culture in try rows(row.type, clause)
                where try await firstPassing(upTo: culture) != nil { return 1 }
            }
        }
        return nil
    }

    private func firstPassing(upTo row: VersionRow) async throws -> UInt32? {
        guard let filter = settings.filter else { return 1 }
        let index = node.records.index
        let versions = Array(try index.history(record: row.record).reversed())
        for (place, version) in versions.enumerated()
        where version.version <= row.version && !version.deleted {
            var times = [version.lastUpdatedMs]
            var next = 0
            let endMs = versions.dropFirst(place + 1).first?.lastUpdatedMs ?? asOfMs ?? .max
            while next < times.count {
                let (holds, targets) = try await Self(node: node, reader: nil, asOfMs: times[next])
                    .test(filter, on: version)
                if holds { return version.version }
                next += 1
                // A result may change without its report.
                for target in targets
                where row.type == "DiagnosticReport" && target.type == "Observation" {
                    times += try index.history(record: target.record).map(\.lastUpdatedMs).filter {
                        $0 > times[0] && $0 <= endMs && !times.contains($0)
                    }
                }
            }
        }
        return nil
    }

    /// FHIRPath evaluation cannot wait for a record, so it is repeated with the records it asked
    /// for.
    private func test(_ filter: FHIRPathExpression, on row: VersionRow) async throws -> (
        holds: Bool, targets: [VersionRow]
    ) {
        let resource = try await node.records.open(row, for: .rule).parsed()
        var known = [String: JSONView?]()
        var targets = [VersionRow]()
        for _ in 0..<Self.roundsMax {
            var options = FHIRPathOptions(nowMs: asOfMs)
            var asked = Set<String>()
            options.usesLenientTypes = true
            options.resolve = { [known] reference in
                if let target = known[reference] { return target }
                asked.insert(reference)
                return nil
            }
            let values = try? filter.evaluate(on: resource, options: options)
            if asked.isEmpty {
                guard let values else { break }
                return (
                    values.contains { $0.typeName.lowercased() != "boolean" || $0.text == "true" },
                    targets
                )
            }
            for reference in asked {
                known[reference] = .some(nil)
                guard case .relative(let type, let id, _) = ReferenceTarget(reference),
                    type != "Binary",
                    let target = try current(type, id), !target.deleted
                else { continue }
                known[reference] = try await node.records.open(target, for: .rule).parsed()
                targets.append(target)
            }
        }
        throw NodeError(
            .unprocessable, "the filter fails on this record; try it with `cairn fhirpath`")
    }
}
