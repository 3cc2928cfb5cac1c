package import FHIR
package import LedgerCore
import NodeSupport
package import SearchIndex

/// What tells in the index which orders were written, and what follows from them: a search row of
/// each newest version, which no search parameter reaches. It has the time of writing and the
/// references.
package enum OrderMark: String {
    /// Of a result, or a dispensed medicine, to its orders.
    case basedOn
    /// Of an order or a prescription, whatever became of it, to the organisations that are to carry
    /// it out.
    case performer

    /// One that was found.
    package struct Row: Hashable {
        package let mark: OrderMark
        package let record: Identifier
        /// When it was written.
        package let time: Substring
        package let references: [Substring]
    }

    private static let parameter = "cairn-order"
    private static let orders = ["MedicationRequest", "ServiceRequest"]
    private static let types =
        orders + [
            "DiagnosticReport", "ImagingStudy", "MedicationDispense", "Observation", "Procedure",
        ]

    /// Whether others may have to carry out a resource of this type.
    package static func isOrder(_ type: String) -> Bool { orders.contains(type) }

    /// Of a version of this member.
    ///
    /// - Parameter resource: `nil` where it was deleted.
    package static func entries(of resource: JSONView?, _ row: VersionRow) -> [SearchEntry] {
        guard types.contains(row.type) else { return [] }
        let mark = isOrder(row.type) ? OrderMark.performer : .basedOn
        let names = resource.map { mark.references(in: $0) } ?? []
        guard mark == .performer || !names.isEmpty else { return [] }
        // No reference has a blank.
        let code =
            "\(mark.rawValue)/\(TimeText.text(row.lastUpdatedMs))/"
            + names.sorted().joined(separator: " ")
        return [SearchEntry(parameter, .token(system: nil, code: code))]
    }

    private func references(in resource: JSONView) -> Set<String> {
        var names: Set<String> = []
        let elements: [JSONView?] =
            switch self {
            case .basedOn: [resource["basedOn"], resource["authorizingPrescription"]]
            case .performer: [resource["performer"], resource["dispenseRequest"]?["performer"]]
            }
        for value in elements.flatMap({ $0?.elementsOrSelf.map { $0 } ?? [] }) {
            guard let text = value["reference"]?.string,
                case .relative(let type, let id, _) = ReferenceTarget(text),
                self == .performer ? type == "Organization" : OrderMark.isOrder(type)
            else { continue }
            names.insert("\(type)/\(id)")
        }
        return names
    }

    /// Records that were written from a moment on.
    package func written(fromMs ms: Int64, _ index: SearchIndex.Index) throws -> [Row] {
        // A slash comes just before a zero.
        try index.codes(
            from: "\(rawValue)/\(TimeText.text(ms))", below: "\(rawValue)0",
            of: OrderMark.parameter, types: OrderMark.types
        ).map { code, record in
            let rest = code.dropFirst(rawValue.count + 1)
            return Row(
                mark: self, record: record, time: rest.prefix(TimeText.count),
                references: rest.dropFirst(TimeText.count + 1).split(separator: " "))
        }
    }
}
