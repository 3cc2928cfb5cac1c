import CairnKit
import HL7v2Parser

/// Ties results to their organism, by OBR-26 or OBX-4. Either may come first, or change alone.
extension MessageTransaction {
    private struct CultureResult {
        let record: ReconciledRecord
        let value: FHIRValue
        let report: ReconciledRecord?

        init(_ record: ReconciledRecord, in report: ReconciledRecord? = nil) throws {
            self.record = record
            self.report = report
            value = FHIRValue(try JSONDocument(parsing: record.content.bytes).root)
        }

        /// The ways in which a child may point to it.
        var keys: [ParentKey] {
            (report?.content.numberValues ?? []).flatMap { order in
                value.all("code.coding.code").map {
                    ParentKey(order: order, code: $0.text ?? "", subID: value.subID ?? "")
                }
            }
        }
    }

    /// Reports with one order number.
    private static let reportsMax = 50

    func tieToOrganisms() async throws {
        let places = drafts.indices.filter { drafts[$0].mayBeOfCulture }
        let sent = try places.flatMap { records[$0] ?? [] }.map { try CultureResult($0).value }
        guard
            sent.contains(where: {
                $0.isSusceptibility || $0.isOrganism(message.tables) || ParentKey(in: $0) != nil
                    || $0.finding != nil && !$0.isolate.isEmpty
            })
        else { return }
        var reports = Set(places.compactMap { drafts[$0].parent }).sorted().flatMap {
            records[$0] ?? []
        }
        let orders =
            reports.flatMap(\.content.numberValues) + sent.compactMap { ParentKey(in: $0)?.order }
        for other in try await step.find(
            "DiagnosticReport", identifiers: Array(Set(orders)), atMost: Self.reportsMax)
        where other.sender == message.source.sender && !reports.has(other) {
            reports.append(other)
        }
        var all = [CultureResult]()
        for report in reports {
            all += try await finder.results(of: report).map { try CultureResult($0, in: report) }
        }
        let parents = all.filter { $0.value.finding != nil && !$0.value.isSusceptibility }
        let keys = Set(parents.flatMap(\.keys).map(\.text)).sorted().prefix(
            IndexLimits.alternativesMax)
        for child in try await step.find("Observation", identifiers: Array(keys))
        where child.sender == message.source.sender && !all.map(\.record).has(child) {
            all.append(try CultureResult(child))
        }
        let stated = places.flatMap { records[$0] ?? [] }
        let tied = all.filter { child in
            let parent = parent(of: child, among: parents)
            return (stated.has(child.record) || follows(child, parent, among: parents))
                && tie(child, to: parent)
        }
        try await finder.withdrawDerived(from: tied.map(\.record), at: message.source.time)
    }

    private func parent(of child: CultureResult, among all: [CultureResult]) -> CultureResult? {
        var fitting = all.filter { $0.record !== child.record }
        func prefer(_ isBetter: (CultureResult) -> Bool) {
            if fitting.contains(where: isBetter) { fitting = fitting.filter(isBetter) }
        }
        if let key = ParentKey(in: child.value) {
            let known = child.record.content.references("derivedFrom")
            fitting = fitting.filter {
                $0.keys.contains(key) || known.contains($0.record.reference)
            }
        } else {
            let isolate = child.value.isolate
            let isTest = child.value.isSusceptibility
            guard let report = child.report?.content, isTest || !isolate.isEmpty,
                !child.value.isOrganism(message.tables)
            else { return nil }
            fitting = fitting.filter {
                guard let other = $0.report?.content else { return false }
                let isNear =
                    $0.report === child.report
                    || isTest && report.hasNumber(of: other)
                        && report.specimenMs == other.specimenMs
                // A laboratory's own code may not say that it names an organism.
                let isLikely =
                    $0.value.isOrganism(message.tables)
                    || isTest && !isolate.isEmpty && $0.value["valueCodeableConcept"] != nil
                return isNear && isLikely && (isolate.isEmpty || $0.value.isolate == isolate)
            }
            prefer { $0.value.isOrganism(message.tables) }
            prefer { $0.report === child.report }
            prefer { !isolate.isEmpty && $0.value.subID == child.value.subID }
        }
        prefer { $0.report?.content.specimenMs == child.report?.content.specimenMs }
        prefer { !$0.record.isEnded }
        if fitting.count > 1, child.value.isSusceptibility {
            step.warn("Neither OBX-4 nor OBR-26 tells which organism a susceptibility is about")
        }
        return fitting.count == 1 ? fitting[0] : nil
    }

    /// Whether a result that the message omits takes its organism's new name. If the former name is
    /// now another isolate's, they were renumbered, and the result is withdrawn.
    private func follows(
        _ child: CultureResult, _ parent: CultureResult?, among all: [CultureResult]
    ) -> Bool {
        guard let parent, child.value.at("derivedFrom.reference") != nil,
            let former = child.value.at("derivedFrom.display")?.text, former != parent.value.finding
        else { return true }
        guard !child.record.isEnded else { return false }
        guard all.contains(where: { $0.report === parent.report && $0.value.finding == former })
        else {
            step.warn("An organism was renamed, and its earlier susceptibilities still stand")
            return true
        }
        child.record.withdraw(.retracted, at: message.source.time)
        step.warn("The isolates were renumbered, and results that are not repeated were withdrawn")
        return false
    }

    /// - Returns: whether it has a parent.
    private func tie(_ child: CultureResult, to parent: CultureResult?) -> Bool {
        var value = child.value
        let isolate = ParentKey(in: value)?.subID ?? value.isolate
        if let parent {
            value.tie(to: .string(parent.record.reference), named: parent.value.finding)
        } else if value.isSusceptibility, value["derivedFrom"] == nil, !isolate.isEmpty {
            value.tie(to: nil, named: "isolate \(isolate)")
        }
        for name in ["derivedFrom", "note"] where value[name] != child.value[name] {
            child.record.content[name] = value[name]?.stated()
        }
        return parent != nil
    }
}
