package import AccessPolicy
import FHIR
import RecordStore
package import SearchIndex

/// `RecordStatus` for queries, which open no record.
extension IndexClause {
    /// Records with one of these statuses.
    package static func status(_ codes: [String]) -> IndexClause {
        .token(parameter: "status", anyOf: codes.map(TokenMatch.anySystem))
    }

    /// The records of a type that count, as `JSONView.counts` has it.
    ///
    /// - Parameter wanted: whether the query asks by name for a code of a status parameter, such as
    ///   for refuted diagnoses. That status is then left to the query.
    package static func counted(
        _ type: String,
        unless wanted: (_ parameter: String, _ code: String) -> Bool = { _, _ in false }
    ) -> [IndexClause] {
        func without(_ codes: [String], in parameter: String) -> [IndexClause] {
            let matches = codes.filter { !wanted(parameter, $0) }.map(TokenMatch.anySystem)
            return matches.isEmpty
                ? [] : [.token(parameter: parameter, anyOf: matches, negated: true)]
        }
        if type == "Patient" { return [] }
        if RecordStatus.verifiedTypes.contains(type) {
            return without(RecordStatus.voidVerifications, in: "verification-status")
        }
        let status = without(RecordStatus.uncounted(type), in: "status")
        guard type.hasSuffix("Request") else { return status }
        return status + without(RecordStatus.undecidedIntents, in: "intent") + [NegatedMark.absent]
    }
}

extension CodeFilter {
    /// The records of a type that count.
    package static func counted(_ type: String) -> CodeFilter {
        CodeFilter(.allOf(IndexClause.counted(type)))
    }

    /// The records that nobody has withdrawn as a mistake.
    package static var notEnteredInError: CodeFilter {
        .codes("status", [RecordStatus.enteredInError], negated: true)
    }
}
