import FHIR
import NodeSupport

extension BundleEntry {
    /// What `_summary` and `_elements` in the url of a read ask for.
    func subset() throws -> ResourceSubset? {
        let query = request?.url.drop { $0 != "?" }.dropFirst() ?? ""
        do {
            return try ResourceSubset.requested(by: try QueryString.pairs(String(query)))
        } catch let issue as Issue {
            throw NodeError(.badRequest, issue.diagnostics, issues: [issue])
        } catch let failure as QueryString.Failure {
            throw NodeError(.badRequest, failure.description)
        }
    }
}
