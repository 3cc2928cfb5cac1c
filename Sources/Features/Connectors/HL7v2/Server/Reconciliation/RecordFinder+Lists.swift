import CairnKit

/// A sender's lists: a patient's allergies and insurers, and the diagnoses of a visit.
extension RecordFinder {
    static let listTypes = ["AllergyIntolerance", "Condition", "Coverage"]

    /// - Parameter owner: the Patient or the Encounter whose list it is.
    func replaceList(
        of type: String, in owner: ReconciledRecord, with listed: [ReconciledRecord],
        by source: Source
    ) async throws {
        var clauses: [IndexClause] = []
        if owner.type == "Encounter" {
            let visit = ReferenceMatch(type: owner.type, id: owner.row?.fhirID ?? "")
            clauses = [.reference(parameter: "encounter", anyOf: [visit])]
        }
        try await dated(try await step.find(type, clauses).filter { $0.listOwner != nil })
        try await step.replaceList(of: type, with: listed, by: source, matching: clauses) {
            $0.listOwner == owner.reference
        }
        // An empty list may have no record to keep its time.
        let emptied = "emptied." + "\(Digest.sha256(Array((type + source.sender).utf8)))".prefix(8)
        if listed.isEmpty { owner[latest: emptied] = source.time }
        if source.time.isOlder(than: owner[latest: emptied]) {
            listed.withdraw(.unlisted, statedBefore: owner[latest: emptied])
        }
    }

    /// Dates items that came without a time, so that no list that arrived before ends them.
    func markCurrent(_ items: [ReconciledRecord], of type: String) async throws {
        let lists = Dictionary(grouping: try await step.find(type), by: \.sender)
        for item in items {
            if let time = lists[item.sender]?.listedAt { item[latest: "stated"] = time }
        }
    }

    /// Ends each item that a newer list lacks. After a merge, the survivor's lists are also those
    /// of the duplicate.
    func settleLists(of type: String, survivor: String, adding new: [ReconciledRecord] = [])
        async throws
    {
        let all = try await step.find(type) + new
        for (sender, own) in Dictionary(grouping: all, by: { $0.sender ?? "" })
        where !sender.isEmpty {
            let lists = Dictionary(grouping: own, by: \.listOwner)
            for case (let owner?, let items) in lists {
                items.withdraw(.unlisted, statedBefore: items.listedAt)
                guard owner != survivor, owner.hasPrefix("Patient/"),
                    let time = lists[survivor]?.listedAt,
                    try await !time.isOlder(
                        than: step.record(owner)?[latest: FeedMessage.mergedEvent])
                else { continue }
                items.withdraw(.unlisted, statedBefore: time)
            }
        }
    }
}

extension ReconciledRecord {
    /// The Patient or the Encounter in whose list a message put it.
    var listOwner: String? {
        guard RecordFinder.listTypes.contains(type),
            type != "Condition" || content.isVisitDiagnosis,
            sender != nil || !content.keys.isEmpty
        else { return nil }
        return ["encounter", "patient", "subject", "beneficiary"].flatMap(content.references).first
    }
}
