import CairnKit
import HL7v2Parser

/// Reports and their results.
extension MessageTransaction {
    private func places(under report: Int) -> [Int] {
        drafts.indices.filter { drafts[$0].parent == report }
    }

    /// - Parameter fitting: the stored reports that a draft may be about, the best first.
    mutating func findResults(of index: Int, among fitting: [ReconciledRecord]) async throws {
        let report = fitting[0]
        let places = places(under: index)
        let elements = drafts[index].statement(links: [:]).elements
        guard Set(fitting.map(\.content.specimenMs)).count == 1 else {
            throw Unmappable(
                "This order has several samples, and OBR-7 does not say which is meant.")
        }
        let time = message.source.issuing(elements).time
        let isReissued = time.revisedMs.map { $0 > report.statedAt?.revisedMs ?? .max } == true
        if ["final", "corrected"].contains(report.content.status), ResultStage(elements) == .open,
            !isReissued, !time.isOlder(than: report.statedAt)
        {
            throw Unmappable("This report is already final, and OBR-22 gives no later time.")
        }
        // These guards also apply if the repeat arrived before the message that it would undo.
        let isOvertaken =
            time.isOlder(than: report.statedAt)
            && time.revisedMs ?? .max >= report.statedAt?.revisedMs ?? .min
        func askAboutRepeat() {
            step.followUp(
                "overtaken \(report.reference) \(time)",
                "This finalises or corrects \(report.reference), but a newer message without a "
                    + "later OBR-22 undoes that, and its values stand; ask which are right")
        }
        if isOvertaken, ResultStage(report.content) == .open,
            ["final", "corrected"].contains(elements.status)
        {
            askAboutRepeat()
        }
        // The report may have had a different position, and so key, among the samples of its first
        // message.
        if let old = drafts[index].key, let new = finder.moved.content(of: report).keys.first,
            old != new
        {
            for place in places + [index] {
                drafts[place] = drafts[place].rekeyed(from: old, to: new)
            }
        }
        let endsOthers = message.isSnapshot || elements.status == "cancelled"
        let stored = try await finder.results(
            of: report, for: endsOthers ? nil : places.compactMap { drafts[$0].reading })
        let sent = places.map { drafts[$0] }.map {
            ResultMatch.Result(
                $0.statement(links: [:]).elements, at: time, amends: $0.reading?.amends == true)
        }
        let known = stored.map { ResultMatch.Result(finder.moved.content(of: $0), at: $0.statedAt) }
        for (number, pair) in ResultMatch(sent, known).pairs {
            let old = stored[pair.stored]
            if let new = sent[number], old.resource.status == "corrected", !new.reading.amends,
                elements.status != "corrected", new.content.findings != old.content.findings,
                !isReissued, !time.isOlder(than: old.statedAt)
            {
                throw Unmappable("This would undo a correction, and OBR-22 gives no later time.")
            }
            if isOvertaken, let new = sent[number], new.content.status == "corrected",
                old.resource.status == "final", time.isOlder(than: old.statedAt),
                new.content.findings != old.content.findings
            {
                askAboutRepeat()
            }
            records[places[number]] = [stored[pair.stored]]
            if pair.isGuess { guesses.insert(places[number]) }
        }
        results[index] = stored
    }

    func write(report index: Int, to report: ReconciledRecord) async throws {
        var (elements, defaults) = drafts[index].statement(links: links)
        let source = message.source.issuing(elements)
        let places = places(under: index)
        let isWhole = message.isSnapshot && (!places.isEmpty || elements["presentedForm"] != nil)
        let isCancelled = elements.status == "cancelled"
        if let key = elements.sampleKey {
            let identifier: JSONValue = ["system": .string(Draft.keySystem), "value": .string(key)]
            elements["identifier"] = .array(elements.identifiers + [identifier])
        }
        for name in ["conclusion", "presentedForm"] where isWhole || isCancelled {
            elements[name] = elements[name] ?? .null
        }
        report.note(ResultStage(elements), at: source.time)
        report.state(elements, defaults, by: source, isWhole: false)
        if elements.status == "corrected" { report[earliest: "corrected"] = source.time }
        if index > 0, drafts[index - 1].type == "ServiceRequest",
            drafts[index - 1].mode == .update(order: nil)
        {
            report[latest: RecordFinder.revoked] = message.source.time
        }
        let sent = places.flatMap { records[$0] ?? [] }
        var others = results[index]?.filter { !sent.has($0) } ?? []
        for (place, result) in zip(places, sent) {
            guard let restored = try await write(result: place, to: result, by: source) else {
                continue
            }
            let reference: JSONValue = ["reference": .string(restored.reference)]
            report.content["result"] = .array([reference] + (report.content["result"]?.items ?? []))
            others.append(restored)
        }
        if isWhole {
            report[latest: RecordFinder.whole] = source.time
            for result in others where result.withdrawal != .cancelled {
                result.withdraw(.retracted, at: source.time)
            }
        }
        if isCancelled {
            report[latest: RecordFinder.cancelled] = source.time
            for result in others + sent { result.withdraw(.cancelled, at: source.time) }
        }
        finder.settle(others + sent, of: report)
        let isAmended =
            ResultStage(elements) == .amended || places.contains { drafts[$0].isCorrection }
        finder.note(report, isAmended: isAmended, at: source.time)
        if !others.isEmpty {
            for series in Dictionary(grouping: others + sent, by: \.content.keys.last).values {
                finder.reviewAmendments(among: series, sent: sent, of: report)
            }
        }
        try await finder.withdrawDerived(from: others + sent, at: source.time)
        if elements.status == "corrected", !isWhole,
            others.contains(where: { $0.withdrawal == nil })
        {
            step.warn("The results that this correction does not repeat still stand")
        }
    }

    /// - Returns: a reading that an earlier message was wrongly taken to replace.
    private func write(result place: Int, to result: ReconciledRecord, by source: Source)
        async throws -> ReconciledRecord?
    {
        let draft = drafts[place]
        var (elements, defaults) = draft.statement(links: links)
        let stage = draft.reading?.amends == true ? .amended : ResultStage(elements)
        var restored: ReconciledRecord?
        if guesses.contains(place) {
            for stage in ResultStage.allCases { result[earliest: stage.event] = nil }
            result[earliest: stage.event] = source.time
            result[latest: RecordFinder.guessed] = source.time
            result[latest: RecordFinder.completed] =
                ResultStage(result.content) == .open ? source.time : nil
            result.content["identifier"] = elements["identifier"]
        } else if stage < .amended, source.time.isOlder(than: result[latest: RecordFinder.guessed])
        {
            restored = try await finder.restoreReading(replacedBy: result)
        }
        // A change of status alone may have another OBX-1, and leaves the reading its keys.
        if draft.mode == .merge {
            defaults["identifier"] = elements["identifier"]
            elements["identifier"] = nil
        }
        result.note(stage, at: source.time)
        result.state(elements, defaults, by: source, isWhole: draft.mode == .replace)
        finder.note(result, isAmended: draft.isCorrection, at: source.time)
        return restored
    }
}

extension Draft {
    /// Of a result. One that could not be obtained (OBX-11 `X`) implies no earlier one.
    fileprivate var isCorrection: Bool {
        reading?.amends == true && statement(links: [:]).elements.status != "cancelled"
    }
}

extension ReconciledRecord {
    /// Notes the stage at which a message states a result or a report.
    fileprivate func note(_ stage: ResultStage, at time: SourceTime) {
        // Of a stored record without stages, the first one is unknown.
        let isKnown =
            row == nil || ResultStage.allCases.contains { self[earliest: $0.event] != nil }
        if isKnown { self[earliest: stage.event] = time }
    }
}
