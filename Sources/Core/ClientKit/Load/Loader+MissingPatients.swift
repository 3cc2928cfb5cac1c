import FHIR

extension Loader {
    /// Ids have up to 64 characters, so this many keep a URL short.
    static let idsPerSearch = 40

    /// A warning if records of the load are about a Patient that the node does not have.
    func missingPatientWarning() async -> String? {
        do {
            return try await firstMissing(of: survey.absentPatients[...]).map {
                "records name a Patient that is not in the load and was not found on the node, "
                    + "such as Patient/\($0); they are in no chart until it is loaded"
            }
        } catch {
            return "records name Patients that are not in the load, and the search for them failed"
        }
    }

    /// Searches by bisection, and only for counts, so that no Patient is opened.
    private func firstMissing(of ids: ArraySlice<String>) async throws -> String? {
        guard !ids.isEmpty else { return nil }
        if ids.count <= Self.idsPerSearch {
            let target = "/fhir/Patient?_summary=count&_id=" + ids.joined(separator: ",")
            let request = ClientRequest(.get, target, headers: [("Accept", Loader.fhirJSON)])
            let total = try await client.send(request).json?["total"]?.integer ?? 0
            if total >= ids.count { return nil }
            if ids.count == 1 { return ids.first }
        }
        if let id = try await firstMissing(of: ids.prefix(ids.count / 2)) { return id }
        return try await firstMissing(of: ids.dropFirst(ids.count / 2))
    }
}
