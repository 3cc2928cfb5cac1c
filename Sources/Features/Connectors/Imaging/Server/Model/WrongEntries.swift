import CairnKit

/// The performed steps that a patient has by mistake, which may explain an image in a study that
/// they never announced.
struct WrongEntries {
    let subjects: [Identifier]
    let records: Records

    /// Whether a step names the instance's series or is named by it, or is the last step of one of
    /// its orders.
    ///
    /// - Parameter orders: references to the orders that the instance carries out.
    func mayInclude(_ instance: IncomingInstance, of orders: [String]) async throws -> Bool {
        for found in try procedures(areWrong: true) {
            let step = try await records.open(found.row, for: .rule, isDecided: true).parsed()
            let uids =
                step.extensions(StepOutput.seriesURL).compactMap { $0["valueString"]?.string }
                + step.identifiers.compactMap { $0.value?.replacing("urn:oid:", with: "") }
            if uids.contains(where: { $0 == instance.series || $0 == instance.step }) {
                return true
            }
            for order in step.references("basedOn") where orders.contains(order.literal ?? "") {
                let match = ReferenceMatch(
                    type: ImagingOrder.type, id: order.id(ofType: ImagingOrder.type) ?? "")
                let others = try procedures(
                    areWrong: false, [.reference(parameter: "based-on", anyOf: [match])])
                if others.allSatisfy({ $0.row.lastUpdatedMs < found.row.lastUpdatedMs }) {
                    return true
                }
            }
        }
        return false
    }

    private func procedures(areWrong: Bool, _ more: [IndexClause] = []) throws -> [FoundRecord] {
        let status = IndexClause.token(
            parameter: "status", anyOf: [.anySystem(code: RecordStatus.enteredInError)],
            negated: !areWrong)
        let clauses = [.subject(anyOf: subjects), CopyMark.absent, status] + more
        return try records.index.rows(
            IndexQuery(type: "Procedure", clauses: clauses, limit: .max), in: .whole)
    }
}
