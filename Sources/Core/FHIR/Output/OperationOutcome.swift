/// Writes OperationOutcome resources.
package enum OperationOutcome {
    /// The JSON of an OperationOutcome. Without issues it says that all went well.
    package static func json(_ issues: [Issue]) -> [UInt8] {
        let issues =
            issues.isEmpty
            ? [Issue(.informational, severity: .information, "All OK")] : issues
        return JSONObject(["resourceType": "OperationOutcome", "issue": issues.map(json(of:))])
            .bytes
    }

    private static func json(of issue: Issue) -> JSONObject {
        JSONObject([
            "severity": issue.severity.rawValue, "code": issue.code.rawValue,
            "diagnostics": issue.diagnostics, "expression": issue.expression.map { [$0] },
        ])
    }
}
