import CairnKit
import HL7v2Parser

/// Ties the cultures that were imported before 0.7.0 to their isolate, by OBX-4 in their keys.
///
/// They are not rewritten with `derivedFrom`. A new version of a result awaits a new
/// acknowledgement, and goes to the receivers of results as a correction.
struct EarlierCultures: IsolateSource {
    /// A longer OBX-4 is no isolate's number.
    private static let numberCharactersMax = 3

    func isolate(of result: JSONView) -> Isolate? {
        let key = result.items("identifier").last { $0["system"]?.string == Draft.keySystem }
        // The report's key, the test's code and OBX-4.
        let parts =
            key?["value"]?.string?.split(separator: "/", omittingEmptySubsequences: false) ?? []
        guard result["derivedFrom"] == nil, let number = parts.last?.split(separator: ".").first,
            number.count <= Self.numberCharactersMax
        else { return nil }
        let report = parts.dropLast(2).joined(separator: "/")
        let time = result["effectiveDateTime"]?.string ?? ""
        return Isolate(number: String(number), culture: "\(report)@\(time)")
    }
}
