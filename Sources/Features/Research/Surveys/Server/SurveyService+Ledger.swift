import CairnKit

extension SurveyService {
    /// Writes a survey's id as a private record. Unlike others it is in a person's name, because
    /// only such a record has a proof.
    func commit(_ id: String, as record: Identifier, by caller: Caller) async throws {
        let request = WriteRequest(caller: caller, reader: nil)
        let content = JSONObject.resource(
            PrivateRecord.type, id: "\(record)", JSONObject(["keys": ["survey"], "data": id]))
        let target = Planner.Target(
            record: record, previous: 0, type: PrivateRecord.type, fhirID: "\(record)", position: 0,
            lastUpdatedMs: Int64(clamping: records.clock()))
        let write = try records.planner(request, isCommitted: true)
            .write(target, resource: JSONDocument(parsing: content.bytes).root, references: [])
        do {
            _ = try await records.committer.commit(
                [write], intentBytes: records.committer.intentBytes([write], request), stamps: [],
                caller: caller, idempotency: nil)
        } catch let refusal as LedgerRefusal {
            var attempt = 0
            try records.retry(refusal, attempt: &attempt)
            throw NodeError(.conflict, "another survey just took this number", hint: "try again")
        }
    }
}
