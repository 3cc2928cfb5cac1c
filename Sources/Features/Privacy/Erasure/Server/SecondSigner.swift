import CairnKit

/// Keeps one person from erasing on the spot. An erasure is requested first, and whoever requested
/// it can approve it only after a delay.
struct SecondSigner: Sendable {
    private let records: Records
    /// Without a delay, one officer can request and approve in one step.
    let delayDays: Int

    init(_ records: Records, _ configuration: NodeConfiguration) {
        self.records = records
        delayDays = configuration.erasureDelayDays
    }

    /// Why somebody cannot approve a request yet; `nil` if they can.
    func wait(for erasure: WireErasureState, by person: Identifier) -> NodeError? {
        let dueMs = erasure.askedMs + Duration.days(delayDays).ms
        guard delayDays > 0, Identifier(erasure.asker) == person, records.clock() < dueMs else {
            return nil
        }
        return NodeError(
            .conflict,
            "own-request: you can approve your own request from "
                + "\(Instant.format(Int64(clamping: dueMs)).prefix(16).replacing("T", with: " ")) UTC",
            hint: "another privacy officer can approve it now")
    }

    /// Refuses to erase in one step, except the merged duplicates of a patient whose request this
    /// person is about to approve.
    func requireRequested(_ rows: [VersionRow], by person: Identifier, _ reader: RecordReader?)
        async throws
    {
        guard delayDays > 0 else { return }
        for (_, erasure) in try records.state.openErasures()
        where Identifier(erasure.member) == records.committer.member && !erasure.isApproved {
            guard let reader, wait(for: erasure, by: person) == nil else { continue }
            let duplicates = try await MergedDuplicates(
                besides: ErasureRules(records).rows(erasure.records), ground: erasure.ground, reader
            )
            if Set(rows).isSubset(of: duplicates.erasable) { return }
        }
        throw NodeError(
            .conflict, "not-requested: an erasure must be requested before it is approved",
            hint: "request it with `cairn erase --ask`; another person can then approve it at "
                + "once, and you after \(Counted.text(delayDays, "day"))")
    }
}
