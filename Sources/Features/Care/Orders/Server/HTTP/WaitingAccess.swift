import CairnKit

/// A waiting result gives access to those whom it has reached. That follows writes in the
/// background, which the pages of results and orders do not wait for.
extension OrderHandler {
    /// Brings that access up to date, if the caller cannot read a record as things stand.
    func updateAccess(unlessReading type: String, id: String) async throws {
        guard caller.roles.contains(where: OrdersFeature.acknowledging.contains),
            try !isReadableNow(type, id: id)
        else { return }
        await updateAccessToOrders()
        await updateAccessToOtherResults()
    }

    /// Ends the access that an acknowledged result gave, and leads back to its page. Somebody who
    /// could read it only while it waited is led to their home page.
    func acknowledged(_ row: VersionRow, at path: String) async throws -> Response {
        if row.type == "ServiceRequest" {
            await updateAccessToOrders()
        } else {
            await updateAccessToOtherResults()
        }
        return .saved(next: try isReadableNow(row.type, id: row.fhirID) ? path : "/home")
    }

    private func updateAccessToOrders() async {
        await FailureLog.attempt("looking for waiting results") { try await notices.pending() }
    }

    private func updateAccessToOtherResults() async {
        await FailureLog.attempt("looking for critical results") {
            try await node.criticalResults.withoutRequester(nil).results
        }
        await FailureLog.attempt("looking for alarms") { try await node.alarms.pending() }
        await FailureLog.attempt("looking for old results") {
            try await node.oldResults.updateAccess()
        }
    }

    /// It asks a new reader, because the request's own keeps its decisions.
    private func isReadableNow(_ type: String, id: String) throws -> Bool {
        guard let found = try records.index.found(type: type, fhirID: id),
            let fresh = try reader.access.listener(caller.person, .treat)
        else { return false }
        return try fresh.mayRead(found)
    }
}
