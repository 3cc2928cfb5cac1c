import CairnKit

/// A correction or cancellation of an unknown sample or reading may mean one that is stored under
/// another time. Staff are asked, until its own first version arrives.
extension RecordFinder {
    /// The event of a report or a result that began with an amendment.
    private static let unmatched = "unmatched"

    /// Notes whether a message amends a report or a result that it has just stated.
    func note(_ record: ReconciledRecord, isAmended: Bool, at time: SourceTime) {
        if isAmended {
            if record.row == nil { record[latest: Self.unmatched] = time }
        } else if record[latest: Self.unmatched]?.isOlder(than: time) == false {
            record[latest: Self.unmatched] = nil
            step.closeFollowUp(topic(record))
        }
    }

    /// - Parameters:
    ///   - all: the samples of one test, or the readings of one result.
    ///   - sent: those of one message, which tells them apart itself.
    func reviewAmendments(
        among all: [ReconciledRecord], sent: [ReconciledRecord], of report: ReconciledRecord
    ) {
        for amended in all {
            guard let time = amended[latest: Self.unmatched] else { continue }
            let hasFirstVersion = [ResultStage.open, .final].contains {
                amended[earliest: $0.event]?.isOlder(than: time) == true
            }
            let hasReplaced = all.contains {
                $0.withdrawal == .replaced && $0[latest: "withdrawn"]?.ties(with: time) == true
            }
            let mayMeanAnother = all.contains {
                sent.has($0) != sent.has(amended) && !$0.isEnded && !time.isOlder(than: $0.statedAt)
            }
            guard mayMeanAnother, !hasFirstVersion, !hasReplaced else { continue }
            step.followUp(
                topic(amended),
                "A correction or cancellation under order "
                    + report.content.numberValues.joined(separator: ", ")
                    + " fits no earlier time (OBR-7, OBX-14), so the earlier results stand; ask "
                    + "whether they are valid")
        }
    }

    private func topic(_ record: ReconciledRecord) -> String {
        let key = record.content.sampleKey ?? record.content.keys.first
        return "unmatched \(record.sender ?? "") \(key ?? "")"
    }
}
